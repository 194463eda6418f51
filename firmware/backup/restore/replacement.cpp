#include "firmware/backup/restore/replacement.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/restic/claim_job.h"
#include "firmware/claims/objects/readiness.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/claims/volumes/room.h"
#include "platform/base/human_size.h"

namespace tripod::operations {
namespace {

std::string size_of(const protocol::ReplacedData& data) {
  return human_size(static_cast<std::int64_t>(data.bytes));
}

/// Empty if the primary's board can keep the volume's data, beside a new copy.
std::string obstacle_to_keeping(const Result<Board>& primary, const Volume& volume) {
  if (!primary || volume.is_offline()) return "they are not available now";
  if (!primary->status.has(protocol::Capability::replaced_data))
    return primary->name + " runs an older release";
  if (const std::int64_t lacking = volume.size_bytes - free_room_for_copies(*primary); lacking > 0)
    return std::format("{} lacks {} of room", primary->name, human_size(lacking));
  return "";
}

}  // namespace

Replacement::Replacement(Context* context, const Cluster* cluster, const std::string& claim,
                         bool stops_pods)
    : context_(context),
      cluster_(cluster),
      claim_(claim),
      stops_pods_(stops_pods),
      pause_(context, *cluster, claim, stops_pods) {}

Task<Result<>> Replacement::observe(ClaimRestoreFacts* facts) {
  facts->claim = claim_;
  facts->pods = CO_TRY(co_await pause_.list_pods());
  facts->holds_are_known = check_holds_are_known(*cluster_);
  if (stops_pods_) {
    facts->side_losses.add(co_await losses_of_pods(context_, cluster_, facts->pods));
    ready_pods_ = std::ranges::count_if(facts->pods, [](const json::Value& pod) {
      return kube::is_pod_ready(pod) && !kube::is_deleting(pod);
    });
  }
  if (!facts->volume) co_return Result<>{};
  const Result<Board> primary = cluster_->find(facts->volume->primary());
  facts->why_not_kept = obstacle_to_keeping(primary, *facts->volume);
  if (facts->why_not_kept.empty()) keeper_ = *primary;
  const auto has_room = [&](const Board& board) {
    return board.is_ready() && !board.is_worker() &&
           free_room_for_copies(board) >= facts->volume->size_bytes;
  };
  if (std::ranges::any_of(cluster_->boards, has_room)) co_return Result<>{};
  for (const Board& board : cluster_->boards)
    facts->side_losses.add(plan_giving_way_to_copy(board, facts->volume->size_bytes));
  co_return Result<>{};
}

Task<Result<>> Replacement::fill_and_keep(Transfer* upload, const ImportSource* source,
                                          Volume volume) {
  CO_TRY(co_await source->fill(upload));
  if (!keeper_) co_return Result<>{};
  const VolumeListing now = CO_TRY(co_await list_volumes(context_, cluster_));
  const Volume present = CO_TRY(find_volume(now.volumes, volume.name));
  if (present.primary() != keeper_->name)
    co_return refuse("{} has moved to {} meanwhile; its data are unchanged", claim_,
                     present.primary());
  const Claim claim{volume.claim, volume.name, Claim::Kind::replicated};
  const auto kept = co_await run_claim_job(context_, *keeper_, {ClaimRequest::Action::keep, claim});
  if (!kept)
    co_return wrap("its data are unchanged, because they cannot be set aside", kept.error());
  co_return Result<>{};
}

Task<Result<std::string>> Replacement::import(const VolumeListing* listing, Volume volume,
                                              ImportSource source) {
  ImportSource keeping = source;
  keeping.fill = [&](Transfer* upload) { return fill_and_keep(upload, &source, volume); };
  // The kept copy stays after a failure, because only an answer may have been lost.
  co_return co_await pause_.during(import_from(context_, listing, volume, std::move(keeping)));
}

Command Replacement::finish(Output output) {
  co_await release_lock(context_);
  const std::vector<ListedReplacement> before = list_replaced_data(*cluster_);
  const Cluster now = co_await survey(context_, Browse::never);
  for (const auto& [board, data] : list_replaced_data(now)) {
    const auto is_same = [&](const ListedReplacement& each) {
      return each.data.id == data.id && each.data.time == data.time;
    };
    if (data.claim != claim_ || std::ranges::any_of(before, is_same)) continue;
    output.text += printable(
        std::format("{} keeps the replaced data ({}) until {}, unless its disk needs the room.\n",
                    board, size_of(data), data.expires));
    json::set(output.json, {"replacedData"}, json::write_fields(data));
    output.remedies.push_back(undo_remedy(data));
  }
  if (ready_pods_ == 0) co_return output;
  context_->begin_step("Waiting for its pods");
  const Session session = CO_TRY(cluster_->api(*context_));
  // The data are replaced, so no error may advise to run this again.
  context_->console.catch_interruptions();
  const Result<std::string> waited = co_await objects::await_users(
      context_, session.client(Retry::until_timeout), claim_, ready_pods_);
  const std::string why = waited ? *waited : "the wait for its pods has ended early";
  json::set(output.json, {"podsReady"}, why.empty());
  if (why.empty()) co_return output;
  output.text +=
      printable(std::format("error: the application was not seen to run again: {}\n", why));
  output.exit_code = 1;
  co_return output;
}

std::vector<ListedReplacement> list_replaced_data(const Cluster& cluster) {
  std::vector<ListedReplacement> all;
  for (const Board& board : cluster.boards) {
    for (const protocol::ReplacedData& data : board.status.disk.replaced)
      all.push_back({board.name, data});
  }
  std::ranges::stable_sort(all, std::greater(),
                           [](const ListedReplacement& each) { return each.data.time; });
  return all;
}

Remedy undo_remedy(const protocol::ReplacedData& data) {
  return remedy::ready_to_run(
             protocol::UndoVolume{.claim = data.claim, .id = data.id, .stop_pods = true},
             "undo the restore")
      .after("to get those back");
}

void add_replaced_data(const Cluster& cluster, Output& output) {
  Table rows{{"CLAIM", "REPLACED", "SIZE", "BOARD", "KEPT UNTIL", "ID"}};
  for (const auto& [board, data] : list_replaced_data(cluster)) {
    rows.push_back({data.claim, data.time, size_of(data), board, data.expires, data.id});
    json::Value row = json::write_fields(data);
    json::set(row, {"board"}, json::Value(board));
    json::ensure_array(output.json, {"replacedData"}).push_back(std::move(row));
  }
  if (rows.size() == 1) return;
  output.text += "\nData that restores have replaced:\n" + printable(format_table(rows));
  output.remedies.push_back(
      remedy::with_placeholder(protocol::UndoVolume{.claim = "NAMESPACE/CLAIM"}, "undo a restore")
          .after("to get them back"));
}

}  // namespace tripod::operations
