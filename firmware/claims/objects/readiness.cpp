#include "firmware/claims/objects/readiness.h"

#include <algorithm>

#include "firmware/claims/objects/discovery.h"
#include "firmware/claims/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

constexpr Duration readiness_report_interval = std::chrono::seconds(30);
/// A pod without a probe is ready for a moment before it crashes.
constexpr Duration readiness_settle_time = std::chrono::seconds(3);

bool is_pod_of(const json::Value& pod, const json::Value& workload) {
  const std::string kind = kind_name(workload);
  if (kind == "Pod") return kube::uid_of(pod) == kube::uid_of(workload);
  if (kind != "Deployment.apps")
    return std::ranges::contains(kube::owners_of(pod), kube::uid_of(workload),
                                 &kube::OwnerReference::uid);
  const auto owner = kube::controller_of(pod);
  return owner && kube::namespace_of(pod) == kube::namespace_of(workload) &&
         owner->name ==
             std::format("{}-{}", kube::name_of(workload), kube::label(pod, "pod-template-hash"));
}

/// A custom object counts if it had ready pods of its own, as a cluster of CloudNativePG has.
std::vector<WorkloadState> ready_in_source(const ObjectPlan& plan) {
  std::map<std::string, std::int64_t, std::less<>> ready_pods;  // by the uid of their controller
  for (const PlannedObject& pod : plan.objects) {
    if (kind_name(pod.saved) != "Pod" || !kube::is_pod_ready(pod.saved)) continue;
    const auto owner = kube::controller_of(pod.saved);
    ++ready_pods[owner ? owner->uid : std::string(kube::uid_of(pod.saved))];
  }
  std::vector<WorkloadState> states;
  for (const PlannedObject& object : plan.objects) {
    const std::string kind = kind_name(object.saved);
    if (!object.is_wanted_or_kept() || object.is_stopped || kind == "Job.batch") continue;
    std::int64_t count = ready_pods[std::string(kube::uid_of(object.saved))];
    if (pod_of(object.saved) != nullptr)
      count = json::get_int(object.saved, "status", "readyReplicas").value_or(count);
    if (count > 0) states.push_back({&object, count});
  }
  return states;
}

bool has_enough_pods(const WorkloadState& state, const json::Value& workload,
                     std::span<const json::Value> pods) {
  if (workload.is_null()) return false;
  // The user may have scaled it down since, and there may be fewer boards than there were nodes.
  std::int64_t wanted = std::min(
      state.wanted_pods, json::get_int(workload, "spec", "replicas").value_or(state.wanted_pods));
  if (const auto nodes = json::get_int(workload, "status", "desiredNumberScheduled"))
    wanted = std::clamp<std::int64_t>(*nodes, 1, state.wanted_pods);
  return wanted <= std::ranges::count_if(pods, [&](const json::Value& pod) {
           return is_pod_of(pod, workload) && !kube::is_deleting(pod) &&
                  (kube::is_pod_ready(pod) || (kube::owners_of(pod).empty() &&
                                               text_at(pod, "status", "phase") == "Succeeded"));
         });
}

std::string latest_warning(const json::Value& object, std::span<const json::Value> events) {
  std::pair<std::string, std::string> latest;
  for (const json::Value& event : events) {
    if (text_at(event, "type") == "Warning" &&
        text_at(event, "involvedObject", "uid") == kube::uid_of(object))
      latest =
          std::max(latest, std::pair(text_at(event, "lastTimestamp"), text_at(event, "message")));
  }
  return latest.second;
}

std::string reason_of_pod(const json::Value& pod, std::span<const json::Value> events) {
  if (kube::condition_status(pod, "PodScheduled") == "False")
    return text_at(*kube::condition(pod, "PodScheduled"), "message");
  for (const char* statuses : {"initContainerStatuses", "containerStatuses"}) {
    for (const json::Value& container : json::items_of(pod, "status", statuses)) {
      if (json::get_bool(container, "ready")) continue;
      for (const char* state : {"state", "lastState"}) {
        if (const auto code = json::get_int(container, state, "terminated", "exitCode"))
          return std::format("its container {} has exited with {}", text_at(container, "name"),
                             *code);
      }
      if (std::string why = text_at(container, "state", "waiting", "message"); !why.empty())
        return why;
    }
  }
  const std::string warning = latest_warning(pod, events);
  return warning.empty() ? "it is still starting" : warning;
}

std::string reason_of(const json::Value& workload, std::span<const json::Value> pods,
                      std::span<const json::Value> events) {
  if (workload.is_null()) return "it does not exist";
  for (const json::Value& pod : pods) {
    if (is_pod_of(pod, workload) && !kube::is_pod_ready(pod))
      return std::format("pod {}: {}", kube::name_of(pod), reason_of_pod(pod, events));
  }
  if (const json::Value* failure = kube::condition(workload, "ReplicaFailure"))
    return text_at(*failure, "message");
  if (std::string warning = latest_warning(workload, events); !warning.empty()) return warning;
  if (json::get_bool(workload, "spec", "paused")) return "it is paused";
  if (json::get_int(workload, "status", "desiredNumberScheduled") == 0)
    return "it selects no board";
  return pod_of(workload) != nullptr ? "it lacks pods" : "its operator has not made all its pods";
}

bool has_balancer_address(const json::Value& object) {
  return !json::items_of(object, "status", "loadBalancer", "ingress").empty();
}

Task<Result<>> check_addresses(kube::Client client, ObjectPlan* plan) {
  std::vector<std::string> ingresses;
  for (const PlannedObject& object : plan->objects) {
    const bool is_ingress = kind_name(object.saved) == "Ingress.networking.k8s.io";
    if (!object.is_wanted_or_kept() || (!is_ingress && !has_balancer_address(object.saved)))
      continue;
    const json::Value stored = CO_TRY(co_await find_stored(client, object.kind, &object.saved));
    if (has_balancer_address(stored)) continue;
    if (is_ingress) {
      ingresses.push_back(identity_of(object.saved));
    } else {
      plan->warnings.push_back(identity_of(object.saved) + " had an address, and has none yet");
    }
  }
  if (ingresses.empty()) co_return Result<>{};
  const auto classes = CO_TRY(co_await list_objects(client, resources::ingress_classes));
  plan->warnings.push_back(std::format(
      "no ingress controller has given an address to {} yet; {}", join(ingresses, ", "),
      classes.empty() ? "`tripod config set ingress.controller=traefik` starts the built-in one"
                      : "check that `kubectl get ingressclasses` lists the class, and that its "
                        "controller runs and has an address"));
  co_return Result<>{};
}

/// Empty if they are in several.
std::string common_namespace(const WorkloadStates& workloads) {
  std::set<std::string> names;
  for (const WorkloadState& state : workloads)
    names.emplace(kube::namespace_of(state.object->saved));
  return names.size() == 1 ? *names.begin() : "";
}

}  // namespace

Task<Result<>> await_workloads(Context* context, kube::Client client, ObjectPlan* plan,
                               WorkloadStates* workloads) {
  os::Clock& clock = context->world.clock;
  MonotonicTime next_report = clock.now();
  MonotonicTime last_unready = clock.now();
  *workloads = ready_in_source(*plan);
  const std::string name_space = common_namespace(*workloads);
  for (Wait wait(*context);;) {
    const bool is_last = wait.is_over();
    const auto pods = CO_TRY(co_await list_all(client, resources::pods, name_space));
    std::vector<json::Value> events;
    if (is_last) events = CO_TRY(co_await list_all(client, resources::events, name_space));
    for (WorkloadState& state : *workloads) {
      const json::Value workload =
          CO_TRY(co_await find_stored(client, state.object->kind, &state.object->saved));
      state.is_ready = has_enough_pods(state, workload, pods);
      state.reason = state.is_ready ? "" : reason_of(workload, pods, events);
    }
    const auto first = std::ranges::find(*workloads, false, &WorkloadState::is_ready);
    const bool is_waiting = first != workloads->end();
    if (is_waiting) last_unready = clock.now();
    if (is_last || workloads->empty() || clock.now() - last_unready > readiness_settle_time)
      co_return co_await check_addresses(client, plan);
    if (is_waiting && clock.now() >= next_report) {
      next_report = clock.now() + readiness_report_interval;
      context->progress(std::format("waiting for {} of {} workloads, such as {}",
                                    std::ranges::count(*workloads, false, &WorkloadState::is_ready),
                                    workloads->size(), identity_of(first->object->saved)));
    }
    CO_TRY(co_await wait.next());
  }
}

Task<Result<std::string>> await_users(Context* context, kube::Client client, std::string claim,
                                      std::int64_t count) {
  os::Clock& clock = context->world.clock;
  const std::string name_space(kube::split_key(claim).first);
  MonotonicTime last_unready = clock.now();
  for (Wait wait(*context);;) {
    auto pods = CO_TRY(co_await list_all(client, resources::pods, name_space));
    std::erase_if(pods, [&](const json::Value& pod) {
      return !mounts_claim(pod, claim) || kube::is_deleting(pod) || kube::is_pod_finished(pod);
    });
    const bool is_ready = std::ranges::count_if(pods, kube::is_pod_ready) >= count;
    if (!is_ready) last_unready = clock.now();
    if (is_ready && (wait.is_over() || clock.now() - last_unready > readiness_settle_time))
      co_return "";
    if (wait.is_over()) {
      const auto unready = std::ranges::find_if_not(pods, kube::is_pod_ready);
      if (unready == pods.end()) co_return "its pods have not come back";
      const auto events = CO_TRY(co_await list_all(client, resources::events, name_space));
      co_return std::format("pod {}: {}", kube::name_of(*unready), reason_of_pod(*unready, events));
    }
    wait.report("waiting for the pods of " + claim);
    CO_TRY(co_await wait.next());
  }
}

std::string list_unready(const WorkloadStates& workloads) {
  std::string text;
  for (const WorkloadState& state : workloads) {
    if (!state.is_ready)
      text += std::format("{} is not ready: {}\n", identity_of(state.object->saved), state.reason);
  }
  return text;
}

json::Array workload_rows(const WorkloadStates& workloads) {
  json::Array rows;
  for (const WorkloadState& state : workloads) {
    const json::Value& saved = state.object->saved;
    rows.push_back(json::Object{{"kind", kind_name(saved)},
                                {"namespace", kube::namespace_of(saved)},
                                {"name", kube::name_of(saved)},
                                {"ready", state.is_ready},
                                {"reason", state.reason}});
  }
  return rows;
}

}  // namespace tripod::operations::objects
