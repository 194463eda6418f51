#pragma once
// Finds the boards without the Kubernetes API: at --boards, or else at the kubeconfig's server and
// the addresses in board-*/tripod.ini beside it; then at those that the boards name; then by mDNS.

#include "firmware/admin/boards/identity.h"

namespace tripod::operations {

struct Member {
  std::string name;  // its id, until it has started
  std::string peer_url;
  std::string address;
  bool learner = false;
  bool connected = false;  // to the board that was asked
  bool started = false;
  BoardRole role = BoardRole::member;
};
/// Parses the value of [etcd] initial-cluster.
std::vector<Member> parse_members(std::string_view initial_cluster);
std::vector<Member> members_of(const std::vector<protocol::PeerReport>& peers);

struct Cluster {
  std::vector<Board> boards;    // by name; with the members and workers that do not answer
  std::vector<Member> members;  // none if etcd does not run on boards
  std::vector<protocol::BoardRecord> records;  // of the boards that are no ordinary members
  std::vector<Board> spares;                   // blank ones: unclaimed, or claimed for this cluster
  std::vector<Board> foreign;                  // of other clusters
  std::vector<Board> copies;  // of a restored copy of this cluster, or of its original
  std::string id;             // empty if the boards do not report one and the same
  Doubt doubt = Doubt::none;
  std::string virtual_ip;   // "192.168.1.10/24"
  std::string unreachable;  // a line for each address that gave no status

  /// By name or address. Fails unless it answers.
  Result<Board> find(std::string_view name) const;
  /// A replaced board may have come back under its name. The one at the member's address is first.
  Result<Board> find_member(const Member& member) const;
  /// All boards but those that were removed, the leader last. Fails unless each answers.
  Result<std::vector<Board>> all() const;
  /// A board whose API server is ready: by preference no witness, and the leader. Null without one.
  const Board* ready_board(std::string_view except = "") const;
  bool has_quorum() const;
  /// Whether the API servers are apart from etcd.
  bool is_external() const;
  /// Only such a board knows the virtual IP that is stored in an external etcd.
  bool has_ready_api_server() const;
  /// Whether etcd's members are no boards of this cluster.
  bool has_foreign_etcd() const { return members.empty() && is_external(); }
  /// Whether the leader changed while the boards were asked: a board knows of a leader, and each
  /// connected voter has reported, but none as the leader.
  bool missed_leader() const;
  /// Fails if the cluster has a quorum that it would lose without that board.
  Result<> check_spare_vote(std::string_view name, Overrides overrides) const;
  /// Fails if that board is the last one that serves the API.
  Result<> check_member_remains(std::string_view name, Overrides overrides) const;
  /// A worker that a restore has left behind: it has the old cluster's id, and reaches no cluster
  /// that has it. Null if there is none of that name.
  const Board* stranded_worker(std::string_view name) const;
  /// The Kubernetes API of ready_board().
  Result<Session> api(const Context& context, std::string_view except = "") const;
};

enum class Browse : std::uint8_t { never, if_missing, always };
/// What answers now. `known`: the addresses to begin with, in place of those of the folder.
Task<Cluster> survey(Context* context, Browse browse, std::vector<std::string> known = {});
/// The same, but a doubt is put to the user. Fails unless the user resolves it.
Task<Result<Cluster>> survey_without_doubt(Context* context, Browse browse);
/// What answers now, for a board that knows its own status without the network.
Task<Cluster> survey_from(Context* context, Board own, std::vector<std::string> known);
/// For an operation that changes something. Logs in if need be. Fails if no board answers.
Task<Result<Cluster>> find_cluster(Context* context, Browse browse = Browse::if_missing);
/// The same for one that only reads: a doubt is a warning.
Task<Result<Cluster>> observe_cluster(Context* context);
/// For an operation that changes something through the kubeconfig's server alone. Logs in, and
/// fails if that server is another cluster than the folder's.
Task<Result<Session>> open_server(Context* context);
/// The API servers that the cluster publishes, also those without the management API.
Task<Result<std::vector<os::Address>>> published_servers(Session session);

/// name -> address, by board-*/tripod.ini in the context's home.
std::map<std::string, std::string> recorded_boards(const Context& context);
/// What the board of that name is or was: as it says itself, as the cluster says, or as the
/// context's home says. A name that none of them knows is that of a voter.
BoardRole role_of(const Context& context, const Cluster& cluster, const std::string& name);

/// What survey() makes of these results of inspect(), by host. It has begun at `named`.
Cluster cluster_of(const Context& context, const std::map<std::string, Board>& seen,
                   const std::vector<std::string>& named);

}  // namespace tripod::operations
