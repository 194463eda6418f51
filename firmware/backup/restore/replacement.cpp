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

Task<void> drop_kept_copy(Context* context, Board board, ClaimRequest request) {
  request.action = ClaimRequest::Action::discard;
  std::ignore = co_await run_claim_job(context, board, std::move(request));  // else it expires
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
  kept_id_ = kept->replaced;
  co_return Result<>{};
}

Task<Result<std::string>> Replacement::import(const VolumeListing* listing, Volume volume,
                                              ImportSource source) {
  ImportSource keeping = source;
  keeping.fill = [&](Transfer* upload) { return fill_and_keep(upload, &source, volume); };
  auto board = co_await pause_.during(import_from(context_, listing, volume, std::move(keeping)));
  // Without an answer, the import may have been committed.
  const bool is_refused =
      !board && (board.error() == ErrorCode::conflict || board.error() == ErrorCode::not_found);
  if (is_refused && !kept_id_.empty())
    co_await uncancelled(drop_kept_copy(
        context_, *keeper_,
        {.claim = {volume.claim, volume.name, Claim::Kind::replicated}, .replaced = kept_id_}));
  co_return board;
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
  context_->begin_work(
      "pods",
      {claim_ + " has its new data, but its pods were not seen to start", {}, output.remedies});
  const Session session = CO_TRY(cluster_->api(*context_));
  const std::string why = CO_TRY(co_await objects::await_users(
      context_, session.client(Retry::until_timeout), claim_, ready_pods_));
  context_->end_work("pods");
  json::set(output.json, {"podsReady"}, why.empty());
  if (why.empty()) co_return output;
  output.text += printable(std::format("error: the application does not run again: {}\n", why));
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
