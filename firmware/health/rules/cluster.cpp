// The quorum, the database, the virtual IP, the Nodes and the delivery of alerts.

#include <set>

#include "firmware/health/rules/rules.h"
#include "firmware/protocol/requests/settings.h"
#include "platform/base/human_size.h"

namespace tripod::health {
namespace {

void check_members(const ClusterFacts& facts, Problems& found) {
  if (!facts.has_quorum) {
    found.push_back({CheckId::no_quorum,
                     {},
                     "no quorum, so the Kubernetes API is down",
                     {remedy::advice("start the missing boards"),
                      remedy::recover().after("if they are lost for good")}});
    if (facts.voters.size() == 1)
      found.back().remedies = {remedy::advice("fix the problem of the only member")};
    if (facts.has_foreign_etcd())
      found.back().remedies = {
          remedy::advice("start the servers of the external etcd"),
          remedy::advice("if most of them are lost, follow etcd's own disaster recovery")};
  }
  if (facts.voters.size() == 2) {
    found.push_back({CheckId::two_members,
                     {},
                     "with two members, the loss of either costs the quorum",
                     {remedy::add_board().after("start a blank board, then")}});
  }
  if (!facts.voters.empty() && !facts.is_external() &&
      !std::ranges::contains(facts.voters, protocol::BoardRole::member)) {
    found.push_back({CheckId::only_witness_left,
                     {},
                     "only a witness is left, which serves no API",
                     {remedy::add_member().after("start a blank board, then")}});
  }
  std::set<std::string> versions;
  for (const BoardFacts& board : facts.boards) {
    if (board.is_card()) versions.insert(board.status.version);
  }
  if (versions.size() > 1)
    found.push_back(
        {CheckId::builds_differ, {}, "the cards run different builds", {remedy::update()}});
}

Remedy raise_quota(std::int64_t above_bytes) {
  return remedy::set_setting("etcd.quota-backend-bytes", std::to_string(2 * above_bytes),
                             "double the database's limit")
      .after("or");
}

/// check_machine() reports a full disk.
void check_database(const protocol::MemberReport& leader, Problems& found) {
  const protocol::AlarmReport alarms =
      leader.alarm_details.value_or(protocol::AlarmReport{.corrupt = leader.alarms > 0});
  for (const std::string& name : alarms.corrupt_members) {
    found.push_back({CheckId::data_damaged,
                     {name},
                     "etcd has raised an alarm, because its data differ from the others'",
                     {remedy::replace_board(name)}});
  }
  if (alarms.corrupt && alarms.corrupt_members.empty())
    found.push_back(
        {CheckId::data_damaged,
         {},
         "etcd has raised an alarm, because the boards' copies of its data differ",
         {remedy::external("etcdctl alarm list",
                           "find the damaged board in the boards' logs, and replace it")}});
  const std::int64_t excess = alarms.size_bytes - alarms.resume_bytes;
  if (alarms.over_quota && (alarms.quota_bytes < 0 || excess < 0)) {
    found.push_back({CheckId::database_full,
                     {},
                     "etcd has room again, but its alarm NOSPACE still refuses writes",
                     {remedy::advice("wait half a minute; the boards disarm it")}});
  } else if (alarms.over_quota) {
    found.push_back(
        {CheckId::database_full,
         {},
         std::format("etcd has raised the alarm NOSPACE at {} of {}, so writes are refused",
                     human_size(alarms.size_bytes), human_size(alarms.quota_bytes)),
         {remedy::advice(
              std::format("delete at least {} of objects and wait a minute", human_size(excess))),
          raise_quota(std::max(alarms.quota_bytes, alarms.size_bytes))}});
  } else if (leader.quota_bytes > 0 && leader.size_bytes > leader.quota_bytes / 10 * 9) {
    found.push_back(
        {CheckId::database_nearly_full,
         {},
         std::format("etcd uses {} of its quota of {}", human_size(leader.size_bytes),
                     human_size(leader.quota_bytes)),
         {remedy::advice("delete objects that you do not need"), raise_quota(leader.quota_bytes)}});
  }
}

void check_virtual_ip(const ClusterFacts& facts, const BoardFacts& leader, Problems& found) {
  const auto may_hold = [](const BoardFacts& board) {
    if (board.status.server) return board.status.server->holds_virtual_ip;
    return protocol::has_api_server(board.role) && !is_server_down(&board);
  };
  const std::string& address = leader.status.store()->virtual_ip;
  if (address.empty() || !leader.is_ready() || std::ranges::any_of(facts.boards, may_hold)) return;
  found.push_back(
      {CheckId::address_without_holder,
       {},
       "no board holds the virtual IP " + address,
       {remedy::advice("after a failover, wait a moment"),
        remedy::show_log(leader.name).after("else another machine may use that address")}});
}

void check_node(const ClusterFacts& facts, const protocol::NodeReport& node, Problems& found) {
  const BoardFacts* board = facts.find(node.name);
  if (is_server_down(board)) return;
  if (!node.is_ready) {
    found.push_back({CheckId::node_not_ready,
                     {node.name},
                     "the node is not ready",
                     {remedy::external("kubectl describe node " + node.name,
                                       "check that it runs and reaches the other boards")}});
    if (board != nullptr) {
      found.back().remedies.push_back(remedy::show_log(node.name));
      found.back().remedies.push_back(remedy::reboot(node.name).after("if this lasts"));
    }
  }
  if (!node.is_cordoned) return;
  found.push_back(
      {CheckId::node_cordoned,
       {node.name},
       "the node is cordoned, so no application starts on it, not even when another board fails",
       {remedy::uncordon(node.name)}});
  if (node.was_drained && board != nullptr)
    found.back().remedies.push_back(
        remedy::reboot(node.name).after("or, if a reboot was interrupted"));
}

void check_delivery(const ClusterFacts& facts, Problems& found) {
  std::optional<Problem> alert;
  std::optional<Problem> heartbeat;
  for (const BoardFacts& board : facts.boards) {
    const auto& alerts = board.status.alerts;
    if (!alerts || board.is_removed) continue;
    if (!alerts->failure.empty())
      alert = with_cause({CheckId::alerts_undelivered,
                          {},
                          board.name + " could not deliver an alert",
                          {remedy::test_alerts().after(
                              "check the address and the kind of the service for alerts, then")}},
                         alerts->failure);
    if (!alerts->heartbeat_failure.empty())
      heartbeat = with_cause({CheckId::heartbeat_undelivered,
                              {},
                              board.name + " could not send the heartbeat",
                              {remedy::test_alerts().after("check the heartbeat's address, then")}},
                             alerts->heartbeat_failure);
  }
  if (alert) found.push_back(std::move(*alert));
  if (heartbeat) found.push_back(std::move(*heartbeat));
}

}  // namespace

void check_cluster(const ClusterFacts& facts, Problems& found) {
  check_members(facts, found);
  if (const auto leader = std::ranges::find_if(facts.boards, &BoardFacts::leads);
      leader != facts.boards.end()) {
    check_database(*leader->status.etcd, found);
  }
  if (const BoardFacts* server = facts.leading_server()) check_virtual_ip(facts, *server, found);
  if (const auto* nodes = facts.nodes()) {
    for (const protocol::NodeReport& node : *nodes) check_node(facts, node, found);
  }
  check_delivery(facts, found);
  if (facts.has_quorum && facts.kubeconfig && !facts.kubeconfig->server_error.empty()) {
    found.push_back(
        {CheckId::kubeconfig_server_down,
         {"kubeconfig"},
         "its server does not answer: " + facts.kubeconfig->server_error,
         {remedy::advice(
             "after a failover, wait a moment; else compare its address with the virtual IP")}});
    const auto has_virtual_ip = [](const BoardFacts& board) {
      return board.status.store() != nullptr && !board.status.store()->virtual_ip.empty();
    };
    if (std::ranges::none_of(facts.boards, has_virtual_ip))
      found.back().remedies = {
          remedy::advice("start the board that has this address"),
          remedy::with_placeholder(protocol::SetAddress{.addresses = {"IP"}}, "set a virtual IP")
              .after("if no board has it any more")};
  }
}

}  // namespace tripod::health
