// Which applications pause while boards are restarted or switched off.

#include "firmware/apps/assess.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/apps/snapshot_reader.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds pause_listing_timeout{10};
constexpr std::size_t pause_names_max = 30;  // in one sentence

std::string describe_pauses(const std::vector<apps::Pause>& pauses) {
  using enum apps::Pause::Length;
  std::vector<std::string> lines;
  for (const auto& [length, what] :
       {std::pair(blocks_drain, "have a disruption budget that does not let them move now"),
        std::pair(stranded,
                  "move away from their device or host path, and do not come back by themselves"),
        std::pair(until_back, "pause, and may have to wait until the board is back"),
        std::pair(until_moved, "pause while they move to another board"),
        std::pair(possible, "may pause")}) {
    std::vector<std::string> names;
    for (const apps::Pause& pause : pauses) {
      if (pause.length == length) names.push_back(kube::make_key(pause.name_space, pause.name));
    }
    if (const std::size_t count = names.size(); count > pause_names_max) {
      names.resize(pause_names_max);
      names.push_back(std::format("and {} more", count - pause_names_max));
    }
    if (!names.empty())
      lines.push_back(std::format("These applications {}: {}.", what, join(names, ", ")));
  }
  return lines.empty() ? "No application pauses." : printable(join(lines, "\n"));
}

}  // namespace

Output PauseNotice::as_dry_run() const {
  return {text + "\nNothing was changed.\n",
          json::Object{{"message", text}, {"pauses", pauses}, {"dryRun", true}}};
}

Task<PauseNotice> foresee_pauses(Context* context, const Cluster* cluster,
                                 std::vector<std::string> boards, Drain mode) {
  const auto snapshot = co_await async::with_timeout(context->world.clock, pause_listing_timeout,
                                                     read_app_snapshot(context, cluster));
  if (!snapshot) {
    co_return PauseNotice{"It is not known which applications pause" +
                              context->words(": " + printable(snapshot.error().message),
                                             ", because the cluster does not list them."),
                          nullptr};
  }
  // drain() leaves out a board that is not ready.
  const bool drains =
      mode == Drain::evict && std::ranges::all_of(boards, [&](const std::string& name) {
        return cluster->find(name).value_or(Board()).is_ready();
      });
  const auto pauses = co_await async::run_on(context->world.storage_lane, [&] {
    return apps::predict_pauses(*snapshot, boards,
                                drains ? apps::Outage::drain : apps::Outage::restart);
  });
  co_return PauseNotice{describe_pauses(pauses), json::write_fields(pauses)};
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
  co_return json::Object{{"message", notice.text}, {"pauses", notice.pauses}};
}

}  // namespace tripod::operations
