#pragma once
// Calls to the management API of one board.
//
// A board proves its owner by an API server's certificate of the cluster's authority. Its dates and
// addresses do not count: expired and moved boards are the ones to rescue. A restored copy has the
// same authority; identity.h tells the two apart.
//
// A worker shows the certificate of a node. It is trusted less: its name, address and role are
// taken from that certificate, and what it says about the cluster is dropped.

#include "firmware/admin/api/connection.h"
#include "firmware/admin/context.h"
#include "firmware/management/profile.h"
#include "firmware/management/protocol.h"
#include "firmware/protocol/status_report.h"

namespace tripod::operations {

using management::Profile;
using node::BoardRole;
using protocol::ChangePhase;

struct Board {
  enum class Owner : std::uint8_t { unknown, nobody, this_cluster, other_cluster };

  std::string host;     // where it was reached
  std::string name;     // empty without settings
  std::string address;  // as its settings say
  Owner owner = Owner::unknown;
  std::string fingerprint;
  protocol::Status status;  // its state is `unknown` if it gave none
  std::string error;        // why not
  std::int64_t clock_offset_s = 0;
  bool is_removed = false;  // it still runs, but the cluster no longer has it as a member
  BoardRole role = BoardRole::member;
  bool has_node_certificate = false;
  bool refuses_caller = false;          // it is of this cluster, and has denied its status
  protocol::FolderReport folders = {};  // once add_claim_folders() has asked

  bool answers() const { return status.state != protocol::ServerState::unknown; }
  bool is_ready() const { return status.state == protocol::ServerState::ready; }
  bool is_worker() const { return role == BoardRole::worker; }
  bool is_card() const { return !status.model.empty(); }
  /// All defaults while its etcd member does not run.
  protocol::MemberReport member() const { return status.etcd.value_or(protocol::MemberReport()); }
  bool leads() const { return status.etcd && status.etcd->leads; }
  bool has_leader() const { return status.etcd && status.etcd->has_leader; }
  /// The same, or its API server reaches a member of an external etcd that has one.
  bool reaches_leader() const { return status.store() != nullptr && status.store()->has_leader; }
  /// With the length of its network; empty if the board does not have it now.
  std::string prefix_of(std::string_view ip) const;
  const std::string& label() const { return name.empty() ? host : name; }
};

/// Whether a server with the certificate of `peer` may get what is meant for `expected`.
bool is_expected_peer(const Board& expected, const Board& peer);
/// If `board` has no owner yet, the handshake notes it there. Otherwise the peer must have that
/// owner. `board` outlives the connection.
std::unique_ptr<Connection> connect_to_board(Context* context, Board* board,
                                             std::uint16_t port = management::port);
/// The status of the board that answers at that address.
Task<Board> inspect(Context* context, std::string host);
/// `request`: "GET /v1/logs?source=server". Errors begin with the board's name.
Task<Result<json::Value>> call(Context* context, Board board, std::string request,
                               json::Value body = nullptr,
                               Duration timeout = std::chrono::minutes(5));
Task<Result<Profile>> fetch_profile(Context* context, Board board);
Task<Result<>> upload_snapshot(Context* context, Board board, Bytes gzipped);
/// The Kubernetes API of that board itself.
Result<Session> api_of(const Context& context, const Board& board);

/// Polls until `done` holds, for at most the context's timeout.
Task<Result<Board>> wait_until(Context* context, Board board, std::string what,
                               std::function<bool(const Board&)> done);
Task<Result<Board>> wait_ready(Context* context, Board board);

/// For calls that a board answers from memory.
inline constexpr Duration status_timeout = std::chrono::seconds(15);

}  // namespace tripod::operations
