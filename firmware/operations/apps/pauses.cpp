// Which applications pause while boards are restarted or switched off.

#include "firmware/apps/assess.h"
#include "firmware/apps/model/workloads.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/controllers/nodes/failover.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/apps/snapshot_reader.h"
#include "platform/async/sync.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds pause_listing_timeout{10};

std::string_view describe_length(apps::Pause::Length length) {
  using enum apps::Pause::Length;
  switch (length) {
    case possible: return "may pause";
    case until_moved: return "pauses while it moves to another board";
    case until_back: return "pauses, and may have to wait until the board is back";
    case stranded:
      return "moves away from its device or host path, and does not come back by itself";
    case blocks_drain: return "has a disruption budget that does not let it move now";
  }
  std::unreachable();
}

/// The longest pauses come first.
Plan plan_pauses(std::vector<apps::Pause> pauses) {
  if (pauses.empty()) return {.notes = {"No application pauses."}};
  std::ranges::stable_sort(pauses, std::greater(), &apps::Pause::length);
  Plan plan;
  for (const apps::Pause& pause : pauses) {
    const std::string name = printable(kube::make_key(pause.name_space, pause.name));
    plan.pauses.push_back({.kind = PauseKind::application,
                           .subject = name,
                           .is_lasting = pause.length == apps::Pause::Length::stranded,
                           .text = std::format("{} {}", name, describe_length(pause.length))});
  }
  return plan;
}

bool moves_away(const std::vector<apps::Pause>& pauses, const apps::App& app) {
  return std::ranges::any_of(pauses, [&](const apps::Pause& pause) {
    return std::tie(pause.name_space, pause.kind, pause.name) ==
               std::tie(app.name_space, app.kind, app.name) &&
           pause.length != apps::Pause::Length::until_back;
  });
}

/// Without a drain, a pod is still replaced if it fails over while its board is off.
PauseNotice make_notice(const apps::Snapshot& snapshot, const std::vector<std::string>& boards,
                        bool drains) {
  const auto pauses =
      apps::predict_pauses(snapshot, boards, drains ? apps::Outage::drain : apps::Outage::restart);
  PauseNotice notice{plan_pauses(pauses), json::write_fields(pauses)};
  std::vector<kube::ObjectPtr> objects;
  std::vector<EndingPod> all;
  for (const apps::Workload& workload : apps::read_workloads(snapshot)) {
    const apps::App& app = workload.summary;
    std::vector<EndingPod> ending;
    for (const apps::PodSummary& pod : app.pods) {
      if (!std::ranges::contains(boards, pod.board)) continue;
      kube::ObjectPtr object = snapshot.find(resources::pods, app.name_space, pod.name);
      if (!object) continue;
      ending.push_back(
          {&*object, controllers::is_drained(*object) && (drains || moves_away(pauses, app))});
      objects.push_back(std::move(object));
    }
    if (app.accepted_risk != apps::Verdict::loses_data &&
        !plan_pod_file_losses(snapshot.pod_files, ending).losses.empty())
      notice.losers.push_back(printable(kube::make_key(app.name_space, app.name)));
    all.insert(all.end(), ending.begin(), ending.end());
  }
  notice.plan.add(plan_pod_file_losses(snapshot.pod_files, all));
  return notice;
}

std::vector<Remedy> remedies_for(const std::vector<std::string>& losers) {
  std::vector<Remedy> remedies;
  remedies.reserve(losers.size());
  for (const std::string& app : losers)
    remedies.push_back(
        remedy::ready_to_run(protocol::AcceptRisk{app, "loses-data"}, "accept the risk of " + app)
            .after("if you do not need those files"));
  return remedies;
}

}  // namespace

Output PauseNotice::as_dry_run() const {
  Output output = dry_run_output(plan);
  output.text += "Nothing was changed.\n";
  json::set(output.json, {"pauses"}, pauses);
  output.remedies = remedies_for(losers);
  return output;
}

Task<PauseNotice> foresee_pauses(Context* context, const Cluster* cluster,
                                 std::vector<std::string> boards, Drain mode) {
  const auto snapshot = co_await async::with_timeout(context->world.clock, pause_listing_timeout,
                                                     read_app_snapshot(context, cluster));
  if (!snapshot) {
    const std::string note = std::format("It is not known which applications pause: {}.",
                                         printable(snapshot.error().message));
    co_return PauseNotice{{.notes = {note}}, nullptr};
  }
  // drain() leaves out a board that is not ready, and one without which there is no API.
  const bool drains =
      mode == Drain::evict && std::ranges::all_of(boards, [&](const std::string& name) {
        return cluster->find(name).value_or(Board()).is_ready() &&
               cluster->ready_board(name) != nullptr;
      });
  co_return co_await async::run_on(context->world.storage_lane,
                                   [&] { return make_notice(*snapshot, boards, drains); });
}

Task<Result<>> announce_pauses(Context* context, PauseNotice notice) {
  if (!notice.losers.empty() && context->console.is_interactive())
    co_return explain({.remedies = remedies_for(notice.losers)},
                      co_await context->confirm(std::move(notice.plan)));
  context->announce(notice.plan);
  if (!notice.losers.empty())
    context->warn("this erases files of " + join(notice.losers, ", "),
                  {.remedies = remedies_for(notice.losers)});
  co_return Result<>{};
}

Task<Result<json::Value>> load_pauses(Context* context, Cluster cluster, std::string path) {
  const std::string rest = CO_TRY(http::percent_decode(path.substr(pauses_path.size()), false));
  const bool drains = rest.starts_with("drain/");
  if (!drains && !rest.starts_with("restart/")) co_return fail(ErrorCode::not_found, "not found");
  const std::string name = rest.substr(rest.find('/') + 1);
  std::vector<std::string> boards;
  if (!name.empty()) boards.push_back(CO_TRY(cluster.find(name)).name);
  for (const Board& board : cluster.boards) {
    if (name.empty() && board.answers()) boards.push_back(board.name);
  }
  const PauseNotice notice = co_await foresee_pauses(context, &cluster, std::move(boards),
                                                     drains ? Drain::evict : Drain::skip);
  co_return json::Object{{"message", notice.plan.text()},
                         {"pauses", notice.pauses},
                         {"losses", json::write_fields(notice.plan.losses)}};
}

}  // namespace tripod::operations
