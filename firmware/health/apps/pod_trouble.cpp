#include "firmware/health/apps/pod_trouble.h"

#include <format>

#include "firmware/kube/object.h"

namespace tripod::health {
namespace {

using protocol::AppTrouble;

constexpr std::string_view container_status_lists[] = {"initContainerStatuses",
                                                       "containerStatuses"};
constexpr std::string_view pull_failures[] = {"ErrImagePull",      "ImagePullBackOff",
                                              "ErrImageNeverPull", "InvalidImageName",
                                              "ImageInspectError", "RegistryUnavailable"};
constexpr std::string_view ordinary_waits[] = {"", "ContainerCreating", "PodInitializing"};

/// `end`: a ContainerStateTerminated.
PodTrouble crash_of(const json::Value& container, const json::Value& end) {
  const std::string_view name = json::get_string(container, "name");
  // Any other message is the container's own, and may be its log with a password in it.
  const std::string_view message =
      json::get_string(end, "reason") == "StartError" ? json::get_string(end, "message") : "";
  if (json::get_string(end, "reason") == "OOMKilled")
    return {AppTrouble::crashing, std::format("the container {} has run out of memory", name)};
  return {AppTrouble::crashing, std::format("the container {} has ended with code {}{}{}", name,
                                            json::get_int(end, "exitCode").value_or(0),
                                            message.empty() ? "" : ": ", message)};
}

std::optional<PodTrouble> trouble_of_container(const json::Value& container) {
  if (json::get_bool(container, "ready")) return std::nullopt;
  if (const json::Value* end = json::find(container, "state", "terminated"))
    return crash_of(container, *end);
  const json::Value* waiting = json::find(container, "state", "waiting");
  const json::Value* last_end = json::find(container, "lastState", "terminated");
  if (waiting == nullptr)
    return PodTrouble{json::get_bool(container, "started") ? AppTrouble::not_ready
                                                           : AppTrouble::starting};
  const std::string_view reason = json::get_string(*waiting, "reason");
  const std::string message(json::get_string(*waiting, "message"));
  if (reason == "CrashLoopBackOff")
    return last_end != nullptr ? crash_of(container, *last_end)
                               : PodTrouble{AppTrouble::crashing, message};
  if (std::ranges::contains(pull_failures, reason))
    return PodTrouble{AppTrouble::cannot_pull, message};
  return PodTrouble{std::ranges::contains(ordinary_waits, reason) ? AppTrouble::starting
                                                                  : AppTrouble::cannot_start,
                    message};
}

}  // namespace

std::optional<PodTrouble> trouble_of_pod(const json::Value& pod) {
  if (kube::is_pod_ready(pod)) return std::nullopt;
  if (json::get_string(pod, "spec", "nodeName").empty()) {
    const json::Value* scheduled = kube::condition(pod, "PodScheduled");
    return PodTrouble{AppTrouble::pending,
                      std::string(scheduled ? json::get_string(*scheduled, "message") : "")};
  }
  std::optional<PodTrouble> worst;
  for (const std::string_view list : container_status_lists) {
    for (const json::Value& container : json::items_of(pod, "status", list)) {
      auto found = trouble_of_container(container);
      if (!found) continue;
      // An init container may work for long.
      if (found->trouble == AppTrouble::not_ready && list == container_status_lists[0])
        found->trouble = AppTrouble::starting;
      if (!worst || found->trouble > worst->trouble) worst = std::move(found);
    }
  }
  const bool runs = json::get_string(pod, "status", "phase") == "Running";
  return worst.value_or(PodTrouble{runs ? AppTrouble::not_ready : AppTrouble::starting});
}

std::optional<PodTrouble> recent_crash_of_pod(const json::Value& pod, WallTime since) {
  for (const std::string_view list : container_status_lists) {
    for (const json::Value& container : json::items_of(pod, "status", list)) {
      const json::Value* end = json::find(container, "lastState", "terminated");
      if (end != nullptr && kube::time_at(container, {"state", "running", "startedAt"}) > since)
        return crash_of(container, *end);
    }
  }
  return std::nullopt;
}

}  // namespace tripod::health
