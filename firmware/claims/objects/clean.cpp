#include "firmware/claims/objects/clean.h"

#include <algorithm>

#include "platform/base/check.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

void erase_keys(json::Value& object, json::Path parent, json::Path keys) {
  json::Value* found = json::find(object, parent);
  if (found == nullptr) return;
  for (const std::string_view key : keys) json::erase(*found, {key});
}

void clean_pod(PlannedObject& pod) {
  // The scheduler's binding has no field manager, but a node that the author has named has one.
  const bool is_pinned = std::ranges::any_of(
      json::items_of(pod.saved, "metadata", "managedFields"), [](const json::Value& entry) {
        return json::get_string(entry, "subresource").empty() &&
               json::find(entry, "fieldsV1", "f:spec", "f:nodeName") != nullptr;
      });
  if (!is_pinned) json::erase(pod.object, {"spec", "nodeName"});
  erase_keys(pod.object, {"spec"},
             {"ephemeralContainers", "priority", "preemptionPolicy", "overhead"});
}

/// Before Kubernetes 1.31, a Job could end with a status that is refused today.
json::Value finished_status(const json::Value& job) {
  json::Value status = *json::find(job, "status");
  for (const char* key : {"active", "ready", "terminating"}) {
    if (json::get_int(status, key) > 0) json::erase(status, {key});
  }
  for (const auto& [last, earlier] :
       {std::pair("Complete", "SuccessCriteriaMet"), {"Failed", "FailureTarget"}}) {
    if (kube::condition_status(job, last) != "True" || kube::condition(job, earlier) != nullptr)
      continue;
    json::Array& conditions = json::ensure_array(status, {"conditions"});
    json::set(*conditions.insert(conditions.begin(), *kube::condition(job, last)), {"type"},
              earlier);
  }
  return status;
}

void clean_job(PlannedObject& job) {
  if (!json::get_bool(job.object, "spec", "manualSelector")) {
    json::erase(job.object, {"spec", "selector"});
    const json::Path labels = {"controller-uid", "batch.kubernetes.io/controller-uid"};
    erase_keys(job.object, {"metadata", "labels"}, labels);
    erase_keys(job.object, {"spec", "template", "metadata", "labels"}, labels);
  }
  if (is_finished_job(job.saved)) {
    job.status = finished_status(job.saved);
    json::set(job.object, {"spec", "suspend"}, true);
  } else if (json::find(job.saved, "status", "startTime") != nullptr) {
    job.notes.emplace_back("it had not finished, and starts from the beginning");
  }
}

void clean_claim(PlannedObject& claim) {
  erase_keys(claim.object, {"metadata", "annotations"},
             {"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
              selected_node_annotation, "volume.kubernetes.io/storage-provisioner",
              "volume.beta.kubernetes.io/storage-provisioner"});
  // The source of a clone has changed since, or is gone.
  if (json::erase(claim.object, {"spec", "volumeName"}))
    erase_keys(claim.object, {"spec"}, {"dataSource", "dataSourceRef"});
}

void clean_secret(PlannedObject& secret) {
  if (json::get_string(secret.object, "type") != "kubernetes.io/service-account-token") return;
  erase_keys(secret.object, {"data"}, {"token", "ca.crt", "namespace"});
  erase_keys(secret.object, {"metadata", "annotations"}, {"kubernetes.io/service-account.uid"});
  erase_keys(secret.object, {"metadata", "labels"},
             {"kubernetes.io/legacy-token-last-used", "kubernetes.io/legacy-token-invalid-since"});
  secret.notes.emplace_back("the cluster issues a new token; give that to its users");
}

void clean_deployment(PlannedObject& deployment) {
  erase_keys(deployment.object, {"metadata", "annotations"}, {"deployment.kubernetes.io/revision"});
  if (json::get_bool(deployment.object, "spec", "paused"))
    deployment.notes.emplace_back("it is paused, and has no pods until `kubectl rollout resume`");
}

}  // namespace

json::Value without_server_fields(json::Value object) {
  if (kube::is_deleting(object)) json::erase(object, {"metadata", "finalizers"});
  erase_keys(object, {"metadata"},
             {"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
              "deletionGracePeriodSeconds", "selfLink", "managedFields", "ownerReferences"});
  return object;
}

void clean_object(PlannedObject& planned) {
  CHECK(planned.is_wanted() && !planned.kind.api_version.empty());
  planned.object = without_server_fields(planned.saved);
  json::set(planned.object, {"apiVersion"}, json::Value(planned.kind.api_version));
  // A custom kind may have no status subresource. Where there is one, the server drops the status.
  if (planned.stage != Stage::extensions) json::erase(planned.object, {"status"});
  const std::string kind = kind_name(planned.saved);
  if (kind == "Pod") clean_pod(planned);
  if (kind == "Job.batch") clean_job(planned);
  if (kind == "PersistentVolumeClaim") clean_claim(planned);
  if (kind == "Secret") clean_secret(planned);
  if (kind == "Deployment.apps") clean_deployment(planned);
  if (const json::Value* status = json::find(planned.saved, "status");
      kind == "Service" && status != nullptr)
    planned.status = *status;
}

bool is_finished_job(const json::Value& object) {
  return kind_name(object) == "Job.batch" &&
         (kube::condition_status(object, "Complete") == "True" ||
          kube::condition_status(object, "Failed") == "True");
}

json::Array final_managers(const json::Value& saved, const json::Value& existing) {
  json::Array entries;
  // Of two entries of one manager, the server takes the later.
  for (const json::Value* object : {&existing, &saved}) {
    for (const json::Value& entry : json::items_of(*object, "metadata", "managedFields")) {
      const bool is_stale = object == &saved && json::get_string(entry, "subresource") == "status";
      if (!is_stale && json::get_string(entry, "manager") != unfinished_manager)
        entries.push_back(entry);
    }
  }
  if (entries.empty()) entries.push_back(json::Object());  // an empty list would change nothing
  return entries;
}

}  // namespace tripod::operations::objects
