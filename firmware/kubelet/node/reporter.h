#pragma once
// Registers a node, renews its lease and keeps its status as it is, as kubelets do: a lease every
// ten seconds, a status when something has changed or five minutes have passed. A Node object that
// somebody deleted is made again.
//
// Loop thread only. What is given outlives it.

#include <functional>
#include <string>

#include "firmware/kube/client/client.h"
#include "platform/async/sync.h"
#include "platform/base/log.h"

namespace tripod::kubelet {

class NodeReporter {
 public:
  /// What the Node object should say now; `before` is what the API server has, null: nothing yet.
  using Describe = std::function<json::Value(const json::Value* before)>;

  NodeReporter(kube::Client& api, os::Entropy& entropy, Logger log, std::string name,
               Describe describe);

  /// Is told the object as the API server has it, whenever it was read.
  void observe(std::function<void(const json::Value& node)> seen) { seen_ = std::move(seen); }
  /// Says at once how the node is.
  void hurry() { hurried_.notify(); }
  /// Until its scope is cancelled.
  Task<void> run();

 private:
  Task<void> register_node();
  Task<void> report_status();
  Task<void> renew_lease();
  Duration jitter(Duration period);

  kube::Client& api_;
  os::Clock& clock_;
  os::Entropy& entropy_;
  Logger log_;
  std::string name_;
  Describe describe_;
  std::function<void(const json::Value&)> seen_;
  std::string uid_;
  async::Signal hurried_;
};

}  // namespace tripod::kubelet
