#pragma once
// os::Addresses of simulated machines on one link. Who answers at an address is known at any time,
// and so is whether there were ever two. What a process holds runs out by its machine's clock, also
// while the process stands still, or is gone.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "platform/os/addresses.h"
#include "platform/sim/board.h"

namespace tripod::sim {

class SimSegment {
 public:
  explicit SimSegment(Simulation& simulation) : simulation_(simulation) {}

  /// The machines that answer there now.
  std::vector<std::string> holders(const std::string& address) const;
  /// Which machine the others send to: the one that announced the address last.
  std::string neighbour(const std::string& address) const;
  /// How often a machine took an address at which another one answered.
  int conflicts() const { return conflicts_; }

  /// Kernels are late by up to so much when they take an address away.
  Duration lateness_max{};
  /// Whether a probe of the first machine, and the answer of the second, get through now.
  std::function<bool(const std::string&, const std::string&)> reaches = [](auto&, auto&) {
    return true;
  };

 private:
  friend class SimAddresses;

  Simulation& simulation_;
  std::map<std::string, std::map<std::string, MonotonicTime>> held_;  // address -> machine -> until
  std::map<std::string, std::string> announced_;
  int conflicts_ = 0;
};

class SimAddresses final : public os::Addresses {
 public:
  SimAddresses(SimSegment& segment, const DriftingClock& clock, std::string machine)
      : segment_(segment), clock_(clock), machine_(std::move(machine)) {}

  Result<> hold(const std::string& address, std::chrono::seconds lifetime) override;
  void release(const std::string& address) override;
  void announce(const std::string& address) override;
  Result<std::string> complete(const std::string& address) override { return address; }
  Result<std::unique_ptr<os::AddressProbe>> open_probe(const std::string& address) override;
  /// The process ends: what it holds runs out. With the power everything is gone at once.
  void end(bool with_power);

 private:
  SimSegment& segment_;
  const DriftingClock& clock_;
  std::string machine_;
  bool ended_ = false;
};

}  // namespace tripod::sim
