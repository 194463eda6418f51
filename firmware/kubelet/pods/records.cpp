#include "firmware/kubelet/pods/records.h"

#include <algorithm>

#include "firmware/kube/client/objects.h"
#include "firmware/kubelet/pods/steps.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

RunEnd end_of_terminated(const json::Value& state) {
  return {.code = static_cast<int>(json::get_int(state, "exitCode").value_or(0)),
          .at = parse_rfc3339(json::get_string(state, "finishedAt")).value_or(WallTime()),
          .reason = std::string(json::get_string(state, "reason")),
          .message = std::string(json::get_string(state, "message"))};
}

}  // namespace

json::Value to_json(const Run& run, std::string_view pod_uid) {
  json::Object record;
  record["pod"] = pod_uid;
  record["id"] = run.id;
  record["container"] = run.container;
  record["attempt"] = run.attempt;
  record["image"] = run.image;
  record["imageID"] = run.image_id;
  record["stopSignal"] = run.stop_signal;
  record["started"] = to_rfc3339_micro(run.started);
  if (run.user) record["user"] = user_status(*run.user);
  if (run.again) record["again"] = true;
  if (run.ended_with_pod) record["endedWithPod"] = true;
  if (run.superseded) record["superseded"] = true;
  if (run.resources)
    record["resources"] =
        json::Object{{"spec", run.resources->spec}, {"cgroup", run.resources->cgroup}};
  if (run.end) {
    record["end"] = json::Object{{"code", run.end->code},
                                 {"at", to_rfc3339_micro(run.end->at)},
                                 {"reason", run.end->reason},
                                 {"message", run.end->message}};
  }
  return record;
}

std::optional<Run> read_run(const json::Value& record) {
  const auto text = [&](std::string_view field) {
    return std::string(json::get_string(record, field));
  };
  Run run{.id = text("id"),
          .container = text("container"),
          .attempt = static_cast<int>(json::get_int(record, "attempt").value_or(0)),
          .image = text("image"),
          .image_id = text("imageID"),
          .stop_signal = static_cast<int>(json::get_int(record, "stopSignal").value_or(15)),
          .started = parse_rfc3339(text("started")).value_or(WallTime()),
          .end = {}};
  if (run.id.empty() || run.container.empty()) return std::nullopt;
  run.again = json::get_bool(record, "again");
  run.ended_with_pod = json::get_bool(record, "endedWithPod");
  run.superseded = json::get_bool(record, "superseded");
  if (const json::Value* cgroup = json::find(record, "resources", "cgroup")) {
    const json::Value* spec = json::find(record, "resources", "spec");
    run.resources = AppliedResources{spec != nullptr ? *spec : json::Value(), *cgroup};
  }
  if (const json::Value* user = json::find(record, "user")) {
    const auto id = [](std::optional<std::int64_t> number) {
      return static_cast<std::uint32_t>(number.value_or(0));
    };
    run.user = User{id(json::get_int(*user, "uid")), id(json::get_int(*user, "gid"))};
    for (const json::Value& group : json::items_of(*user, "supplementalGroups"))
      run.user->groups.push_back(id(json::as_int(group)));
  }
  if (const json::Value* end = json::find(record, "end")) {
    run.end = RunEnd{
        .code = static_cast<int>(json::get_int(*end, "code").value_or(0)),
        .at = parse_rfc3339(json::get_string(*end, "at")).value_or(WallTime()),
        .reason = std::string(json::get_string(*end, "reason")),
        .message = std::string(json::get_string(*end, "message")),
    };
  }
  return run;
}

PodView view_of_status(const json::Value& pod) {
  PodView view;
  const bool runs_again = json::get_string(pod, "spec", "restartPolicy") != "Never";
  for (std::string_view list :
       {"initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"}) {
    const json::Array* statuses = json::get_array(pod, "status", list);
    for (std::size_t i = 0; statuses != nullptr && i < statuses->size(); ++i) {
      const json::Value& status = (*statuses)[i];
      const json::Value* ended = json::find(status, "state", "terminated");
      if (ended == nullptr && json::find(status, "state", "running") == nullptr)
        ended = json::find(status, "lastState", "terminated");
      if (ended == nullptr && json::find(status, "state", "running") == nullptr) continue;
      std::string_view id = json::get_string(status, "containerID");
      id.remove_prefix(std::min(id.find("//") == id.npos ? 0 : id.find("//") + 2, id.size()));
      Run run{.id = std::string(id),
              .container = std::string(json::get_string(status, "name")),
              .attempt = static_cast<int>(json::get_int(status, "restartCount").value_or(0)),
              .image = std::string(json::get_string(status, "image")),
              .image_id = std::string(json::get_string(status, "imageID")),
              .end = RunEnd{.code = 137,
                            .reason = "ContainerStatusUnknown",
                            .message = "The container could not be located when the pod was "
                                       "terminated"}};
      if (ended != nullptr) {
        run.started = parse_rfc3339(json::get_string(*ended, "startedAt")).value_or(WallTime());
        run.end = end_of_terminated(*ended);
      }
      ContainerView& own = view.containers[run.container];
      own.latest = std::move(run);
      own.earlier = runs_again;
      // `kubectl logs --previous` of a finished pod shows the run of its last state.
      const json::Value* last = json::find(status, "lastState", "terminated");
      if (last == nullptr || !kube::is_pod_finished(pod)) continue;
      if (last == ended) {
        own.waiting =
            Reason{std::string(json::get_string(status, "state", "waiting", "reason")), ""};
      } else {
        own.before = end_of_terminated(*last);
      }
    }
  }
  return view;
}

void take_health(PodView& view, const json::Value& pod) {
  for (const Member& member : members_of(pod)) {
    const auto found = view.containers.find(member.name);
    if (found == view.containers.end() || !found->second.runs()) continue;
    ContainerView& own = found->second;
    own.started = json::find(member.spec, "startupProbe") == nullptr;
    own.ready = own.started && json::find(member.spec, "readinessProbe") == nullptr;
    for (std::string_view list :
         {"initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"}) {
      const json::Array* statuses = json::get_array(pod, "status", list);
      for (std::size_t i = 0; statuses != nullptr && i < statuses->size(); ++i) {
        const json::Value& status = (*statuses)[i];
        if (!json::get_string(status, "containerID").ends_with(own.latest->id)) continue;
        own.started = own.started || json::get_bool(status, "started");
        own.ready = own.ready || json::get_bool(status, "ready");
      }
    }
  }
}

void add_run(ContainerView& view, Run run) {
  if (!view.latest || run.attempt > view.latest->attempt) {
    view.earlier = run.superseded;
    view.again = run.superseded || run.again;
  }
  if (!view.latest) {
    view.latest = std::move(run);
    return;
  }
  if (run.attempt > view.latest->attempt) std::swap(*view.latest, run);
  if (run.end && (!view.before || view.before->at < run.end->at)) {
    view.before = run.end;
    view.before_id = run.id;
    view.before_started = run.started;
  }
}

}  // namespace tripod::kubelet
