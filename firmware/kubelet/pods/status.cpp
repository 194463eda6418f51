#include "firmware/kubelet/pods/status.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/resize/allocation.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

using Kind = Member::Kind;

constexpr std::string_view id_prefix = "crun://";
/// Of the messages of all containers together, as in the original.
constexpr std::size_t messages_bytes_max = 12 * 1024;
constexpr std::size_t gates_named_max = 32;

json::Object terminated(const RunEnd& end, WallTime started, std::string_view id) {
  json::Object out;
  out["exitCode"] = end.code;
  out["reason"] = end.reason;
  if (!end.message.empty()) out["message"] = end.message;
  if (started != WallTime()) out["startedAt"] = to_rfc3339(started);
  if (end.at != WallTime()) out["finishedAt"] = to_rfc3339(end.at);
  if (!id.empty()) out["containerID"] = std::format("{}{}", id_prefix, id);
  return out;
}

json::Object waiting(const Reason& reason) {
  json::Object out;
  out["reason"] = reason.reason;
  if (!reason.message.empty()) out["message"] = reason.message;
  return json::Object{{"waiting", std::move(out)}};
}

bool has_init(const json::Value& pod) {
  const json::Array* list = json::get_array(pod, "spec", "initContainers");
  return list != nullptr && !list->empty();
}

/// The next run is awaited, and there is something to say about it.
bool awaits_run(const json::Value& pod, const Member& member, const ContainerView& view) {
  if (!view.latest || view.runs()) return !view.latest && view.waiting;
  // The API server takes a reported end for final if the restart policy says so.
  return starts_again(pod, member, view.latest->end->code) ? view.waiting.has_value() : view.again;
}

json::Array mount_statuses(const json::Value& container) {
  json::Array all;
  for (const json::Value& mount : json::items_of(container, "volumeMounts")) {
    json::Object& status = all.emplace_back(nullptr).emplace_object();
    for (const std::string_view field : {"name", "mountPath"})
      status[field] = json::get_string(mount, field);
    if (!json::get_bool(mount, "readOnly")) continue;
    status["readOnly"] = true;
    status["recursiveReadOnly"] = is_recursively_read_only(mount) ? "Enabled" : "Disabled";
  }
  return all;
}

/// A completed init container runs again after a reboot. Unless the pod's policy is Always, the API
/// server refuses a status that takes its end back, so the state stays its most recent end.
json::Object reported_state(const json::Value& pod, const Member& member,
                            const ContainerView& view) {
  if (member.kind != Kind::init || json::get_string(pod, "spec", "restartPolicy") == "Always" ||
      may_restart_all(pod))
    return state_of(pod, member, view);
  for (const json::Value& stored : json::items_of(pod, "status", "initContainerStatuses")) {
    if (json::get_string(stored, "name") != member.name ||
        json::get_int(stored, "state", "terminated", "exitCode") != 0)
      continue;
    if (!view.latest || view.runs()) return *json::get_object(stored, "state");
    return {{"terminated", terminated(*view.latest->end, view.latest->started, view.latest->id)}};
  }
  return state_of(pod, member, view);
}

json::Object container_status(const json::Value& pod, const Member& member,
                              const ContainerView& view) {
  json::Object status;
  status["name"] = member.name;
  status["image"] =
      view.latest ? std::string_view(view.latest->image) : json::get_string(member.spec, "image");
  status["imageID"] = view.latest ? view.latest->image_id : "";
  if (view.latest) status["containerID"] = std::format("{}{}", id_prefix, view.latest->id);
  status["restartCount"] = view.latest ? view.latest->attempt : 0;
  const bool done =
      member.kind == Kind::init && view.latest && view.latest->end && view.latest->end->code == 0;
  status["ready"] = done || (member.kind != Kind::init && view.runs() && view.ready);
  if (member.kind != Kind::ephemeral)
    status["started"] = member.kind != Kind::init && view.runs() && view.started;
  if (const json::Value* resources = json::find(member.spec, "resources");
      resources != nullptr && view.latest && member.kind != Kind::ephemeral) {
    const bool is_applied = view.runs() && view.latest->resources;
    status["resources"] = is_applied ? view.latest->resources->spec : *resources;
    if (const json::Value* requests = json::find(*resources, "requests"))
      status["allocatedResources"] = *requests;
  }
  if (view.latest && view.latest->user)
    status["user"].emplace_object()["linux"] = user_status(*view.latest->user);
  if (json::Array mounts = mount_statuses(member.spec); !mounts.empty())
    status["volumeMounts"] = std::move(mounts);
  status["state"] = reported_state(pod, member, view);
  json::Object last;
  if (awaits_run(pod, member, view) && view.latest) {
    last["terminated"] = terminated(*view.latest->end, view.latest->started, view.latest->id);
  } else if (view.before) {
    last["terminated"] = terminated(*view.before, view.before_started, view.before_id);
  }
  status["lastState"] = std::move(last);
  return status;
}

/// A status that is too large cannot be written, and the pod would never be seen to end.
void shorten_messages(json::Value& status, std::size_t containers) {
  constexpr std::size_t waiting_bytes_max = 1024;
  constexpr std::size_t details_bytes_max = 32 * 1024;
  for (const std::string_view field : {"user", "volumeMounts"}) {
    const json::Value* details = json::find(status, field);
    if (details != nullptr && json::serialize(*details).size() > details_bytes_max / containers)
      json::erase(status, {field});
  }
  const std::size_t share = messages_bytes_max / containers;
  for (const auto& [state, kind, most] :
       {std::tuple("state", "terminated", share), std::tuple("lastState", "terminated", share),
        std::tuple("state", "waiting", waiting_bytes_max)}) {
    const std::string_view text = json::get_string(status, state, kind, "message");
    if (text.size() <= most) continue;
    std::size_t end = most;
    while (end > 0 && !begins_character(text[end])) --end;
    json::set(status, {state, kind, "message"}, json::Value(text.substr(0, end)));
  }
}

struct Counts {
  int pending = 0;  // init containers, and sidecars that have not started
  int failed_for_good = 0;
  int waiting = 0;
  int running = 0;
  int stopped = 0;
  int succeeded = 0;
  int again = 0;  // of the stopped ones
};

Counts count(const json::Value& pod, const std::vector<Member>& members, const PodView& view) {
  Counts counts;
  const bool initialized = std::ranges::any_of(members, [&](const Member& member) {
    return member.kind == Kind::regular && view.of(member.name).begun();
  });
  for (const Member& member : members) {
    const ContainerView& own = view.of(member.name);
    const bool ended =
        own.latest && own.latest->end && (member.kind == Kind::regular || !own.earlier);
    const int code = ended ? own.latest->end->code : 0;
    const bool again = ended && (own.again || starts_again(pod, member, code));
    if (member.kind == Kind::init && !initialized) {
      if (!ended) ++counts.pending;
      if (ended && code != 0 && !again) ++counts.failed_for_good;
      if (ended && code != 0 && again) ++counts.waiting;
    } else if (member.kind == Kind::sidecar) {
      if (own.runs()) ++counts.running;
      if (!ended && !own.started && !initialized) ++counts.pending;
    } else if (member.kind == Kind::regular) {
      if (!own.latest) ++counts.waiting;
      if (own.runs()) ++counts.running;
      if (ended) ++counts.stopped;
      if (ended && code == 0) ++counts.succeeded;
      if (again) ++counts.again;
    }
  }
  return counts;
}

std::string_view phase_of(const json::Value& pod, const std::vector<Member>& members,
                          const PodView& view, bool ended) {
  const std::string_view before = json::get_string(pod, "status", "phase");
  if (before == "Succeeded" || before == "Failed") return before;
  if (view.failed) return "Failed";
  const Counts counts = count(pod, members, view);
  const bool all_succeeded = counts.stopped > 0 && counts.stopped == counts.succeeded;
  if (ended) return all_succeeded && counts.waiting == 0 ? "Succeeded" : "Failed";
  if (must_restart_all(pod, view)) return before.empty() ? "Pending" : before;
  if (counts.failed_for_good > 0) return "Failed";
  if (counts.pending > 0 || counts.waiting > 0) return "Pending";
  if (counts.running > 0 || counts.again > 0) return "Running";
  if (counts.stopped == 0) return "Pending";
  return all_succeeded ? "Succeeded" : "Failed";
}

struct Condition {
  std::string_view type;
  bool value = true;
  std::string_view reason = {};
  std::string message = {};
};

/// "containers with unready status: [a b]"
std::string naming(std::string_view what, const std::vector<std::string_view>& names) {
  return std::format("containers with {} status: [{}]", what, join(names, " "));
}

Condition initialized(const std::vector<Member>& members, const PodView& view,
                      std::string_view phase) {
  if (phase == "Succeeded") return {"Initialized", true, "PodCompleted"};
  std::vector<std::string_view> incomplete;
  for (const Member& member : members) {
    const ContainerView& own = view.of(member.name);
    if (member.kind == Kind::regular && own.begun()) return {"Initialized"};
    const bool done = member.kind == Kind::sidecar
                          ? own.runs() && own.started
                          : own.begun() && own.latest->end && own.latest->end->code == 0;
    if ((member.kind == Kind::init || member.kind == Kind::sidecar) && !done)
      incomplete.push_back(member.name);
  }
  if (incomplete.empty()) return {"Initialized"};
  return {"Initialized", false, "ContainersNotInitialized", naming("incomplete", incomplete)};
}

Condition containers_ready(const std::vector<Member>& members, const PodView& view,
                           std::string_view phase) {
  constexpr std::string_view type = "ContainersReady";
  if (phase == "Succeeded") return {type, false, "PodCompleted"};
  if (phase == "Failed") return {type, false, "PodFailed"};
  std::vector<std::string_view> unready;
  for (const Member& member : members) {
    const ContainerView& own = view.of(member.name);
    const bool counts = member.kind == Kind::regular || member.kind == Kind::sidecar;
    if (counts && !(own.runs() && own.ready)) unready.push_back(member.name);
  }
  if (unready.empty()) return {type};
  return {type, false, "ContainersNotReady", naming("unready", unready)};
}

/// The containers, and what others have a say in.
Condition pod_ready(const json::Value& pod, Condition containers) {
  containers.type = "Ready";
  const json::Array* gates = json::get_array(pod, "spec", "readinessGates");
  if (!containers.value || gates == nullptr) return containers;
  std::vector<std::string> missing;
  for (const json::Value& gate : *gates) {
    if (missing.size() == gates_named_max) break;
    const std::string_view type = json::get_string(gate, "conditionType");
    const std::string_view status = kube::condition_status(pod, type);
    if (status.empty()) {
      missing.push_back(std::format(
          "corresponding condition of pod readiness gate \"{}\" does not exist.", type));
    } else if (status != "True") {
      missing.push_back(
          std::format("the status of pod readiness gate \"{}\" is not \"True\", but "
                      "{}",
                      type, status));
    }
  }
  if (missing.empty()) return containers;
  return {"Ready", false, "ReadinessGatesNotReady", join(missing, ", ")};
}

json::Object to_json(const json::Value& pod, const Condition& condition, WallTime now) {
  json::Object out;
  const std::string_view status = condition.value ? "True" : "False";
  out["type"] = condition.type;
  out["status"] = status;
  out["observedGeneration"] = kube::generation_of(pod);
  out["lastProbeTime"] = nullptr;
  const json::Value* before = kube::condition(pod, condition.type);
  const bool same = before != nullptr && json::get_string(*before, "status") == status;
  out["lastTransitionTime"] = same ? json::String(json::get_string(*before, "lastTransitionTime"))
                                   : to_rfc3339(now).c_str();
  // What is null goes.
  out["reason"] = condition.reason.empty() ? json::Value() : json::Value(condition.reason);
  out["message"] = condition.message.empty() ? json::Value() : json::Value(condition.message);
  return out;
}

void add_resize_status(const json::Value& pod, const PodView& view, const StatusFacts& facts,
                       json::Value& status) {
  const Reason pending = view.resize_pending.value_or(Reason());
  const std::string_view error = view.resize_error.empty() ? "" : "Error";
  for (const Condition& one :
       {Condition{resize_pending_condition, view.resize_pending.has_value(), pending.reason,
                  pending.message},
        Condition{resize_in_progress_condition, is_resize_in_progress(pod, view), error,
                  view.resize_error}}) {
    json::Array& conditions = json::ensure_array(status, {"conditions"});
    if (one.value && !facts.ended) {
      conditions.push_back(to_json(pod, one, facts.now));
    } else if (kube::generation_of(pod) > 1 || kube::condition(pod, one.type) != nullptr) {
      // Also if `pod` lacks it: the status that has it may still be on its way.
      conditions.push_back(json::Object{{"type", one.type}, {"$patch", "delete"}});
    }
  }
}

/// An update of the board does not rewrite the status of a pod that began without these fields.
void add_pod_resources(const json::Value& pod, const PodView& view, json::Value& status) {
  if (json::find(pod, "status", "startTime") && !json::find(pod, "status", "resources") &&
      !json::find(pod, "spec", "resources") && kube::generation_of(pod) <= 1)
    return;
  json::set(status, {"resources"},
            view.resources.is_object() ? view.resources : pod_resources(pod));
  const kube::Amounts requests =
      kube::pod_amounts_with_overhead(*json::find(pod, "spec"), "requests");
  if (!requests.empty()) json::set(status, {"allocatedResources"}, kube::to_json(requests));
}

/// In place of what was there: these lists are merged otherwise.
json::Array addresses(const std::vector<std::string>& ips) {
  json::Array list{json::Object{{"$patch", "replace"}}};
  for (const std::string& ip : ips) {
    // A pod has one address of a family, where its node may have more.
    if (list.size() == 1 || (list.size() == 2 && ip.contains(':') != ips.front().contains(':')))
      list.push_back(json::Object{{"ip", ip}});
  }
  return list;
}

}  // namespace

std::string duration_text(Duration duration) {
  const auto seconds = std::chrono::round<std::chrono::seconds>(duration).count();
  if (seconds < 60) return std::format("{}s", seconds);
  if (seconds < 3600) return std::format("{}m{}s", seconds / 60, seconds % 60);
  return std::format("{}h{}m{}s", seconds / 3600, seconds / 60 % 60, seconds % 60);
}

json::Object state_of(const json::Value& pod, const Member& member, const ContainerView& view) {
  if (view.runs())
    return {{"running", json::Object{{"startedAt", to_rfc3339(view.latest->started)}}}};
  if (awaits_run(pod, member, view))
    return waiting(view.waiting.value_or(Reason{"ContainerCreating", ""}));
  if (!view.latest) {
    const bool waits = has_init(pod) && member.kind != Kind::ephemeral;
    return waiting({waits ? "PodInitializing" : "ContainerCreating", ""});
  }
  return {{"terminated", terminated(*view.latest->end, view.latest->started, view.latest->id)}};
}

json::Value make_status(const json::Value& pod, const PodView& view, const StatusFacts& facts) {
  const std::vector<Member> members = members_of(pod);
  const std::string_view phase = phase_of(pod, members, view, facts.ended);
  json::Value status = json::Object();
  json::Object& out = status.as_object();
  out["phase"] = phase;
  out["observedGeneration"] = kube::generation_of(pod);
  if (view.failed) {
    out["reason"] = view.failed->reason;
    out["message"] = view.failed->message;
  }
  const std::string_view since = json::get_string(pod, "status", "startTime");
  out["startTime"] = since.empty() ? to_rfc3339(facts.since) : std::string(since);
  const bool on_host = json::get_bool(pod, "spec", "hostNetwork");
  const std::vector<std::string>& ips = on_host ? facts.host_ips : view.ips;
  if (!facts.host_ips.empty()) {
    out["hostIP"] = facts.host_ips.front();
    out["hostIPs"] = addresses(facts.host_ips);
  }
  if (!ips.empty()) {
    out["podIP"] = ips.front();
    out["podIPs"] = addresses(ips);
  }
  const Condition containers = containers_ready(members, view, phase);
  json::Array& conditions = json::ensure_array(status, {"conditions"});
  for (const Condition& one :
       {Condition{"PodReadyToStartContainers", view.placed}, initialized(members, view, phase),
        pod_ready(pod, containers), containers, Condition{"PodScheduled"}})
    conditions.push_back(to_json(pod, one, facts.now));
  if (may_restart_all(pod)) {
    conditions.push_back(to_json(pod,
                                 {"AllContainersRestarting", view.restarts_all,
                                  view.restarts_all ? "RestartAllContainersStarted" : ""},
                                 facts.now));
  }
  if (view.failed && view.failed->reason == evicted) {
    conditions.push_back(to_json(
        pod, {"DisruptionTarget", true, "TerminationByKubelet", view.failed->message}, facts.now));
  }
  add_resize_status(pod, view, facts, status);
  add_pod_resources(pod, view, status);
  // Of a pod that the node has refused, `kubectl get` shall show why, not "ContainerCreating".
  const bool refused = view.failed && !json::get_array(pod, "status", "containerStatuses") &&
                       std::ranges::none_of(members, [&](const Member& member) {
                         return view.of(member.name).latest.has_value();
                       });
  if (refused) return status;
  for (const Member& member : members) {
    const bool init = member.kind == Kind::init || member.kind == Kind::sidecar;
    const std::string_view list = init                             ? "initContainerStatuses"
                                  : member.kind == Kind::ephemeral ? "ephemeralContainerStatuses"
                                                                   : "containerStatuses";
    json::Value own = container_status(pod, member, view.of(member.name));
    shorten_messages(own, members.size());
    json::ensure_array(status, {list}).push_back(std::move(own));
  }
  return status;
}

}  // namespace tripod::kubelet
