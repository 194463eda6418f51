#pragma once
// The node's tables in the packet filter: keeps what they hold, and brings them up to date by one
// transaction that has only the difference. Calls block; they are for one lane.

#include "firmware/network/node_rules.h"
#include "firmware/network/policies/policy_rules.h"
#include "firmware/network/services/service_rules.h"

namespace tripod::network {

class Tables {
 public:
  /// What is not given stays as it is.
  struct Update {
    std::set<filter::Family> families = {};  // in use from now on, besides the earlier ones
    std::map<std::string, std::vector<Frontend>> frontends = {};  // by owner
    std::optional<NodeRulesInput> node = {};
    std::optional<PolicyInput> policies = {};
    /// Looks whether the tables are still there.
    bool check = false;
    /// Connections that nobody has answered choose their endpoint again.
    bool retry_unanswered = false;
    /// Of pods that are new. The connections of those who had them before are not theirs.
    std::set<Bytes> new_addresses = {};
  };

  explicit Tables(os::PacketFilter& kernel) : kernel_(kernel) {}

  /// After a failure the old rules are in effect, and the next call makes the tables anew.
  Result<> apply(const Update& update);
  /// After apply(): lets flows follow what has changed. `own`: the addresses of this machine.
  Result<> move_flows(const Update& update, std::span<const Bytes> own);
  /// The policies that the last apply() has found too large.
  std::vector<kube::ObjectPtr> take_large_policies() { return std::exchange(large_policies_, {}); }

 private:
  struct Table {
    explicit Table(filter::Family its) : family(its), services(its) {}
    filter::Family family;
    bool used = false;
    bool in_place = false;
    ServiceRules services;
    Ruleset node;
    Ruleset policies;
    MovedFlows moved;
  };

  os::PacketFilter& kernel_;
  std::vector<kube::ObjectPtr> large_policies_;
  Table tables_[2] = {Table(filter::Family::ipv4), Table(filter::Family::ipv6)};
};

}  // namespace tripod::network
