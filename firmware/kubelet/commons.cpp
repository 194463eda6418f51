#include "firmware/kubelet/commons.h"

#include <format>

#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/steps.h"

namespace tripod::kubelet {

void Commons::note(const json::Value& pod, std::string_view container, kube::EventType type,
                   std::string_view reason, std::string_view message) {
  const std::vector<Member> members = members_of(pod);
  const Member* member = find_member(members, container);
  const Member::Kind kind = member == nullptr ? Member::Kind::regular : member->kind;
  const std::string_view list = kind == Member::Kind::regular     ? "containers"
                                : kind == Member::Kind::ephemeral ? "ephemeralContainers"
                                                                  : "initContainers";
  events.record(kube::resources::pods, pod, type, reason, message, {},
                std::format("spec.{}{{{}}}", list, container));
}

void Commons::note_node(kube::EventType type, std::string_view reason, std::string_view message) {
  // Kubelets give the name as the uid, and `kubectl describe node` searches for that.
  json::Value node = json::Object();
  json::set(node, {"metadata"},
            json::Object{{"name", options.node_name}, {"uid", options.node_name}});
  events.record(kube::resources::nodes, node, type, reason, message);
}

std::string Commons::run_folder(std::string_view uid) const {
  return std::format("{}/pods/{}", options.run_folder, uid);
}

std::string Commons::disk_folder(std::string_view uid) const {
  return std::format("{}/pods/{}", options.folder, uid);
}

std::string Commons::container_folder(std::string_view id) const {
  return std::format("{}/containers/{}", options.run_folder, id);
}

std::string Commons::log_folder(const json::Value& pod) const {
  return std::format("{}/{}_{}_{}", options.log_folder, kube::namespace_of(pod), kube::name_of(pod),
                     kube::uid_of(pod));
}

std::string Commons::log_link_folder() const {
  return options.log_folder.substr(0, options.log_folder.rfind('/')) + "/containers";
}

std::string Commons::all_pods_group() const {
  return std::format("{}{}kubepods", options.cgroup_root,
                     options.cgroup_root.ends_with('/') ? "" : "/");
}

std::string Commons::group_of(const json::Value& pod) const {
  return all_pods_group() + group_below_all_pods(pod);
}

json::Value Commons::read_record(const std::string& file) const {
  constexpr std::size_t bytes_max = 8 * 1024 * 1024;  // holds the largest pod
  const auto piece = ground.read_piece(file, 0, bytes_max);
  if (!piece) return nullptr;
  return json::parse(piece->bytes, {.bytes_max = bytes_max}).value_or(json::Value());
}

Task<Result<>> Commons::write_record(std::string file, json::Value record) {
  const std::string text = json::serialize(record);
  co_return co_await on_lane([&] { return ground.write_file(file, text, 0600, {}); });
}

Result<> Commons::bound_pod(const json::Value& pod) const {
  return ground.bound_group(group_of(pod), pod_limits(pod, options, machine));
}

Result<> Commons::reserve_memory(const json::Value& pod, const MemoryBudget::Item& item,
                                 std::uint64_t bytes) {
  return memory_budget.reserve(pod, item, bytes, pod_limits(pod, options, machine).memory_bytes);
}

}  // namespace tripod::kubelet
