#include "firmware/kubelet/pods/steps.h"

#include <algorithm>
#include <format>

#include "firmware/kube/values/seconds.h"
#include "firmware/kubelet/resize/allocation.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr Duration pause_first = std::chrono::seconds(10);
constexpr Duration pause_max = std::chrono::minutes(5);

using Kind = Member::Kind;

bool matches(const json::Value& rule, int code) {
  const json::Array* values = json::get_array(rule, "exitCodes", "values");
  const bool listed = values != nullptr && std::ranges::any_of(*values, [&](const auto& value) {
                        return json::as_int(value) == code;
                      });
  return (json::get_string(rule, "exitCodes", "operator") == "NotIn") != listed;
}

bool restarts_all(const json::Value& rule) {
  return json::get_string(rule, "action") == "RestartAllContainers";
}

void step_running(const json::Value& pod, const Member& member, const ContainerView& view,
                  Steps& steps) {
  if (member.kind != Kind::init && view.latest->image != json::get_string(member.spec, "image")) {
    steps.stop.push_back(
        {member.name,
         std::format("Container {} definition changed, will be restarted", member.name), true});
  } else if (resize_needs_restart(pod, member.spec, *view.latest)) {
    steps.stop.push_back(
        {member.name, std::format("Container {} resize requires restart", member.name), true});
  } else if (view.unhealthy) {
    steps.stop.push_back({member.name, view.unhealthy->message});
  }
}

/// What becomes of an init container. True: the next one may begin.
bool step_init(const json::Value& pod, const Member& member, const ContainerView& view,
               Steps& steps, bool& failed) {
  if (view.runs()) {
    step_running(pod, member, view, steps);
    return member.kind == Kind::sidecar && view.started && !view.unhealthy;
  }
  if (view.begun() && member.kind == Kind::init && view.latest->end->code == 0) return true;
  if (view.begun() && !view.again && !starts_again(pod, member, view.latest->end->code)) {
    failed = true;
  } else {
    steps.start.push_back(member.name);
  }
  return false;
}

bool wants_to_run(const json::Value& pod, const Member& member, const ContainerView& view) {
  return !view.latest || view.again || starts_again(pod, member, view.latest->end->code);
}

void step_regular(const json::Value& pod, const Member& member, const ContainerView& view,
                  Steps& steps, bool& any) {
  if (view.runs()) {
    any = true;
    step_running(pod, member, view, steps);
  } else if (wants_to_run(pod, member, view)) {
    any = true;
    steps.start.push_back(member.name);
  }
}

}  // namespace

bool is_static(const json::Value& pod) {
  // Anybody may write annotations; only the API server gives uids, and never such a one.
  const std::string_view hash =
      json::get_string(pod, "metadata", "annotations", "kubernetes.io/config.hash");
  return !hash.empty() && hash == json::get_string(pod, "metadata", "uid") && !hash.contains('-');
}

std::vector<Member> members_of(const json::Value& pod) {
  std::vector<Member> members;
  for (auto [list, kind] :
       {std::pair("initContainers", Kind::init), std::pair("containers", Kind::regular),
        std::pair("ephemeralContainers", Kind::ephemeral)}) {
    const json::Array* specs = json::get_array(pod, "spec", list);
    for (std::size_t i = 0; specs != nullptr && i < specs->size(); ++i) {
      const json::Value& spec = (*specs)[i];
      const bool goes_on =
          kind == Kind::init && json::get_string(spec, "restartPolicy") == "Always";
      members.push_back({goes_on ? Kind::sidecar : kind, spec, json::get_string(spec, "name")});
    }
  }
  return members;
}

bool starts_again(const json::Value& pod, const Member& member, int code) {
  if (member.kind == Kind::ephemeral) return false;
  if (member.kind == Kind::sidecar) return true;
  const json::Array* rules = json::get_array(member.spec, "restartPolicyRules");
  if (rules != nullptr &&
      std::ranges::any_of(*rules, [&](const auto& rule) { return matches(rule, code); }))
    return true;
  std::string_view policy = json::get_string(member.spec, "restartPolicy");
  if (policy.empty()) policy = json::get_string(pod, "spec", "restartPolicy");
  if (policy == "Never") return false;
  return code != 0 || (policy != "OnFailure" && member.kind == Kind::regular);
}

const Member* find_member(const std::vector<Member>& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &Member::name);
  return found == members.end() ? nullptr : &*found;
}

bool outlives_a_kill(const json::Value& pod, std::string_view container) {
  constexpr int killed = 137;
  const std::vector<Member> members = members_of(pod);
  const Member* member = find_member(members, container);
  return member != nullptr && starts_again(pod, *member, killed);
}

bool must_restart_all(const json::Value& pod, const PodView& view) {
  return std::ranges::any_of(members_of(pod), [&](const Member& member) {
    const ContainerView& own = view.of(member.name);
    if (!own.begun() || own.runs() || own.latest->ended_with_pod) return false;
    for (const json::Value& rule : json::items_of(member.spec, "restartPolicyRules"))
      if (matches(rule, own.latest->end->code)) return restarts_all(rule);
    return false;
  });
}

bool may_restart_all(const json::Value& pod) {
  return std::ranges::any_of(members_of(pod), [](const Member& member) {
    return std::ranges::any_of(json::items_of(member.spec, "restartPolicyRules"), restarts_all);
  });
}

Steps next_steps(const json::Value& pod, const PodView& view) {
  Steps steps;
  const std::vector<Member> members = members_of(pod);
  const auto has_begun = [&](const Member& member) {
    return member.kind == Kind::regular && view.of(member.name).begun();
  };
  const auto waits = [&](const Member& member) {
    return member.kind == Kind::regular && wants_to_run(pod, member, view.of(member.name));
  };
  // Init containers are not looked at again once the others have begun; sidecars are. In a new
  // place they prepare everything anew, if there is somebody to prepare it for.
  const bool initialized =
      std::ranges::any_of(members, has_begun) || std::ranges::none_of(members, waits);
  bool failed = false;
  bool goes_on = true;
  bool any = false;
  for (const Member& member : members) {
    const ContainerView& own = view.of(member.name);
    switch (member.kind) {
      case Kind::ephemeral:
        if (!own.latest) steps.start.push_back(member.name);
        break;
      case Kind::init:
      case Kind::sidecar:
        if (initialized && member.kind == Kind::init) break;
        if (!goes_on) break;
        goes_on = step_init(pod, member, own, steps, failed) || initialized;
        break;
      case Kind::regular:
        if (goes_on && !failed) step_regular(pod, member, own, steps, any);
        break;
    }
  }
  if (failed || (goes_on && !any)) return {.stop = {}, .start = {}, .over = true};
  return steps;
}

std::optional<Duration> RestartPause::take(WallTime ended, WallTime now) {
  const bool counts = pause_ > Duration() && kube::time_between(counted_, ended) <= 2 * pause_max;
  const Duration since =
      std::max(kube::time_between(ended, now), Duration());  // clocks are put right
  if (counts && since < pause_) return pause_ - since;
  pause_ = counts ? std::min(2 * pause_, pause_max) : pause_first;
  counted_ = now;
  return std::nullopt;
}

std::vector<PodImage> images_of(const json::Value& pod) {
  std::vector<PodImage> images;
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& each : json::items_of(pod, "spec", list))
      images.push_back(
          {json::get_string(each, "image"), json::get_string(each, "imagePullPolicy")});
  }
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (const json::Value* image = json::find(volume, "image"))
      images.push_back(
          {json::get_string(*image, "reference"), json::get_string(*image, "pullPolicy")});
  }
  return images;
}

}  // namespace tripod::kubelet
