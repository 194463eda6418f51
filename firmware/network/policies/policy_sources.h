#pragma once
// What policies are judged by, as the API server has it: the policies, and the labels and addresses
// of all pods and namespaces. Pods and namespaces are watched only once there is a policy, so a
// cluster without any pays nothing. Loop thread only.

#include "firmware/kube/client/informer.h"
#include "firmware/network/policies/policy_rules.h"

namespace tripod::network {

inline constexpr kube::Resource network_policies{"networking.k8s.io", "v1", "networkpolicies",
                                                 "NetworkPolicy"};

class PolicySources {
 public:
  /// `changed`: input() would give something else now.
  PolicySources(kube::Client& api, os::Entropy& entropy, const Logger& log,
                std::function<void()> changed);

  /// Until its scope is cancelled.
  Task<void> run();
  /// Waits until all is known that the policies of this moment need.
  Task<Result<>> wait_for_sync();
  /// Asks the API server for the policies of a namespace: the watch may not have brought one yet
  /// that was made just before a pod.
  Task<Result<>> catch_up(std::string name_space);

  /// The API still shows the address for some pod, as after a power cut. Other nodes would allow a
  /// new pod with it what they allow that one.
  bool belongs_to_a_peer(const kube::Cidr& ip) const;

  /// `local`: the pods of this node, by uid. They count in place of what the API says of them.
  PolicyInput input(const std::map<std::string, PolicyPodPtr>& local) const;

 private:
  void on_pod(const kube::Change& change);
  void on_namespace(const kube::Change& change);

  kube::Client& api_;
  std::function<void()> changed_;
  kube::Informer policies_;
  kube::Informer namespaces_;
  kube::Informer pods_;
  async::Signal has_policy_;
  std::map<std::string, PolicyPodPtr> peers_;  // by uid
  std::map<std::string, kube::Labels> namespace_labels_;
};

}  // namespace tripod::network
