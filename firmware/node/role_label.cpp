#include "firmware/node/role_label.h"

#include "firmware/kube/object.h"

namespace tripod::node {
namespace {

constexpr std::string_view control_plane_label = "node-role.kubernetes.io/control-plane";
constexpr Duration label_retry_delay = std::chrono::seconds(2);

}  // namespace

RoleLabel::RoleLabel(std::string node_name, http::Transport& api, kube::Store& nodes,
                     os::Clock& clock)
    : node_name_(std::move(node_name)), api_(api, clock, {.user_agent = "tripod/role-label"}) {
  nodes.add_handler([this](const kube::Change& change) {
    if (change.now && kube::name_of(*change.now) == node_name_ &&
        json::find(*change.now, "metadata", "labels", control_plane_label) == nullptr)
      missing_.notify();
  });
}

Task<void> RoleLabel::run() {
  json::Value change = json::Object();
  kube::set_label(change, control_plane_label, "");
  while (co_await missing_.wait()) {
    const auto patched =
        co_await api_.patch(kube::resources::nodes, {}, node_name_, kube::PatchType::merge, change);
    if (!patched && !patched.error().is_not_found()) missing_.notify();
    if (!co_await async::sleep_for(api_.clock(), label_retry_delay)) break;
  }
}

}  // namespace tripod::node
