#pragma once
// The twin of a machine's wires and routes: it keeps what it is told, for a test to look at.

#include <map>
#include <set>

#include "platform/os/pod_links.h"

namespace tripod::sim {

class SimPodLinks final : public os::PodLinks {
 public:
  explicit SimPodLinks(os::Clock& clock) : clock_(clock) {}

  std::vector<os::LocalNetwork> networks() override { return own_networks; }
  Result<> set_routing(const os::PodRouting& wanted) override {
    routing = wanted;
    return {};
  }
  Result<> add_wire(const os::PodWire& wire) override {
    wires[wire.namespace_file] = wire;
    return {};
  }
  Result<> remove_wire(const std::string& namespace_file) override {
    wires.erase(namespace_file);
    return {};
  }
  Result<std::vector<std::string>> ping(const std::vector<std::string>& addresses) override {
    std::vector<std::string> answered = std::exchange(answering_, addresses);
    std::erase_if(answering_,
                  [this](const std::string& address) { return silent.contains(address); });
    return answered;
  }
  std::unique_ptr<os::Operation> call_plugin(const os::PluginCall& call, Answered done) override {
    return clock_.call_at(
        clock_.now(), [done = std::move(done), answer = plugin(call)]() mutable { done(answer); });
  }

  std::vector<os::LocalNetwork> own_networks;
  os::PodRouting routing;
  std::map<std::string, os::PodWire> wires;  // by namespace
  std::set<std::string> silent;              // addresses that answer no ping
  std::function<os::PluginAnswer(const os::PluginCall&)> plugin;

 private:
  os::Clock& clock_;
  std::vector<std::string> answering_;
};

}  // namespace tripod::sim
