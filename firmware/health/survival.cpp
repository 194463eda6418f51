#include "firmware/health/survival.h"

#include <format>
#include <map>

#include "firmware/health/inventory.h"
#include "firmware/health/volume_view.h"

namespace tripod::health {
namespace {

using Sentence = std::optional<std::string>;

/// What the cluster has to lose.
struct Redundancy {
  const protocol::MemberReport* leader = nullptr;
  std::string virtual_ip = {};
  std::size_t voters = 0;
  std::size_t working_voters = 0;
  std::vector<std::string> api_servers = {};
  /// By claim: the working boards that have its current data.
  std::map<std::string, std::vector<std::string>> copies = {};
};

/// A node that is no board works unless its Node is reported as not ready.
bool is_working(const ClusterFacts& facts, const std::string& name) {
  if (const BoardFacts* board = facts.find(name)) return board->is_ready() && !board->is_removed;
  return facts.nodes() != nullptr &&
         std::ranges::none_of(*facts.nodes(), [&](const protocol::NodeReport& node) {
           return node.name == name && !node.is_ready;
         });
}

/// A vote counts if both the observer and the leader reach its board.
void count_votes(const ClusterFacts& facts, Redundancy& found, std::string_view except = {}) {
  for (const BoardFacts& board : facts.boards) {
    if (board.role == protocol::BoardRole::apiserver && board.name != except && board.is_ready() &&
        !board.is_removed)
      found.api_servers.push_back(board.name);
  }
  for (const protocol::PeerReport& peer : found.leader->members) {
    if (peer.learner) continue;
    ++found.voters;
    if (facts.has_foreign_etcd() && peer.connected) ++found.working_voters;
    if (facts.has_foreign_etcd() || peer.name == except) continue;
    const BoardFacts* board = facts.find(peer.name);
    if (board == nullptr || !peer.connected || !is_working(facts, peer.name)) continue;
    ++found.working_voters;
    if (board->role == protocol::BoardRole::member) found.api_servers.push_back(peer.name);
  }
}

void count_copies(const ClusterFacts& facts, Redundancy& found) {
  for (const protocol::Volume& volume : protocol::parse_volumes(observed_volumes(facts))) {
    if (volume.has_data()) found.copies[volume.claim] = usable_copies(facts, volume);
  }
  if (facts.claims() == nullptr) return;
  // The time matters only for the entries' backups.
  const Inventory inventory = inventory_of(facts, *facts.claims(), WallTime());
  for (const InventoryEntry& entry : inventory.entries) {
    const protocol::Claim& claim = entry.claim;
    if (claim.node.empty() || claim.kind == protocol::Claim::Kind::replicated) continue;
    std::vector<std::string>& boards = found.copies[claim.claim];
    if (entry.presence != Presence::missing && is_working(facts, claim.node))
      boards.push_back(claim.node);
  }
}

std::vector<std::string> claims_with_copies(const Redundancy& found, std::size_t count) {
  std::vector<std::string> claims;
  for (const auto& [claim, boards] : found.copies) {
    if (boards.size() == count) claims.push_back(claim);
  }
  return claims;
}

std::string name_claims(const std::vector<std::string>& claims) {
  if (claims.size() == 1) return claims[0];
  if (claims.size() == 2) return claims[0] + " and " + claims[1];
  return std::format("{} and {} other claims", claims.at(0), claims.size() - 1);
}

Sentence find_outage(const Redundancy& found) {
  if (2 * found.working_voters <= found.voters)
    return "The cluster is down: too few of the boards that vote are working.";
  if (found.api_servers.empty()) return "The cluster is down: no working board serves the API.";
  if (found.leader->alarms > 0)
    return "The cluster takes no changes: its database is full or damaged.";
  if (const auto claims = claims_with_copies(found, 0); !claims.empty())
    return std::format("The cluster runs, but the data of {} are not available.",
                       name_claims(claims));
  return std::nullopt;
}

Sentence find_single_point_of_failure(const Redundancy& found) {
  if (found.voters == 1)
    return std::format(
        "The cluster would stop if {} failed: no other board votes.",
        std::ranges::find(found.leader->members, false, &protocol::PeerReport::learner)->name);
  if (found.voters == 2)
    return "The cluster would stop if either of its two voting boards failed: it needs a third.";
  if (2 * (found.working_voters - 1) <= found.voters)
    return std::format(
        "The cluster would not survive another failure: only {} of its {} voting boards work.",
        found.working_voters, found.voters);
  if (found.api_servers.size() == 1)
    return std::format("The cluster would stop if {} failed: no other board serves the API.",
                       found.api_servers[0]);
  if (found.virtual_ip.empty())
    return "The cluster has no virtual IP, so it could not be reached if the board with its "
           "address failed.";
  const auto claims = claims_with_copies(found, 1);
  if (claims.empty()) return std::nullopt;
  return std::format(
      "The cluster would survive the failure of a board, but the data of {} are only on {}.",
      name_claims(claims), claims.size() == 1 ? found.copies.at(claims[0])[0] : "one board each");
}

Sentence find_doubt(const ClusterFacts& facts, const Redundancy& found) {
  const std::string unknown = "It is not known whether the cluster would survive a failure: ";
  if (facts.claims() == nullptr || found.leader->volumes.is_string())
    return unknown + "its claims cannot be listed.";
  const auto holds_address = [](const BoardFacts& board) {
    return board.status.server && board.status.server->holds_virtual_ip;
  };
  if (std::ranges::none_of(facts.boards, holds_address))
    return unknown + "no board holds its virtual IP.";
  // A volume of another class may be on a server in a pod, or in a folder of any one board.
  std::vector<std::string> unplaced;
  for (const protocol::Claim& claim : facts.claims()->claims) {
    if (!found.copies.contains(claim.claim)) unplaced.push_back(claim.claim);
  }
  if (!unplaced.empty())
    return std::format(
        "The cluster would survive the failure of a board, but it is not known whether the data of "
        "{} would.",
        name_claims(unplaced));
  return std::nullopt;
}

}  // namespace

std::vector<std::string> usable_copies(const ClusterFacts& facts, const protocol::Volume& volume) {
  std::vector<std::string> boards;
  const bool is_redundant = volume.state == "Healthy" || volume.state == "Full";
  if (!is_redundant && volume.state != "Degraded") return boards;
  for (const protocol::Volume::Copy& copy : volume.copies) {
    if (copy.current && is_working(facts, copy.board) && (is_redundant || boards.empty()))
      boards.push_back(copy.board);
  }
  return boards;
}

bool has_control_plane_without(const ClusterFacts& facts, std::string_view board) {
  Redundancy found{.leader = facts.leader_view()};
  if (!facts.has_quorum || found.leader == nullptr) return false;
  count_votes(facts, found, board);
  // No board is a member of a foreign etcd, and the members that no board asks count as down.
  if (facts.has_foreign_etcd()) found.working_voters = found.voters;
  return !find_outage(found);
}

Survival assess_survival(const ClusterFacts& facts) {
  using enum Survival::Level;
  if (!facts.has_quorum && facts.has_foreign_etcd())
    return {error, "The cluster is down: its boards reach no etcd server that has a leader."};
  if (!facts.has_quorum) return {error, "The cluster is down: its boards have no leader."};
  Redundancy found{.leader = facts.leader_view()};
  if (found.leader == nullptr)
    return {warning, "The cluster may not survive another failure: its leader does not answer."};
  if (facts.has_foreign_etcd() && found.leader->endpoints.size() < found.leader->members.size())
    return {warning,
            "It is not known whether the cluster would survive a failure: apiserver.etcd-servers "
            "lists only some of etcd's members."};
  if (const BoardFacts* server = facts.leading_server())
    found.virtual_ip = server->status.store()->virtual_ip;
  count_votes(facts, found);
  count_copies(facts, found);
  if (const Sentence outage = find_outage(found)) return {error, *outage};
  if (const Sentence weakness = find_single_point_of_failure(found)) return {warning, *weakness};
  if (const Sentence doubt = find_doubt(facts, found)) return {warning, *doubt};
  return {good,
          "The cluster and its claims would survive the failure of any one board. Each application "
          "has its own verdict."};
}

}  // namespace tripod::health
