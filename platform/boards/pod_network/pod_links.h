#pragma once
// os::PodLinks on Linux, over rtnetlink. What it makes outlives this process:
//
//   pods-TAG    a bridge without ports, which holds the gateway addresses while there are no pods
//   vxlan-TAG   the tunnel, while some route needs it
//   vethp...    the wire of one pod
//
// Its routes have the protocol number 84: `ip route show proto 84`.

#include "platform/boards/net/route/route_socket.h"
#include "platform/boards/pod_network/echo.h"
#include "platform/os/pod_links.h"

namespace tripod::boards {

class PodLinks final : public os::PodLinks {
 public:
  /// `tag`: at most nine characters that tell this node from others on the machine.
  PodLinks(linux_os::Loop& loop, const std::string& tag)
      : loop_(loop), bridge_("pods-" + tag), tunnel_("vxlan-" + tag) {}

  std::vector<os::LocalNetwork> networks() override;
  Result<> set_routing(const os::PodRouting& routing) override;
  Result<> add_wire(const os::PodWire& wire) override;
  Result<> remove_wire(const std::string& namespace_file) override;
  Result<std::vector<std::string>> ping(const std::vector<std::string>& addresses) override;
  std::unique_ptr<os::Operation> call_plugin(const os::PluginCall& call, Answered done) override;

 private:
  /// These return the interface's index; 0 when none is needed.
  Result<int> set_gateways(RouteSocket& kernel, const os::PodRouting& routing);
  Result<int> set_tunnel(RouteSocket& kernel, const os::PodRouting& routing);

  linux_os::Loop& loop_;
  std::string bridge_;
  std::string tunnel_;
  Echo echo_;
};

}  // namespace tripod::boards
