#include "firmware/node/role_label.h"

#include "firmware/kube/object.h"
#include "firmware/kube/volumes/replicated_volumes.h"

namespace tripod::node {
namespace {

constexpr std::string_view control_plane_label = "node-role.kubernetes.io/control-plane";
constexpr Duration label_retry_delay = std::chrono::seconds(2);

}  // namespace

RoleLabel::RoleLabel(std::string node_name, std::string storage_problem, http::Transport& api,
                     kube::Store& nodes, os::Clock& clock)
    : node_name_(std::move(node_name)),
      storage_problem_(std::move(storage_problem)),
      api_(api, clock, {.user_agent = "tripod/role-label"}) {
  nodes.add_handler([this](const kube::Change& change) {
    if (!change.now || kube::name_of(*change.now) != node_name_) return;
    const auto problem = kube::annotation(*change.now, kube::replicated::problem_annotation);
    if (json::find(*change.now, "metadata", "labels", control_plane_label) == nullptr ||
        (!storage_problem_.empty() && problem != storage_problem_))
      missing_.notify();
  });
}

Task<void> RoleLabel::run() {
  json::Value change = json::Object();
  kube::set_label(change, control_plane_label, "");
  if (!storage_problem_.empty())
    json::set(change, {"metadata", "annotations", kube::replicated::problem_annotation},
              json::Value(storage_problem_));
  while (co_await missing_.wait()) {
    const auto patched =
        co_await api_.patch(kube::resources::nodes, {}, node_name_, kube::PatchType::merge, change);
    if (!patched && !patched.error().is_not_found()) missing_.notify();
    if (!co_await async::sleep_for(api_.clock(), label_retry_delay)) break;
  }
}

}  // namespace tripod::node
