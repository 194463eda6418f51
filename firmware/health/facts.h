#pragma once
// All that diagnose() knows of a cluster. A command, the console or a board has gathered it. Pure.

#include "firmware/protocol/status_report.h"

namespace tripod::health {

/// Why a board has given no status.
enum class Absence : std::uint8_t {
  silent,
  blank,            // a board without settings answers at its address
  refuses,          // it runs, but does not accept the observer's certificate
  only_etcd,        // its etcd member is connected
  stranded_worker,  // a restore has left it behind
  original_worker,  // it works for the original, and this cluster is a restored copy
};

struct BoardFacts {
  std::string name = {};
  std::string address = {};  // as its settings say
  protocol::BoardRole role = {};
  protocol::Status status = {};  // its state is `unknown` if it gave none
  Absence absence = {};
  std::string error = {};
  std::string detour = {};  // where it answers, if it cannot be reached at its address
  std::int64_t clock_offset_s = 0;
  bool is_removed = false;
  protocol::FolderReport folders = {};

  bool answers() const { return status.state != protocol::ServerState::unknown; }
  bool is_down() const {
    return !answers() && absence != Absence::refuses && absence != Absence::only_etcd;
  }
  bool is_ready() const { return status.state == protocol::ServerState::ready; }
  bool is_worker() const { return role == protocol::BoardRole::worker; }
  bool is_card() const { return !status.model.empty(); }
  bool leads() const { return status.etcd && status.etcd->leads; }
};

/// The credentials of a user who looks at the cluster.
struct KubeconfigFacts {
  std::optional<protocol::CertificateStatus> certificate = {};
  std::string server_error = {};
};

struct ClusterFacts {
  std::vector<BoardFacts> boards = {};  // by name
  std::vector<protocol::BoardRole> voters = {};
  bool has_quorum = false;
  /// False for a server without a supervisor. It makes no backups, and sees other boards only
  /// through etcd.
  bool is_managed = true;
  /// Without it, a board looks, and clocks are compared with the median of all boards.
  std::optional<KubeconfigFacts> kubeconfig = {};

  /// Whether the API servers are apart from etcd.
  bool is_external() const {
    return std::ranges::any_of(boards, protocol::is_of_external_topology, &BoardFacts::role);
  }
  /// Whether etcd's members are no boards of this cluster.
  bool has_foreign_etcd() const { return voters.empty() && is_external(); }
  /// The view of etcd's leader. Of a foreign etcd, that of the API server that reaches the most
  /// members. Null without a leader.
  const protocol::MemberReport* leader_view() const;
  /// A board that serves the API and knows the virtual IP; the leader if it can. It may be null.
  const BoardFacts* leading_server() const;
  /// Null if there is none of that name.
  const BoardFacts* find(std::string_view name) const {
    const auto found = std::ranges::find(boards, name, &BoardFacts::name);
    return found == boards.end() ? nullptr : &*found;
  }
  /// A node that is no board counts as up.
  bool is_down(std::string_view name) const {
    const BoardFacts* board = find(name);
    return board != nullptr && board->is_down();
  }
  /// The Nodes that are not ready or are cordoned. Null if no board has listed them.
  const std::vector<protocol::NodeReport>* nodes() const {
    for (const BoardFacts& board : boards) {
      if (board.status.server && board.status.server->nodes) return &*board.status.server->nodes;
    }
    return nullptr;
  }
  /// Null if no board has listed them.
  const protocol::ClaimListing* claims() const;
  /// Null if no board has reported them.
  const protocol::AppReport* apps() const;
  /// A record with a date in the future counts only if there is no other.
  protocol::BackupRecord last_backup(WallTime now) const;
  /// The same, unless a backup file was made by hand since the last scheduled backup.
  protocol::BackupRecord last_scheduled_backup(WallTime now) const;
  /// Whether a command or an update is at work, so that boards may be down on purpose.
  bool is_in_maintenance() const {
    return std::ranges::any_of(boards, [](const BoardFacts& board) {
      return board.status.is_locked || board.status.is_update_on_trial;
    });
  }
};

}  // namespace tripod::health
