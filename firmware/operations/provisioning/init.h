#pragma once
// `tripod init`: everything that a new cluster of boards needs on its cards, in one folder. For
// each board a configuration and the certificates it may hold; for the person an admin's kubeconfig
// and the authorities, which stay off the boards. The text of a configuration is pure, for tests.

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/protocol/requests/setup.h"
#include "platform/base/result.h"
#include "platform/os/board.h"

namespace tripod::operations {

inline constexpr std::size_t members_max = 7;  // etcd's advice: more only cost
inline constexpr std::size_t boards_max = 64;  // with the workers

/// A board of a plan, "board-1" at 192.168.1.11/24.
struct PlannedBoard {
  std::string name;
  std::string ip;
  unsigned prefix_length = 0;
};

/// The lines by which a board joins a cluster that runs.
struct JoinLines {
  std::string url;  // "https://192.168.1.11:6443"
  std::string token;
  std::string ca_hash;  // "sha256:..."

  /// As they stand in section [node].
  std::string text() const;
};

struct ClusterPlan {
  std::vector<PlannedBoard> boards;
  /// "192.168.1.10/24", the address of whichever board balances; several with commas. Empty: the
  /// first board alone balances, at its own.
  std::string virtual_ip;
  std::string gateway;  // these three as in section [board], empty for none
  std::string nameservers;
  std::string ntp_servers;
  std::string service_cidr;
  std::string load_balancer_pool;  // as in section [services]
  std::string token;
  std::size_t signers = 0;            // the first so many hold the authorities' keys
  bool encrypts = false;              // etcd keeps Secrets encrypted
  bool runs_pods = false;             // boards have the role kubelet
  bool has_witness = false;           // the last board is one
  std::optional<JoinLines> join;      // instead of being there from the beginning
  std::string more_board_lines = {};  // of section [board]
  std::size_t etcd_boards = 0;        // the last so many run etcd, and the others none
  std::string etcd_servers = {};      // an etcd that runs on no board
  std::map<std::string, std::string> etcd_files = {};  // for that one: PEM by its path below pki/

  protocol::BoardRole role_of(std::size_t index) const;
};

/// "192.168.1.11/24" and 3 -> that one and the two after it; or a list of as many as there are
/// boards
/// ("192.168.1.11/24, 10.0.0.7/16, ..."; 0 boards: as many as the list has).
Result<std::vector<PlannedBoard>> plan_boards(std::string_view addresses, std::size_t count,
                                              std::size_t count_max = members_max);

/// The same in ClusterPlan's form: without a length an address has the one of that board's network.
std::string plan_virtual_ip(std::string_view addresses, const PlannedBoard& board);

/// The tripod.ini of board `index`, as it goes onto its card.
std::string board_ini(const ClusterPlan& plan, std::size_t index);
/// Whether boards accept what board_ini() makes of it: what it was made of may be wrong.
Result<> check_plan(const ClusterPlan& plan);

/// What init_cluster() would write for this request. Its settings are not checked yet.
Result<ClusterPlan> plan_cluster(os::World world, const protocol::InitCluster& request);

/// Writes --dir; keeps certificates that are there, so that it can be run again with more boards.
/// The result says what was made and what to do with it.
Result<std::string> init_cluster(os::World world, const protocol::InitCluster& request);
/// The same for a plan of plan_cluster() that the caller has extended.
Result<std::string> write_cluster(os::World world, const protocol::InitCluster& request,
                                  const ClusterPlan& plan);

}  // namespace tripod::operations
