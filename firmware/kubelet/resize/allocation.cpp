#include "firmware/kubelet/resize/allocation.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kubelet/making/resources.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// Each list of resizable containers, with the list of their statuses.
constexpr std::pair<std::string_view, std::string_view> resizable_lists[] = {
    {"initContainers", "initContainerStatuses"}, {"containers", "containerStatuses"}};

bool have_same_resources(const json::Value& one, const json::Value& other) {
  return json::equal_semantic(json::find(one, "resources"), json::find(other, "resources"));
}

void copy_resources(json::Value& target, const json::Value& source) {
  if (const json::Value* resources = json::find(source, "resources")) {
    json::set(target, {"resources"}, *resources);
  } else {
    json::erase(target, {"resources"});
  }
}

/// `sources` has containers or their statuses. A container that it lacks stays as it is.
void copy_resources_by_name(json::Value* containers, const json::Array* sources) {
  if (containers == nullptr || !containers->is_array() || sources == nullptr) return;
  const auto name_of = [](const json::Value& each) { return json::get_string(each, "name"); };
  for (json::Value& container : containers->get_array()) {
    const auto source = std::ranges::find(*sources, name_of(container), name_of);
    if (source != sources->end() && json::find(*source, "resources") != nullptr)
      copy_resources(container, *source);
  }
}

kube::Quantity amount_or_zero(const kube::Amounts& amounts, std::string_view name) {
  const auto found = amounts.find(name);
  return found == amounts.end() ? kube::Quantity() : found->second;
}

kube::Quantity request_of(const json::Value& pod, std::string_view name) {
  return amount_or_zero(kube::pod_amounts_with_overhead(*json::find(pod, "spec"), "requests"),
                        name);
}

}  // namespace

bool resources_differ(const json::Value& pod, const json::Value& other) {
  return !have_same_resources(*json::find(pod, "spec"), *json::find(other, "spec")) ||
         std::ranges::any_of(resizable_lists, [&](const auto& list) {
           return !std::ranges::equal(json::items_of(pod, "spec", list.first),
                                      json::items_of(other, "spec", list.first),
                                      have_same_resources);
         });
}

json::Value with_resources_of(json::Value pod, const json::Value& source) {
  copy_resources(*json::find(pod, "spec"), *json::find(source, "spec"));
  for (const auto& [list, statuses] : resizable_lists) {
    json::Value* containers = json::find(pod, "spec", list);
    const auto sources = json::items_of(source, "spec", list);
    for (std::size_t i = 0; containers && i < containers->get_array().size(); ++i)
      if (i < sources.size()) copy_resources(containers->get_array()[i], sources[i]);
  }
  return pod;
}

json::Value with_reported_resources(json::Value pod) {
  if (kube::condition_status(pod, resize_pending_condition) != "True") return pod;
  for (const auto& [list, statuses] : resizable_lists)
    copy_resources_by_name(json::find(pod, "spec", list), json::get_array(pod, "status", statuses));
  if (json::find(pod, "spec", "resources") && json::find(pod, "status", "resources"))
    copy_resources(*json::find(pod, "spec"), *json::find(pod, "status"));
  return pod;
}

std::optional<Reason> resize_refusal(const json::Value& desired, const json::Value& allocated,
                                     const kube::Amounts& used, const kube::Amounts& allocatable) {
  std::optional<Reason> deferred;
  for (const std::string_view name : {"cpu", "memory"}) {
    const auto number = [name](const kube::Quantity& amount) {
      return name == "cpu" ? amount.milli_value() : amount.value();
    };
    const kube::Quantity wanted = request_of(desired, name);
    const kube::Quantity before = request_of(allocated, name);
    if (wanted <= before) continue;
    if (!allocatable.contains(name)) return Reason{"Deferred", "The node is not registered yet"};
    const std::int64_t capacity = number(amount_or_zero(allocatable, name));
    const std::int64_t of_others = number(amount_or_zero(used, name) - before);
    if (number(wanted) > capacity) {
      return Reason{"Infeasible",
                    std::format("Node didn't have enough capacity: {}, requested: {}, capacity: {}",
                                name, number(wanted), capacity)};
    }
    if (!deferred && of_others > capacity - number(wanted)) {
      deferred = Reason{"Deferred", std::format("Node didn't have enough resource: {}, requested: "
                                                "{}, used: {}, capacity: {}",
                                                name, number(wanted), of_others, capacity)};
    }
  }
  return deferred;
}

AppliedResources resources_to_apply(const json::Value& pod, const json::Value& container) {
  const json::Value* own = json::find(container, "resources");
  return {.spec = own != nullptr ? *own : json::Value(), .cgroup = make_resources(pod, container)};
}

bool resize_needs_restart(const json::Value& pod, const json::Value& container, const Run& run) {
  if (!run.resources) return false;
  return std::ranges::any_of(json::items_of(container, "resizePolicy"), [&](const auto& policy) {
    if (json::get_string(policy, "restartPolicy") != "RestartContainer") return false;
    const std::string_view name = json::get_string(policy, "resourceName");
    const AppliedResources wanted = resources_to_apply(pod, container);
    return !json::equal_semantic(json::find(wanted.cgroup, name),
                                 json::find(run.resources->cgroup, name)) ||
           !json::equal_semantic(json::find(wanted.spec, "requests", name),
                                 json::find(run.resources->spec, "requests", name));
  });
}

bool is_resize_in_progress(const json::Value& pod, const PodView& view) {
  if (!view.placed) return false;
  if (!json::equal(view.resources, pod_resources(pod))) return true;
  return std::ranges::any_of(members_of(pod), [&](const Member& member) {
    const ContainerView& own = view.of(member.name);
    return own.runs() && own.latest->resources != resources_to_apply(pod, member.spec);
  });
}

}  // namespace tripod::kubelet
