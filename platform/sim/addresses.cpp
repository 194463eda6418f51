#include "platform/sim/addresses.h"

namespace tripod::sim {
namespace {

class SimProbe final : public os::AddressProbe {
 public:
  SimProbe(const SimSegment& segment, std::string machine, std::string address)
      : segment_(segment), machine_(std::move(machine)), address_(std::move(address)) {}

  Result<bool> ask() override {
    const auto answers = [this](const std::string& other) {
      return other != machine_ && segment_.reaches(machine_, other);
    };
    return std::exchange(is_answered_, std::ranges::any_of(segment_.holders(address_), answers));
  }

 private:
  const SimSegment& segment_;
  std::string machine_;
  std::string address_;
  bool is_answered_ = false;
};

}  // namespace

std::vector<std::string> SimSegment::holders(const std::string& address) const {
  std::vector<std::string> machines;
  const auto held = held_.find(address);
  if (held == held_.end()) return machines;
  for (const auto& [machine, until] : held->second) {
    if (until > simulation_.now()) machines.push_back(machine);
  }
  return machines;
}

std::string SimSegment::neighbour(const std::string& address) const {
  const auto announced = announced_.find(address);
  return announced == announced_.end() ? "" : announced->second;
}

Result<> SimAddresses::hold(const std::string& address, std::chrono::seconds lifetime) {
  if (ended_) return {};
  for (const std::string& other : segment_.holders(address)) {
    if (other == machine_) continue;
    ++segment_.conflicts_;
    segment_.simulation_.trace(std::format("{} has {}, and so has {}", machine_, address, other));
  }
  const Duration late = segment_.simulation_.random().between(Duration{}, segment_.lateness_max);
  segment_.held_[address][machine_] = clock_.true_time(clock_.now() + lifetime) + late;
  return {};
}

void SimAddresses::release(const std::string& address) {
  if (!ended_) segment_.held_[address].erase(machine_);
}

void SimAddresses::announce(const std::string& address) {
  if (!ended_) segment_.announced_[address] = machine_;
}

Result<std::unique_ptr<os::AddressProbe>> SimAddresses::open_probe(const std::string& address) {
  return std::make_unique<SimProbe>(segment_, machine_, address);
}

void SimAddresses::end(bool with_power) {
  if (with_power) {
    for (auto& [address, machines] : segment_.held_) machines.erase(machine_);
  }
  ended_ = true;
}

}  // namespace tripod::sim
