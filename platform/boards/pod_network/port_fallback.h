#pragma once
// Serves a TCP port while nobody else does, without binding it. A NAT rule leads its connections
// to another port. Host ports and Services are translated before that rule, and a program can bind
// the port at any time: the next update() withdraws the rule.

#include "platform/boards/net/ip.h"
#include "platform/boards/pod_network/nftables.h"

namespace tripod::boards {

class PortFallback {
 public:
  PortFallback(std::string table, std::uint16_t port) : table_(std::move(table)), port_(port) {}

  /// To be called every few seconds. It does nothing on a machine that has not loaded conntrack,
  /// which would cost memory. A failure is returned once, and tried again with other arguments.
  /// Only clients in the networks of `sources` are served, since a router may forward the port.
  Result<> update(std::vector<Ip> addresses, std::vector<IpPrefix> sources,
                  std::uint16_t target_port);

 private:
  std::string table_;
  std::uint16_t port_;
  std::vector<Ip> addresses_;
  std::vector<IpPrefix> sources_;
  std::uint16_t target_port_ = 0;
  std::optional<Nftables> filter_;
};

}  // namespace tripod::boards
