#pragma once
// Pods and nodes as the scheduler sees them: parsed once, compared often. Pure values.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/labels.h"
#include "firmware/kube/match/selector.h"
#include "firmware/scheduler/resources.h"

namespace tripod::scheduler {

struct Taint {
  std::string key;
  std::string value;
  std::string effect;

  bool operator==(const Taint&) const = default;
};

struct Toleration {
  std::string key;
  std::string op;  // "Equal" (also when empty) or "Exists"
  std::string value;
  std::string effect;

  bool tolerates(const Taint& taint) const;
};

/// One matchExpressions or matchFields entry of a node selector.
struct NodeRequirement {
  std::string key;
  std::string op;  // In, NotIn, Exists, DoesNotExist, Gt, Lt
  std::vector<std::string> values;
  bool field = false;  // metadata.name rather than a label
};
using NodeTerm = std::vector<NodeRequirement>;

/// spec.affinity.nodeAffinity
struct NodeAffinity {
  std::optional<std::vector<NodeTerm>> required;    // any of them
  std::vector<std::pair<int, NodeTerm>> preferred;  // weight

  static NodeAffinity parse(const json::Value& affinity);
};

struct HostPort {
  std::string protocol;
  std::string ip;  // empty and 0.0.0.0 mean all
  std::int64_t port = 0;

  bool conflicts(const HostPort& other) const;
};

/// A volume that a pod names itself, and that two pods of a node can share only to read it.
struct Disk {
  std::string id;
  bool read_only = false;
};
bool conflict(const std::vector<Disk>& used, const std::vector<Disk>& wanted);

/// Pods around another one: selected by labels, within nodes that have the same value of a label.
struct PodTerm {
  kube::LabelSelector pods;
  std::set<std::string, std::less<>> namespaces;
  std::optional<kube::LabelSelector> namespaces_by_label;  // of these, too
  std::string topology_key;
  int weight = 0;  // of a preference
};

using StringMap = std::map<std::string, std::string, std::less<>>;

/// One of topologySpreadConstraints.
struct Spread {
  kube::LabelSelector pods;
  std::string topology_key;
  std::int64_t skew_max = 1;
  std::int64_t domains_min = 0;
  bool required = true;
  bool by_affinity = true;     // nodes that the pod does not select do not count
  bool by_taints = false;      // nor do those whose taints it does not tolerate
  bool of_controller = false;  // the pods of its controller are meant, not `pods`
  bool partial = false;        // nodes without the label get a score, too
};

Spread parse_spread(const json::Value& pod, const json::Value& constraint);

/// What a pod wants of its neighbours. Most want nothing.
struct Company {
  std::vector<PodTerm> near;
  std::vector<PodTerm> apart;
  std::vector<PodTerm> rather_near;
  std::vector<PodTerm> rather_apart;
  std::vector<Spread> spreads;

  static std::shared_ptr<const Company> parse(const json::Value& pod);
};

/// One of spec.resourceClaims.
struct PodClaim {
  std::string name;  // of the ResourceClaim; empty: it is not made yet
  bool is_generated = false;
};

struct PodInfo {
  std::string key;
  std::string uid;
  std::string controller_uid;
  std::string node_name;
  std::int64_t generation = 0;
  std::int64_t priority = 0;
  Resources requests;
  Resources scoring_requests;
  StringMap node_selector;
  NodeAffinity affinity;
  std::vector<Toleration> tolerations;
  std::vector<HostPort> host_ports;
  kube::Labels labels;
  std::shared_ptr<const Company> company;  // null: it wants nothing
  std::vector<std::string> claims;         // names of PersistentVolumeClaims
  std::vector<std::string> own_claims;     // those of them that are made for this pod
  std::vector<Disk> disks;
  std::vector<PodClaim> device_claims;
  /// Extended resources that a DeviceClass stands for, where a node has none of them itself. Not
  /// from parse(): see devices/extended.h.
  std::vector<std::string> device_resources;
  std::vector<std::string> images;  // one per container
  /// What its node has to declare; these are constants.
  std::vector<std::string_view> required_features;
  WallTime started{};
  bool deleting = false;
  bool preempts = true;

  static PodInfo parse(const json::Value& pod);
  std::string_view name_space() const { return kube::split_key(key).first; }
  bool tolerates(const Taint& taint) const;
  /// Forgets what no longer matters once the pod has a node.
  void settle();
};
using PodPtr = std::shared_ptr<const PodInfo>;

struct NodeInfo {
  std::string name;
  StringMap labels;
  std::vector<Taint> taints;
  bool unschedulable = false;
  Resources allocatable;
  std::int64_t pods_max = 0;
  std::vector<std::string> declared_features;
  // Of the pods placed here:
  Resources requested;
  Resources scoring_requested;
  std::int64_t pods = 0;
  std::vector<HostPort> host_ports;
  std::map<std::string, int> by_controller;  // less those that are being deleted
  std::vector<PodPtr> residents;
  std::map<std::string, std::int64_t, std::less<>> images;  // sizes in bytes

  /// What the Node object says; the pods placed stay as they are.
  void read(const json::Value& node);
  void place(PodPtr pod);
  void unplace(const PodPtr& pod);
  std::optional<std::string_view> label(std::string_view key) const;
  /// What the node has of an extended resource.
  std::int64_t allocatable_of(const std::string& resource) const;
};

/// One entry of nodeSelectorTerms.
NodeTerm parse_node_term(const json::Value& term);

/// Same for scheduling: labels, taints, cordon, allocatable and features. Heartbeats do not count.
bool equal_for_scheduling(const json::Value& before, const json::Value& now);

/// Removes what scheduling does not look at, before a pod or node is cached.
void prune_pod(json::Value& pod);
/// The bulk of what that drops.
const json::Value& unread_of_pods();
void prune_node(json::Value& node);

}  // namespace tripod::scheduler
