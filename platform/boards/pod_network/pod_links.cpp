#include "platform/boards/pod_network/pod_links.h"

#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "platform/base/text.h"
#include "platform/boards/containers/namespaces.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/linux/local_program.h"

namespace tripod::boards {
namespace {

constexpr std::uint8_t route_protocol = 84;  // unassigned in rt_protos
constexpr std::uint32_t tunnel_network_id = 84;
constexpr const char* pods_interface = "eth0";
constexpr std::size_t plugin_output_bytes_max = 1024 * 1024;

/// "10.0.0.1/24", or an address alone as a range of one.
Result<IpPrefix> prefix_of(const std::string& text) {
  if (const auto ip = parse_ip(text)) return IpPrefix{*ip, ip->v6 ? 128 : 32};
  if (const auto prefix = parse_prefix(text)) return *prefix;
  return fail(ErrorCode::invalid, text + ": expected an address or a range");
}

/// Without its network.
Result<IpPrefix> alone(const std::string& text) {
  return prefix_of(text.substr(0, text.find('/')));
}

std::string wire_name(const std::string& namespace_file) {
  return std::format("{}{:010x}", os::wire_prefix, fnv1a(namespace_file) >> 24U);
}

/// Every machine can tell another's from its address, so none has to publish it.
Bytes tunnel_hardware_address(const Ip& machine) {
  const std::uint64_t hash = fnv1a(machine.bytes());
  Bytes address(1, '\x02');  // locally administered
  for (unsigned octet = 0; octet < 5; ++octet) address += static_cast<char>(hash >> (8 * octet));
  return address;
}

Result<> remove_link(RouteSocket& kernel, const std::string& name) {
  if (!link_index(name)) return {};
  auto removed = kernel.ask(remove_link_message(kernel.next(), name), "removing interface " + name);
  if (!removed && link_index(name)) return removed;  // else it went with its namespace meanwhile
  return {};
}

Result<> add_route(RouteSocket& kernel, const Route& route) {
  return kernel.ask(add_route_message(kernel.next(), route),
                    "adding a route to " + route.destination.to_string());
}

/// Writes only what differs: switching forwarding resets other settings.
Result<> switch_on(const std::string& setting) {
  const std::string file = "/proc/sys/net/" + setting;
  if (trim(read_text(file).value_or("")) == "1") return {};
  return write_text(file, "1");
}

Result<> let_forward(bool v6) {
  if (!v6) return switch_on("ipv4/ip_forward");
  const std::string folder = "/proc/sys/net/ipv6/conf";
  if (trim(read_text(folder + "/all/forwarding").value_or("")) == "1") return {};
  // A machine that forwards stops hearing routers, and would lose its own default route.
  for (const std::string& name : TRY(os::empty_if_missing(names_in(folder)))) {
    const std::string file = std::format("{}/{}/accept_ra", folder, name);
    if (name != "default" && trim(read_text(file).value_or("")) == "1") TRY(write_text(file, "2"));
  }
  return switch_on("ipv6/conf/all/forwarding");
}

/// Raises the kernel's limits to those of kube-proxy.
void tune_connection_tracking() {
  constexpr std::pair<std::string_view, unsigned> minimums[] = {
      // The default follows the memory: 8,192 on a small board, and then new connections of the
      // board itself are dropped. Only the first network namespace may set it.
      {"max", 131'072},
      // By default, an answer that comes a minute after the client has closed its side is lost.
      {"tcp_timeout_close_wait", 3600}};
  for (const auto& [name, minimum] : minimums) {
    const std::string file = std::format("/proc/sys/net/netfilter/nf_conntrack_{}", name);
    const auto now = to_number<unsigned>(trim(read_text(file).value_or("")));
    if (now && *now != 0 && *now < minimum) std::ignore = write_text(file, std::to_string(minimum));
  }
}

/// These and no others: a Node that registers anew may get another range.
Result<> set_addresses(RouteSocket& kernel, int link, const std::vector<IpPrefix>& wanted) {
  for (const OwnAddress& own : TRY(own_addresses())) {
    if (own.link.index == link && !own.address.ip.is_link_local() &&
        !std::ranges::contains(wanted, own.address))
      TRY(kernel.remove_address(link, own.address));
  }
  for (const IpPrefix& address : wanted) TRY(kernel.add_address(link, address));
  return {};
}

unsigned mtu_of(const std::string& interface) {
  const Descriptor socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request{};
  interface.copy(request.ifr_name, IFNAMSIZ - 1);
  return ::ioctl(socket.get(), SIOCGIFMTU, &request) == 0 ? static_cast<unsigned>(request.ifr_mtu)
                                                          : 0;
}

/// Its hardware address tells which address it was made with.
bool is_there(const Tunnel& tunnel) {
  const auto fits = [&tunnel](const OwnAddress& own) {
    const auto& hardware = own.link.hardware_address;
    return own.link.name == tunnel.name &&
           Bytes(hardware.begin(), hardware.end()) == tunnel.hardware_address;
  };
  return mtu_of(tunnel.name) == tunnel.mtu &&
         std::ranges::any_of(own_addresses().value_or(std::vector<OwnAddress>()), fits);
}

Result<> add_pod_route(RouteSocket& kernel, const os::PodRoute& wanted, int tunnel) {
  const Ip machine = TRY(prefix_of(wanted.machine)).ip;
  Route route{
      .destination = TRY(prefix_of(wanted.range)), .gateway = machine, .protocol = route_protocol};
  if (!wanted.tunneled) return add_route(kernel, route);
  route.gateway = TRY(prefix_of(wanted.gateway)).ip;
  route.link = tunnel;
  route.gateway_on_link = true;
  const Bytes hardware = tunnel_hardware_address(machine);
  const std::string doing = "telling the tunnel of " + wanted.machine;
  TRY(kernel.ask(add_tunnel_end_message(kernel.next(), tunnel, machine, hardware), doing));
  TRY(kernel.ask(add_neighbour_message(kernel.next(), tunnel, *route.gateway, hardware), doing));
  return add_route(kernel, route);
}

/// The pod's end: its addresses alone, and the gateways as the way to everything.
Result<> set_up_inside(const os::PodWire& wire) {
  const Inside inside = TRY(Inside::enter("net", wire.namespace_file));
  const auto kernel = TRY(RouteSocket::open());
  const int link = TRY(link_index(pods_interface));
  // Nobody else is on the wire: no need to wait a second for a duplicate to answer.
  std::ignore =
      write_text(std::format("/proc/sys/net/ipv6/conf/{}/accept_dad", pods_interface), "0");
  TRY(kernel->set_up(link));
  for (std::size_t i = 0; i < wire.addresses.size(); ++i) {
    const IpPrefix address = TRY(alone(wire.addresses[i]));
    const IpPrefix gateway = TRY(alone(wire.gateways.at(i)));
    TRY(kernel->add_address(link, address));
    TRY(add_route(*kernel, {.destination = gateway, .link = link, .protocol = route_protocol}));
    TRY(kernel->set_default_route(link, gateway.ip));
  }
  return {};
}

class Plugin final : public os::Operation, public os::ProgramObserver {
 public:
  Plugin(linux_os::Loop& loop, const os::PluginCall& call, os::PodLinks::Answered done)
      : loop_(loop), done_(std::move(done)) {
    auto started = linux_os::LocalProgram::start(
        loop, {.arguments = {call.program}, .input = true, .environment = call.environment}, *this);
    if (!started) {
      finish(std::unexpected(started.error()));
      return;
    }
    program_ = std::move(*started);
    program_->write(call.input);
    program_->end_input();
  }

  void on_output(bool errors, BytesView data) override {
    Bytes& into = errors ? errors_ : output_;
    into += data.substr(0, plugin_output_bytes_max - into.size());
  }
  void on_ended(int code) override {
    finish(os::PluginAnswer{code, code != 0 && output_.empty() ? errors_ : output_});
  }
  void on_taken() override {}

 private:
  void finish(Result<os::PluginAnswer> answer) {
    later_ =
        loop_.call_at(loop_.now(), [done = std::move(done_), answer = std::move(answer)]() mutable {
          done(std::move(answer));
        });
  }

  linux_os::Loop& loop_;
  os::PodLinks::Answered done_;
  Bytes output_;
  Bytes errors_;
  std::unique_ptr<os::Operation> later_;
  std::unique_ptr<os::Program> program_;
};

}  // namespace

std::vector<os::LocalNetwork> PodLinks::networks() {
  std::vector<os::LocalNetwork> all;
  for (const auto& [address, link] : own_addresses().value_or(std::vector<OwnAddress>())) {
    if (link.name == bridge_ || link.name == tunnel_ || link.name.starts_with(os::wire_prefix))
      continue;
    all.push_back({address.to_string(), link.name, mtu_of(link.name)});
  }
  return all;
}

Result<int> PodLinks::set_gateways(RouteSocket& kernel, const os::PodRouting& routing) {
  if (routing.gateways.empty() && routing.virtual_ranges.empty()) {
    TRY(remove_link(kernel, bridge_));
    return 0;
  }
  if (!link_index(bridge_))
    TRY(kernel.ask(add_bridge_message(kernel.next(), bridge_), "making bridge " + bridge_));
  const int bridge = TRY(link_index(bridge_));
  std::vector<IpPrefix> gateways;
  for (const std::string& text : routing.gateways) gateways.push_back(TRY(prefix_of(text)));
  TRY(set_addresses(kernel, bridge, gateways));
  for (const IpPrefix& gateway : gateways) TRY(let_forward(gateway.ip.v6));
  return bridge;
}

Result<int> PodLinks::set_tunnel(RouteSocket& kernel, const os::PodRouting& routing) {
  if (std::ranges::none_of(routing.routes, &os::PodRoute::tunneled)) {
    TRY(remove_link(kernel, tunnel_));
    return 0;
  }
  const Ip local = TRY(prefix_of(routing.tunnel_address)).ip;
  const Tunnel wanted{.name = tunnel_,
                      .network_id = tunnel_network_id,
                      .port = os::tunnel_port,
                      .local = local,
                      .hardware_address = tunnel_hardware_address(local),
                      .mtu = routing.tunnel_mtu};
  // One that an earlier process has made stays, and the connections through it.
  if (!is_there(wanted)) {
    TRY(remove_link(kernel, tunnel_));
    TRY(kernel.ask(add_tunnel_message(kernel.next(), wanted), "making tunnel " + tunnel_));
  }
  const int tunnel = TRY(link_index(tunnel_));
  // What the machine itself sends there has this source, so that answers take the tunnel, too.
  std::vector<IpPrefix> gateways;
  for (const std::string& text : routing.gateways) gateways.push_back(TRY(alone(text)));
  TRY(set_addresses(kernel, tunnel, gateways));
  return tunnel;
}

Result<> PodLinks::set_routing(const os::PodRouting& routing) {
  const auto kernel = TRY(RouteSocket::open());
  tune_connection_tracking();
  const int bridge = TRY(set_gateways(*kernel, routing));
  const Result<int> tunnel = set_tunnel(*kernel, routing);
  Result<> first = tunnel.transform([](int) {});
  const auto note = [&first](Result<> outcome) {
    if (first) first = std::move(outcome);
  };
  std::set<IpPrefix> wanted;
  for (const std::string& text : routing.virtual_ranges) {
    const IpPrefix range = TRY(prefix_of(text));
    wanted.insert(range);
    note(add_route(*kernel, {.destination = range, .link = bridge, .protocol = route_protocol}));
  }
  for (const os::PodRoute& route : routing.routes) {
    if (const auto range = prefix_of(route.range)) wanted.insert(*range);
    note(add_pod_route(*kernel, route, tunnel.value_or(0)));
  }
  for (const Route& route : TRY(kernel->routes())) {
    if (route.protocol != route_protocol || wanted.contains(route.destination)) continue;
    note(kernel->ask(remove_route_message(kernel->next(), route),
                     "removing the route to " + route.destination.to_string()));
  }
  return first;
}

Result<> PodLinks::add_wire(const os::PodWire& wire) {
  const auto kernel = TRY(RouteSocket::open());
  const std::string name = wire_name(wire.namespace_file);
  const Descriptor there = TRY(open_file(wire.namespace_file, O_RDONLY));
  TRY(remove_link(*kernel, name));  // of an attempt that failed
  TRY(kernel->ask(add_wire_message(kernel->next(), name, pods_interface, there.get(), wire.mtu),
                  "making interface " + name));
  const int link = TRY(link_index(name));
  std::ignore = write_text(std::format("/proc/sys/net/ipv6/conf/{}/accept_dad", name), "0");
  std::ignore = write_text(std::format("/proc/sys/net/ipv6/conf/{}/accept_ra", name), "0");
  // For ports of pods at 127.0.0.1. The packet filter keeps pods from sending there themselves.
  TRY(switch_on(std::format("ipv4/conf/{}/route_localnet", name)));
  TRY(set_up_inside(wire));
  for (std::size_t i = 0; i < wire.addresses.size(); ++i) {
    const IpPrefix address = TRY(alone(wire.addresses[i]));
    const IpPrefix gateway = TRY(alone(wire.gateways.at(i)));
    TRY(kernel->add_address(link, gateway));
    // Not of our protocol: it goes with the wire, and set_routing() leaves it alone.
    TRY(add_route(*kernel, {.destination = address, .link = link, .protocol = RTPROT_STATIC}));
  }
  return {};
}

Result<> PodLinks::remove_wire(const std::string& namespace_file) {
  const auto kernel = TRY(RouteSocket::open());
  return remove_link(*kernel, wire_name(namespace_file));
}

Result<std::vector<std::string>> PodLinks::ping(const std::vector<std::string>& addresses) {
  const std::vector<Ip> heard = echo_.answers();
  std::vector<std::string> answered;
  for (const std::string& text : addresses) {
    const Ip ip = TRY(prefix_of(text)).ip;
    if (std::ranges::contains(heard, ip)) answered.push_back(text);
    TRY(echo_.ask(ip));
  }
  return answered;
}

std::unique_ptr<os::Operation> PodLinks::call_plugin(const os::PluginCall& call, Answered done) {
  return std::make_unique<Plugin>(loop_, call, std::move(done));
}

}  // namespace tripod::boards
