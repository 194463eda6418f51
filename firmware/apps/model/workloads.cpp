#include "firmware/apps/model/workloads.h"

#include "firmware/controllers/workloads/jobs/plan.h"
#include "firmware/controllers/workloads/revisions.h"
#include "firmware/controllers/workloads/stateful_set/plan.h"

namespace tripod::apps {
namespace {

namespace resources = kube::resources;
using PodKeys = std::vector<std::string>;

/// Of all workloads together. The work grows with its square.
constexpr std::int64_t missing_pods_max = 300;

std::string status_of_pod(const json::Value& pod) {
  if (kube::is_deleting(pod)) return "Terminating";
  for (const std::string_view list : {"initContainerStatuses", "containerStatuses"}) {
    for (const json::Value& container : json::items_of(pod, "status", list)) {
      const std::string_view reason = json::get_string(container, "state", "waiting", "reason");
      if (!reason.empty()) return std::string(reason);
    }
  }
  return std::string(json::get_string(pod, "status", "phase"));
}

void read_accepted_risk(const json::Value& object, App& app) {
  const json::Value* value = json::find(object, "metadata", "annotations", accept_annotation);
  if (value == nullptr) return;
  app.accepted_risk = parse_risk(json::as_string(*value));
  if (!app.accepted_risk)
    app.warning =
        std::format("The annotation {} accepts nothing: expected unknown, stops or loses-data.",
                    accept_annotation);
}

void check_switches(const json::Value& object, App& app) {
  for (const std::string_view name :
       {protocol::mute_annotation, protocol::accept_dependency_annotation}) {
    const json::Value* value = json::find(object, "metadata", "annotations", name);
    if (value != nullptr && json::as_string(*value) != "true" && json::as_string(*value) != "false")
      app.warning = std::format("The annotation {} has no effect: expected true or false.", name);
  }
}

void read_owner_state(const json::Value& owner, const json::Value& pod, Workload& workload) {
  App& app = workload.summary;
  app.is_stopped = json::get_int(owner, "spec", "replicas") == 0 ||
                   json::get_bool(owner, "spec", "suspend") ||
                   json::find(pod, "spec", "nodeSelector", stopped_mark) != nullptr;
  for (const json::Value& container : json::items_of(pod, "spec", "containers"))
    app.images.push_back({std::string(json::get_string(container, "name")),
                          std::string(json::get_string(container, "image"))});
  workload.has_failed = app.kind == "Job" && kube::condition_status(owner, "Failed") == "True";
  if (workload.has_failed)
    app.warning = std::format("It has failed: {}.",
                              json::get_string(*kube::condition(owner, "Failed"), "message"));
}

std::int64_t replicas_of(const json::Value& owner) {
  return kube::is_deleting(owner) ? 0 : json::get_int(owner, "spec", "replicas").value_or(1);
}

/// `count`: how many of its pods are lost together.
bool may_fail_job(const json::Value& job, json::Value pod, std::int64_t count, WallTime now) {
  json::merge_over(
      pod, kube::disruption_patch(kube::generation_of(pod), "DeletionByTaintManager", "", now));
  json::set(pod, {"status", "phase"}, "Failed");
  const controllers::jobs::Verdict policy = controllers::jobs::judge(job, pod);
  if (policy.action == "Ignore") return false;
  if (policy.action == "FailJob" || policy.action == "FailIndex") return true;
  const std::int64_t failed = json::get_int(job, "status", "failed").value_or(0);
  return failed + count > json::get_int(job, "spec", "backoffLimit").value_or(6) ||
         failed >= json::get_int(job, "spec", "backoffLimitPerIndex").value_or(INT64_MAX);
}

void add_absent_pod(Workload& workload, Pod::State state,
                    const std::shared_ptr<const NewPod>& next) {
  workload.pods.push_back({.state = state, .info = next->info, .next = next});
}

class WorkloadReader {
 public:
  explicit WorkloadReader(const Snapshot& snapshot)
      : snapshot_(snapshot), pods_(snapshot[resources::pods]) {}
  std::vector<Workload> read();

 private:
  Workload& workload_named(std::string_view name_space, std::string_view kind,
                           std::string_view name);
  void add_owner(const kube::Resource& resource, const json::Value& owner);
  /// Null for a pod that has ended. The pointer is valid until the next pod is added.
  Pod* add_pod(Workload& workload, const json::Value& object, const kube::Resource* controller);
  void add_replicas(Workload& workload, const kube::Resource& resource, const json::Value& owner,
                    const PodKeys& keys);
  void add_stateful_pods(Workload& workload, const kube::Resource& resource,
                         const json::Value& owner, const PodKeys& keys);
  void add_stateful_claims(Workload& workload, const json::Value& owner);
  void add_loose_pod(const json::Value& object);
  /// False if the limit is reached.
  bool count_missing_pod(Workload& workload);
  std::shared_ptr<NewPod> from_template(const kube::Resource& resource, const json::Value& owner,
                                        const json::Value* earlier) const;
  std::shared_ptr<NewPod> unbound_copy_of(json::Value pod) const;

  const Snapshot& snapshot_;
  const kube::Store& pods_;
  std::map<std::string, PodKeys> unread_pods_;  // by the uid of their controller
  std::map<std::string, Workload*> parents_;    // Deployments and CronJobs, by uid
  std::map<std::array<std::string, 3>, Workload> workloads_;
  std::int64_t missing_pods_ = 0;
};

const json::Value* pod_template_of(const json::Value& owner) {
  const json::Value* job = json::find(owner, "spec", "jobTemplate");
  return json::find(job != nullptr ? *job : owner, "spec", "template");
}

Workload& WorkloadReader::workload_named(std::string_view name_space, std::string_view kind,
                                         std::string_view name) {
  const App app{std::string(name_space), std::string(kind), std::string(name)};
  return workloads_.try_emplace({app.name_space, app.name, app.kind}, Workload{app}).first->second;
}

std::shared_ptr<NewPod> WorkloadReader::from_template(const kube::Resource& resource,
                                                      const json::Value& owner,
                                                      const json::Value* earlier) const {
  json::Value pod = controllers::pod_from_template(resource, owner, pod_template_of(owner),
                                                   std::string(kube::name_of(owner)), false);
  return std::make_shared<NewPod>(admit_new_pod(snapshot_, std::move(pod), earlier));
}

std::shared_ptr<NewPod> WorkloadReader::unbound_copy_of(json::Value pod) const {
  json::erase(pod, {"spec", "nodeName"});
  json::erase(pod, {"metadata", "deletionTimestamp"});
  auto copy = std::make_shared<NewPod>(read_new_pod(snapshot_, pod));
  copy->charges = charges_of(snapshot_, pod);
  return copy;
}

bool WorkloadReader::count_missing_pod(Workload& workload) {
  workload.has_uncounted_pods = ++missing_pods_ > missing_pods_max;
  return !workload.has_uncounted_pods;
}

Pod* WorkloadReader::add_pod(Workload& workload, const json::Value& object,
                             const kube::Resource* controller) {
  Pod pod{.mounts = mounts_of(snapshot_, kube::namespace_of(object), object),
          .ephemeral_mounts = ephemeral_mounts_of(snapshot_, object),
          .controller = controller};
  const std::string node(json::get_string(object, "spec", "nodeName"));
  pod.is_ready =
      kube::is_pod_active(object) && kube::is_pod_ready(object) && !snapshot_.facts.is_down(node);
  workload.mounts.insert(pod.mounts.begin(), pod.mounts.end());
  workload.summary.pods.push_back(
      {std::string(kube::name_of(object)), node, pod.is_ready, status_of_pod(object)});
  workload.summary.ready += pod.is_ready ? 1 : 0;
  if (kube::is_pod_finished(object) || (node.empty() && kube::is_deleting(object))) return nullptr;
  if (node.empty()) {
    pod.state = Pod::State::pending;
    pod.next = std::make_shared<const NewPod>(read_new_pod(snapshot_, object));
  }
  pod.info = pod.next
                 ? pod.next->info
                 : std::make_shared<const scheduler::PodInfo>(scheduler::PodInfo::parse(object));
  workload.uses_host_network |= json::get_bool(object, "spec", "hostNetwork");
  return &workload.pods.emplace_back(std::move(pod));
}

void WorkloadReader::add_replicas(Workload& workload, const kube::Resource& resource,
                                  const json::Value& owner, const PodKeys& keys) {
  const bool is_job = resource == resources::jobs;
  const bool is_in_deployment = workload.summary.kind == resources::deployments.kind;
  // Elsewhere, the template may have changed since the pods were made.
  const bool has_fixed_template = is_job || is_in_deployment;
  std::int64_t missing = replicas_of(owner);
  std::map<std::string, std::int64_t> by_node;
  std::shared_ptr<NewPod> next;
  for (const std::string& key : keys) {
    const kube::ObjectPtr object = pods_.get(key);
    Pod* pod = add_pod(workload, *object, &resource);
    if (pod == nullptr || pod->info->deleting) continue;
    --missing;
    if (is_job) ++workload.summary.wanted;
    if (pod->next || replicas_of(owner) == 0) continue;
    if (!next) next = from_template(resource, owner, has_fixed_template ? object.get() : nullptr);
    pod->next = next;
    pod->must_end_first = json::get_string(owner, "spec", "podReplacementPolicy") == "Failed";
    if (is_job && may_fail_job(owner, *object, ++by_node[pod->info->node_name], snapshot_.now))
      next->obstacle.raise_to(Finding(Cause::job_fails));
  }
  if (is_job) return;
  if (!next && missing > 0) next = from_template(resource, owner, nullptr);
  for (std::int64_t i = 0; i < missing && count_missing_pod(workload); ++i)
    add_absent_pod(workload, Pod::State::missing, next);
  if (!next || !is_in_deployment) return;
  const kube::ObjectPtr deployment =
      snapshot_.find(resources::deployments, workload.summary.name_space, workload.summary.name);
  constexpr std::string_view revision = "deployment.kubernetes.io/revision";
  if (kube::annotation(owner, revision) != kube::annotation(*deployment, revision))
    next->obstacle.raise_to(Finding(Cause::rollout));
}

void WorkloadReader::add_stateful_pods(Workload& workload, const kube::Resource& resource,
                                       const json::Value& owner, const PodKeys& keys) {
  // Without a partition, pod_at() chooses the template by this count, which falls as pods are lost.
  json::Value after_loss = owner;
  json::erase(after_loss, {"status", "currentReplicas"});
  const bool has_partition =
      json::find(owner, "spec", "updateStrategy", "rollingUpdate") != nullptr;
  const bool goes_by_count =
      !has_partition && json::get_string(owner, "spec", "updateStrategy", "type") != "OnDelete";
  const controllers::StatefulSetView view{};
  controllers::stateful::Plan plan{.view = view, .owner = after_loss, .now = snapshot_.now};
  plan.current = json::get_string(owner, "status", "currentRevision");
  plan.updated = json::get_string(owner, "status", "updateRevision");
  if (const json::Value* pod_template = pod_template_of(owner))
    plan.updated_template = *pod_template;
  const kube::ObjectPtr current =
      snapshot_.find(resources::controller_revisions, kube::namespace_of(owner), plan.current);
  plan.current_template = current ? controllers::template_of(*current) : plan.updated_template;
  std::set<std::int64_t> present;
  for (const std::string& key : keys) {
    const kube::ObjectPtr object = pods_.get(key);
    const std::int64_t ordinal =
        controllers::stateful::ordinal_of(kube::name_of(owner), kube::name_of(*object));
    Pod* pod = add_pod(workload, *object, &resource);
    if (pod == nullptr || !plan.wants(ordinal) || kube::is_deleting(owner)) continue;
    present.insert(ordinal);
    pod->must_end_first = true;
    if (plan.ordered()) pod->ordinal = ordinal;
    if (pod->next) continue;
    json::Value made = controllers::stateful::pod_at(plan, ordinal);
    const bool is_same = kube::label(made, controllers::revision_label) ==
                         kube::label(*object, controllers::revision_label);
    NewPod next = admit_new_pod(snapshot_, std::move(made), is_same ? object.get() : nullptr);
    if (!is_same || (goes_by_count && plan.current != plan.updated))
      next.obstacle.raise_to(Finding(Cause::rollout));
    pod->next = std::make_shared<const NewPod>(std::move(next));
  }
  const std::int64_t count = replicas_of(owner);
  for (std::int64_t ordinal = plan.start(); ordinal < plan.start() + count; ++ordinal) {
    if (present.contains(ordinal)) continue;
    if (!count_missing_pod(workload)) break;
    add_absent_pod(workload, Pod::State::missing,
                   std::make_shared<const NewPod>(admit_new_pod(
                       snapshot_, controllers::stateful::pod_at(plan, ordinal), nullptr)));
    if (plan.ordered()) workload.pods.back().ordinal = ordinal;
  }
  std::ranges::sort(workload.pods, {}, &Pod::ordinal);
}

/// They outlive their pods.
void WorkloadReader::add_stateful_claims(Workload& workload, const json::Value& owner) {
  for (const json::Value& claim_template : json::items_of(owner, "spec", "volumeClaimTemplates")) {
    const std::string prefix =
        std::format("{}-{}", kube::name_of(claim_template), kube::name_of(owner));
    for (const std::string& key :
         snapshot_[resources::claims].keys_in_namespace(kube::namespace_of(owner))) {
      const auto [name_space, name] = kube::split_key(key);
      if (controllers::stateful::ordinal_of(prefix, name) >= 0)
        workload.mounts.insert(mount_of_claim(snapshot_, name_space, name));
    }
  }
}

void WorkloadReader::add_owner(const kube::Resource& resource, const json::Value& owner) {
  const std::string uid(kube::uid_of(owner));
  const std::string_view name_space = kube::namespace_of(owner);
  const auto parent = parents_.find(std::string(kube::controller_uid(owner)));
  const bool has_parent =
      parent != parents_.end() && parent->second->summary.name_space == name_space;
  const bool is_history = pod_template_of(owner) == nullptr;
  if (is_history && !unread_pods_.contains(uid)) return;
  Workload& workload = has_parent ? *parent->second
                                  : workload_named(name_space, resource.kind, kube::name_of(owner));
  if (!has_parent && !is_history) {
    read_accepted_risk(owner, workload.summary);
    check_switches(owner, workload.summary);
    read_owner_state(owner, *pod_template_of(owner), workload);
    workload.summary.wanted =
        json::get_int(owner, "spec", "replicas")
            .value_or(json::get_int(owner, "status", "desiredNumberScheduled").value_or(0));
    workload.template_labels =
        kube::Labels(json::get_object(*pod_template_of(owner), "metadata", "labels"));
    for (Mount& mount : mounts_of(snapshot_, name_space, *pod_template_of(owner)))
      workload.mounts.insert(std::move(mount));
  }
  if (resource == resources::cron_jobs && !json::get_bool(owner, "spec", "suspend"))
    add_absent_pod(workload, Pod::State::next_run, from_template(resource, owner, nullptr));
  if (resource == resources::deployments || resource == resources::cron_jobs) {
    if (!has_parent) parents_[uid] = &workload;
    return;
  }
  const PodKeys keys = std::exchange(unread_pods_[uid], {});
  if (resource == resources::stateful_sets) {
    add_stateful_pods(workload, resource, owner, keys);
    add_stateful_claims(workload, owner);
  } else if (resource == resources::daemon_sets) {
    for (const std::string& key : keys) {
      const kube::ObjectPtr object = pods_.get(key);
      Pod* pod = add_pod(workload, *object, &resource);
      if (pod != nullptr && !pod->next) pod->next = unbound_copy_of(*object);
    }
  } else {
    add_replicas(workload, resource, owner, keys);
  }
}

void WorkloadReader::add_loose_pod(const json::Value& object) {
  const auto owner = kube::controller_of(object);
  const bool is_foreign = owner && owner->kind != resources::nodes.kind;
  Workload& workload =
      is_foreign ? workload_named(kube::namespace_of(object), owner->kind, owner->name)
                 : workload_named(kube::namespace_of(object), "Pod", kube::name_of(object));
  workload.has_foreign_controller = is_foreign;
  read_accepted_risk(object, workload.summary);
  check_switches(object, workload.summary);
  Pod* pod = add_pod(workload, object, nullptr);
  if (pod == nullptr || pod->info->deleting) return;
  ++workload.summary.wanted;
  if (!is_foreign || pod->next) return;
  const std::shared_ptr<NewPod> next = unbound_copy_of(object);
  next->obstacle = Finding(Cause::foreign_controller, owner->kind);
  pod->next = next;
}

std::vector<Workload> WorkloadReader::read() {
  for (const std::string& key : pods_.keys())
    unread_pods_[std::string(kube::controller_uid(*pods_.get(key)))].push_back(key);
  for (const kube::Resource& resource : workload_resources) {
    for (const std::string& key : snapshot_[resource].keys())
      add_owner(resource, *snapshot_[resource].get(key));
  }
  for (const auto& [uid, keys] : unread_pods_) {
    for (const std::string& key : keys) add_loose_pod(*pods_.get(key));
  }
  std::vector<Workload> listed;
  for (auto& [key, workload] : workloads_) {
    if (workload.is_listed()) listed.push_back(std::move(workload));
  }
  return listed;
}

}  // namespace

std::vector<Workload> read_workloads(const Snapshot& snapshot) {
  return WorkloadReader(snapshot).read();
}

}  // namespace tripod::apps
