#include "firmware/operations/app_control/workload_edits.h"

#include "firmware/admin/errors.h"
#include "firmware/admin/text.h"
#include "firmware/apps/report.h"
#include "firmware/claims/objects/workloads.h"
#include "firmware/kubelet/images/reference.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

bool is_batch_workload(const json::Value& object) {
  return text_at(object, "kind") == "Job" || text_at(object, "kind") == "CronJob";
}

/// Without its tag and digest, and spelled as it is.
std::string repository_of(std::string_view image) {
  image = image.substr(0, image.find('@'));
  const std::size_t colon = image.rfind(':');
  const bool has_tag = colon != std::string_view::npos && !image.substr(colon).contains('/');
  return std::string(has_tag ? image.substr(0, colon) : image);
}

Result<> check_rollout(const json::Value& object) {
  if (json::get_bool(object, "spec", "paused")) return refuse("its rollouts are paused");
  if (json::get_int(object, "spec", "updateStrategy", "rollingUpdate", "partition") > 0)
    return refuse("its update strategy has a partition, so some pods would stay as they are");
  return {};
}

}  // namespace

Result<> stop_workload(json::Value& object) {
  if (is_batch_workload(object)) {
    json::set(object, {"spec", "suspend"}, true);
  } else if (text_at(object, "kind") == "DaemonSet") {
    json::set(object, {"spec", "template", "spec", "nodeSelector", apps::stopped_mark}, "true");
  } else if (const auto replicas = json::get_int(object, "spec", "replicas"); replicas != 0) {
    if (text_at(object, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled") == "Delete")
      return refuse(
          "it would delete its claims with their data; deploy it with whenScaled: Retain "
          "first");
    kube::set_annotation(object, apps::stopped_mark, std::to_string(replicas.value_or(1)));
    json::set(object, {"spec", "replicas"}, 0);
  }
  return {};
}

Result<> start_workload(json::Value& object) {
  if (is_batch_workload(object)) {
    json::set(object, {"spec", "suspend"}, false);
  } else if (text_at(object, "kind") == "DaemonSet") {
    json::erase(object, {"spec", "template", "spec", "nodeSelector", apps::stopped_mark});
  } else if (json::get_int(object, "spec", "replicas") == 0) {
    const auto former = to_number<std::int32_t>(kube::annotation(object, apps::stopped_mark));
    json::set(object, {"spec", "replicas"}, std::max(former.value_or(1), 1));
  }
  json::erase(object, {"metadata", "annotations", apps::stopped_mark});
  return {};
}

Result<> restart_deployment(json::Value& object, const std::string& time) {
  TRY(check_rollout(object));
  json::set(object,
            {"spec", "template", "metadata", "annotations", "kubectl.kubernetes.io/restartedAt"},
            json::Value(time));
  return {};
}

Result<ImageChange> choose_image(const json::Value& object, const std::string& tag,
                                 const std::optional<std::string>& container) {
  if (text_at(object, "kind") == "Job") return refuse("the image of a Job cannot be changed");
  TRY(check_rollout(object));
  const json::Value& pod = *objects::pod_of(object);
  std::vector<std::string> names;
  std::vector<ImageChange> matches;
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (const json::Value& each : json::items_of(pod, "spec", list)) {
      const std::string image = text_at(each, "image");
      names.push_back(text_at(each, "name"));
      const bool is_meant = container ? names.back() == *container : list == "containers";
      if (is_meant && !std::ranges::contains(matches, image, &ImageChange::from))
        matches.push_back({names.back(), image, repository_of(image) + ":" + tag});
    }
  }
  if (matches.size() != 1)
    return refuse({.field = "container"}, "expected one of its containers: {}", join(names, ", "));
  const auto parsed = kubelet::parse_reference(matches[0].to);
  if (!parsed || parsed->tag != tag || !parsed->digest.empty())
    return refuse({.field = "TAG"}, "expected only what follows the colon of {}, such as 1.2.3",
                  printable(matches[0].from));
  return matches[0];
}

Result<> set_image(json::Value& object, const ImageChange& change) {
  json::Value* job = json::find(object, "spec", "jobTemplate");
  json::Value& pod = *json::find(job != nullptr ? *job : object, "spec", "template", "spec");
  bool has_image = false;
  for (const std::string_view list : {"containers", "initContainers"}) {
    if (json::get_array(pod, list) == nullptr) continue;
    for (json::Value& each : json::ensure_array(pod, {list})) {
      if (text_at(each, "image") == change.from) json::set(each, {"image"}, json::Value(change.to));
      has_image |= text_at(each, "image") == change.to;
    }
  }
  if (!has_image) return refuse("somebody else has changed its image meanwhile");
  return {};
}

}  // namespace tripod::operations
