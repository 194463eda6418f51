#pragma once
// Calls to the management API of one board.
//
// A board of this cluster proves to be one by an API server's certificate of the cluster's
// authority. Its dates and addresses do not count: expired and moved boards are the ones to rescue.

#include "firmware/cli/manage/client/context.h"
#include "firmware/management/profile.h"
#include "platform/http/message.h"

namespace tripod::cli::manage {

using management::Profile;

struct Board {
  enum class Owner : std::uint8_t { unknown, nobody, this_cluster, other_cluster };

  std::string host;     // where it was reached
  std::string name;     // empty without settings
  std::string address;  // as its settings say
  Owner owner = Owner::unknown;
  std::string fingerprint;
  json::Value status;  // null if it gave none
  std::string error;   // why not
  std::int64_t clock_offset_s = 0;

  bool answers() const { return status.is_object(); }
  bool is_ready() const { return json::get_string(status, "state") == "ready"; }
  bool leads() const { return json::get_bool(status, "etcd", "leads"); }
  bool is_card() const { return !json::get_string(status, "model").empty(); }
  /// With the length of its network; empty if the board does not have it now.
  std::string prefix_of(std::string_view ip) const;
  const std::string& label() const { return name.empty() ? host : name; }
};

/// Of whoever answers there.
Task<Board> inspect(Context* context, std::string host);

/// `request`: "GET /v1/logs?source=server". Errors begin with the board's name.
Task<Result<json::Value>> call(Context* context, Board board, std::string request,
                               json::Value body = nullptr);
Task<Result<Profile>> fetch_profile(Context* context, Board board);
Task<Result<json::Value>> upload_snapshot(Context* context, Board board, Bytes gzipped);

/// Polls until `done` holds, for at most the context's timeout.
Task<Result<Board>> wait_until(Context* context, Board board, std::string what,
                               std::function<bool(const Board&)> done);
Task<Result<Board>> wait_ready(Context* context, Board board);

struct Change {
  Board board;
  Profile base;  // what the board had when `next` was made
  Profile next;
  std::string data = "keep";  // or wipe, restore
  bool on_trial = false;
};
/// One that changes nothing yet.
Task<Result<Change>> draft_change(Context* context, Board board);
/// Has the board validate it. False: the board has that profile already.
Task<Result<bool>> check_change(Context* context, Change change);
/// Starts all at once, and returns the boards once each has kept its change.
Task<Result<std::vector<Board>>> apply_changes(Context* context, std::vector<Change> changes);

}  // namespace tripod::cli::manage
