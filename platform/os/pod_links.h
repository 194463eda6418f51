#pragma once
// The interfaces and routes by which pods reach their machine and other machines.
//
// Each pod has a wire of its own (a veth pair), and the machine routes between the wires. So every
// packet between two pods passes the packet filter, and no pod can answer in another's name.
// Addresses are text: "10.244.1.5", and "10.244.1.0/24" for a range.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::os {

/// An address of this machine.
struct LocalNetwork {
  std::string address;  // with the length of its network: "192.168.1.11/24"
  std::string interface;
  unsigned mtu = 0;
};

/// What the names of all wires begin with, on the machine's side.
inline constexpr std::string_view wire_prefix = "vethp";

struct PodWire {
  std::string namespace_file;          // of the pod's network
  std::vector<std::string> addresses;  // of the pod, one of each family
  std::vector<std::string> gateways;   // of the machine, in the same order
  unsigned mtu = 0;
};

/// The way to the pods of another machine.
struct PodRoute {
  std::string range;
  std::string gateway;  // that machine's own address in the range
  std::string machine;  // its address outside of the range
  bool tunneled = false;
  bool operator==(const PodRoute&) const = default;
};

/// All that this machine is to have, but for the wires.
struct PodRouting {
  /// Its own addresses in its ranges for pods, with their lengths: "10.244.1.1/24".
  std::vector<std::string> gateways = {};
  /// Ranges that only the packet filter knows. They need a route all the same.
  std::vector<std::string> virtual_ranges = {};
  std::vector<PodRoute> routes = {};
  std::string tunnel_address = {};  // where tunnels end here
  unsigned tunnel_mtu = 0;
  bool operator==(const PodRouting&) const = default;
};

/// UDP port of the tunnels: VXLAN, RFC 7348.
inline constexpr std::uint16_t tunnel_port = 4789;

/// A program that is asked one question.
struct PluginCall {
  std::string program;
  std::vector<std::string> environment;  // "NAME=value"
  Bytes input;
};
struct PluginAnswer {
  int code = 0;
  Bytes output;
};

class PodLinks {
 public:
  using Answered = std::move_only_function<void(Result<PluginAnswer>)>;

  virtual ~PodLinks() = default;

  // These block; they are for one lane.

  /// Without the addresses that are made here.
  virtual std::vector<LocalNetwork> networks() = 0;
  /// Makes what is missing, removes routes that are not wanted any more, and lets the machine
  /// forward. Goes on after a failure, and tells the first one.
  virtual Result<> set_routing(const PodRouting& routing) = 0;
  /// The pod calls its end "eth0".
  virtual Result<> add_wire(const PodWire& wire) = 0;
  /// No error when there is none.
  virtual Result<> remove_wire(const std::string& namespace_file) = 0;

  // Loop thread only.

  /// Sends an ICMP echo request to each address, and returns those that have answered one since
  /// the last call. Does not wait.
  virtual Result<std::vector<std::string>> ping(const std::vector<std::string>& addresses) = 0;
  /// Destroying the operation kills the program. `done` is not called from within this call.
  [[nodiscard]] virtual std::unique_ptr<Operation> call_plugin(const PluginCall& call,
                                                               Answered done) = 0;
};

}  // namespace tripod::os
