#pragma once
// `tripod apps` and its page, and what the commands that stop boards say about applications.

#include "firmware/admin/boards/inventory.h"
#include "firmware/apps/report.h"
#include "firmware/apps/snapshot.h"
#include "firmware/protocol/requests/apps.h"

namespace tripod::operations {

Command show_apps(Context* context, protocol::ShowApps request);
Command accept_risk(Context* context, protocol::AcceptRisk request);
/// GET /api/apps
Task<Result<json::Value>> load_apps(Context* context, Cluster cluster);

/// Off the loop, so that a console goes on answering.
Task<std::vector<apps::App>> assess_apps(Context* context, const apps::Snapshot* snapshot);
/// `wanted`: NAME, NAMESPACE/NAME or NAMESPACE/KIND/NAME.
Result<apps::App> choose_app(std::vector<apps::App> all, const std::string& wanted);

struct PauseNotice {
  Plan plan;           // the pauses of applications, or a note; the caller may add to it
  json::Value pauses;  // the same, as release 0.4.0 lists them; null if they are not known
  /// The applications that lose files, without those whose owner has accepted that.
  std::vector<std::string> losers = {};

  /// dry_run_output() with the key "pauses".
  Output as_dry_run() const;
};
/// For those boards going down in turn. If the API does not answer within seconds, it says so.
Task<PauseNotice> foresee_pauses(Context* context, const Cluster* cluster,
                                 std::vector<std::string> boards, Drain mode);

/// For an operation that needs no answer. If an application loses files, a person is asked, and a
/// script gets a warning.
Task<Result<>> announce_pauses(Context* context, PauseNotice notice);

/// Followed by drain/BOARD or restart/BOARD. Without BOARD, all boards are meant.
inline constexpr std::string_view pauses_path = "/api/pauses/";
Task<Result<json::Value>> load_pauses(Context* context, Cluster cluster, std::string path);

}  // namespace tripod::operations
