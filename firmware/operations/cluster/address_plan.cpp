#include "firmware/operations/cluster/address_plan.h"

#include <algorithm>

#include "firmware/controllers/addresses/address_pool.h"
#include "platform/boards/net/network_plan.h"

namespace tripod::operations {

Plan plan_move(const std::vector<Board>& boards, const std::vector<protocol::BoardRecord>& moved,
               const std::string& server) {
  CHECK(boards.size() == moved.size());
  Plan plan{.action = "All boards restart at once, with their data. The API moves to " + server};
  for (std::size_t i = 0; i < boards.size(); ++i) {
    const Board& board = boards[i];
    plan.action += std::format("\n  {}: {} -> {}", board.name, board.address, moved[i].address);
    plan.pauses.push_back({board.is_card() ? PauseKind::board : PauseKind::server, board.name,
                           false, (board.is_card() ? "" : "the server of ") + board.name});
  }
  plan.pauses.push_back({PauseKind::api, "", false, "the Kubernetes API"});
  plan.pauses.push_back({PauseKind::application, "", false, "the applications"});
  // A card in the old network cannot see who has an address of the new one.
  plan.notes.emplace_back(
      "The boards do not go back by themselves, so make sure that these addresses belong to the "
      "new network, and that the router gives them to no other device.");
  return plan;
}

Result<> check_new_virtual_ip(const Cluster& cluster, const std::string& host) {
  const auto ip = boards::parse_ip(host);
  if (!ip) return refuse({.field = "IP"}, "expected an IP address, for example 192.168.1.10");
  bool is_on_link = std::ranges::none_of(cluster.boards, &Board::answers);
  for (const Board& board : cluster.boards) {
    if (board.address == host)
      return refuse({.field = "IP"}, "that is the address of {}; choose an unused one", board.name);
    const auto pool = controllers::AddressPool::parse(board.status.load_balancer_pool);
    if (const auto wanted = kube::parse_ip(host); pool && wanted && pool->contains(*wanted))
      return refuse({.field = "IP"}, "that is one of the addresses for applications");
    for (const std::string& each : board.status.network.addresses) {
      const auto network = boards::parse_prefix(each);
      is_on_link = is_on_link || (network && boards::holds(*network, *ip));
    }
  }
  if (!is_on_link) return refuse({.field = "IP"}, "choose an address in the boards' network");
  return {};
}

Plan plan_virtual_ip_change(const Cluster& cluster, const std::vector<std::string>& current,
                            const std::vector<std::string>& wanted) {
  Plan plan{.action = "Without a virtual IP, clients and workers depend on a single board."};
  if (!wanted.empty())
    plan.action = wanted[0] + " becomes the cluster's address. No other device may get it.";
  for (const std::string& address : current) {
    if (std::ranges::contains(wanted, address)) continue;
    plan.pauses.push_back(
        {PauseKind::api, address, true,
         std::format("the Kubernetes API at {}, for the kubeconfigs that name it", address)});
  }
  for (const Board& board : cluster.boards) {
    if (board.is_worker() && !board.is_removed)
      plan.pauses.push_back({PauseKind::server, board.name, false, "the server of " + board.name});
  }
  return plan;
}

}  // namespace tripod::operations
