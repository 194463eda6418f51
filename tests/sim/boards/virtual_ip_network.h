#pragma once
// A host's network with the virtual IP. A connection to that address goes to the board that
// announced it last, while that board's kernel still has it.

#include "platform/sim/addresses.h"

namespace tripod::node::sim {

inline constexpr std::string_view virtual_ip = "10.0.0.10";
inline constexpr std::string_view virtual_prefix = "10.0.0.10/24";

/// The segment's machines are named by their own addresses.
class VirtualIpNetwork final : public os::Network {
 public:
  VirtualIpNetwork(os::Network& inner, const tripod::sim::SimSegment& segment, std::string own_ip)
      : inner_(inner), segment_(segment), own_ip_(std::move(own_ip)) {}

  Result<std::unique_ptr<os::Listener>> listen(const os::Address& address, Accept accept) override;
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override;
  std::unique_ptr<os::Operation> resolve(const std::string& host, Resolved done) override;

 private:
  os::Network& inner_;
  const tripod::sim::SimSegment& segment_;
  std::string own_ip_;
};

}  // namespace tripod::node::sim
