#pragma once
// Finds the boards without the Kubernetes API: at --boards, or else at the kubeconfig's server and
// the addresses in board-*/tripod.ini beside it; then at those that the boards name; then by mDNS.

#include "firmware/cli/manage/client/board.h"

namespace tripod::cli::manage {

struct Member {
  std::string name;  // its id, until it has started
  std::string peer_url;
  std::string address;
  bool learner = false;
  bool connected = false;  // to the board that was asked
  bool started = false;
};
/// Of a text as [etcd] initial-cluster.
std::vector<Member> parse_members(std::string_view initial_cluster);

struct Cluster {
  std::vector<Board> boards;  // by name; with the members that do not answer
  std::vector<Member> members;
  std::vector<Board> spares;   // blank ones: unclaimed, or claimed for this cluster
  std::vector<Board> foreign;  // of other clusters
  std::string virtual_ip;      // "192.168.1.10/24"
  std::string unreachable;     // a line for each address that gave no status

  /// By name or address. Fails unless it answers.
  Result<Board> find(std::string_view name) const;
  /// All boards, the leader last. Fails unless each answers.
  Result<std::vector<Board>> all() const;
  /// The leader if it is ready, else any that is. Null without one.
  const Board* ready_board(std::string_view except = "") const;
  bool has_quorum() const;
  /// Fails if the cluster has a quorum that it would lose without that board.
  Result<> check_spare_vote(const Context& context, std::string_view name) const;
  /// The Kubernetes API of ready_board().
  Result<Session> api(const Context& context, std::string_view except = "") const;
};

/// The Kubernetes API of that board itself.
Result<Session> api_of(const Context& context, const Board& board);

enum class Browse : std::uint8_t { never, if_missing, always };
Task<Cluster> survey(Context* context, Browse browse, std::vector<std::string> known = {});
/// Logs in if need be. Fails if no board answers.
Task<Result<Cluster>> find_cluster(Context* context, Browse browse = Browse::if_missing);

/// name -> address, by board-*/tripod.ini in the context's home.
std::map<std::string, std::string> recorded_boards(const Context& context);

}  // namespace tripod::cli::manage
