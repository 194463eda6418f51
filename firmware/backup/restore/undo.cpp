// `tripod volume undo`: gives a claim the data back that a restore has replaced.

#include <algorithm>

#include "firmware/admin/boards/jobs.h"
#include "firmware/admin/boards/lock.h"
#include "firmware/backup/restore/replacement.h"
#include "firmware/backup/restore/restore_claim.h"
#include "firmware/backup/restore/restore_files.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/management/profile.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

/// What the board adds for others that write meanwhile. With less, it would delete replaced data.
constexpr std::int64_t import_margin_bytes = 32 << 20;

Result<ListedReplacement> choose_replaced_data(const Cluster& cluster,
                                               const protocol::UndoVolume& request) {
  TextList silent;
  for (const Board& board : cluster.boards) {
    if (!board.answers()) silent.push_back(board.label());
  }
  for (ListedReplacement& each : list_replaced_data(cluster)) {
    if (each.data.claim == request.claim && request.id.value_or(each.data.id) == each.data.id)
      return std::move(each);
  }
  return refuse(
      {.field = request.id ? "id" : "NAMESPACE/CLAIM", .remedies = {remedy::list_volumes()}},
      "no board keeps {} of {}; a board keeps them for {} days, unless its disk needs the room{}",
      request.id ? "replaced data with that id" : "replaced data", request.claim,
      protocol::replaced_data_lifetime.count(),
      silent.empty() ? "" : std::format(". {} cannot be asked now", join(silent, ", ")));
}

struct Undo {
  Context* context;
  const Cluster* cluster;
  const protocol::UndoVolume* request;
  InventoryEntry entry;
  protocol::ReplacedData data;
  Board board;  // that has them
  Replacement replacement;
};

/// Returns the plan if it is only to be shown.
Task<Result<std::optional<Output>>> ask_for_undo(Undo* undo, ClaimRestoreFacts facts) {
  CO_TRY(co_await undo->replacement.observe(&facts));
  Plan plan = CO_TRY(plan_claim_restore(facts, {.stop_pods = undo->request->stop_pods}));
  plan.action =
      std::format("This gives {} the files back that were replaced at {}: {}.", facts.claim,
                  undo->data.time, human_size(static_cast<std::int64_t>(undo->data.bytes)));
  if (undo->request->dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await undo->context->confirm(plan));
  CO_TRY(co_await renew_lock(undo->context));
  undo->context->begin_step("Bringing the data back");
  co_return std::nullopt;
}

Command report_undone(Undo* undo) {
  const Claim& claim = undo->entry.claim;
  return undo->replacement.finish(
      {std::format("{} has the data back that were replaced at {}\n", claim.claim, undo->data.time),
       json::Object{{"claim", claim.claim}, {"name", claim.volume}, {"board", undo->board.name}}});
}

Command undo_in_folder(Undo* undo) {
  const Claim& claim = undo->entry.claim;
  if (claim.node != undo->board.name)
    co_return refuse("{} has moved to {}, and its replaced data are on {}", claim.claim, claim.node,
                     undo->board.name);
  ClaimRestoreFacts facts{.board = claim.node,
                          .new_board = claim.node,
                          .has_files = undo->entry.folder && !undo->entry.folder->is_empty};
  if (facts.has_files)
    facts.bytes = co_await measure_folder(undo->context, undo->board, claim.path);
  const std::optional<Output> shown = CO_TRY(co_await ask_for_undo(undo, std::move(facts)));
  if (shown) co_return *shown;
  CO_TRY(co_await undo->replacement.pause().during(
      swap_claim_data(undo->context, undo->board, {.claim = claim, .replaced = undo->data.id})));
  co_return co_await report_undone(undo);
}

Task<Result<>> copy_back(Undo* undo, Transfer* upload) {
  CO_TRY(co_await with_keepalive(
      undo->context, [upload] { return upload->touch(true); },
      run_claim_job(undo->context, undo->board,
                    {.action = ClaimRequest::Action::copy_back,
                     .claim = undo->entry.claim,
                     .replaced = undo->data.id})));
  co_return Result<>{};
}

Command undo_in_volume(Undo* undo) {
  VolumeListing listing = CO_TRY(co_await list_volumes(undo->context, undo->cluster));
  const Volume volume = CO_TRY(find_volume(listing.volumes, undo->entry.claim.volume));
  if (const std::int64_t lacking =
          volume.size_bytes + import_margin_bytes - free_room_for_copies(undo->board);
      lacking > 0)
    co_return refuse({.remedies = {remedy::show_disk(undo->board.name)}},
                     "{} lacks {} of room to copy the replaced data back", undo->board.name,
                     human_size(lacking));
  const std::optional<Output> shown = CO_TRY(co_await ask_for_undo(undo, {.volume = volume}));
  if (shown) co_return *shown;
  std::erase_if(listing.supported,
                [&](const Board& each) { return each.name != undo->board.name; });
  CO_TRY(co_await undo->replacement.import(
      &listing, volume,
      {volume.size_bytes, {}, [undo](Transfer* upload) { return copy_back(undo, upload); }}));
  // Otherwise they expire.
  std::ignore = co_await run_claim_job(undo->context, undo->board,
                                       {.action = ClaimRequest::Action::discard,
                                        .claim = undo->entry.claim,
                                        .replaced = undo->data.id});
  co_return co_await report_undone(undo);
}

}  // namespace

Command undo_one_claim(Context* context, Cluster cluster, const protocol::UndoVolume* request) {
  const auto [board, data] = CO_TRY(choose_replaced_data(cluster, *request));
  const Inventory inventory = CO_TRY(co_await take_inventory(context, &cluster));
  const auto entry = std::ranges::find_if(inventory.entries, [&](const InventoryEntry& each) {
    // A claim that was deleted and made again has its folder beside the old files.
    const bool is_beside =
        each.claim.kind == Claim::Kind::local &&
        management::folder_of(each.claim.path) == management::folder_of(data.path);
    return each.claim.claim == data.claim && (each.claim.volume == data.volume || is_beside);
  });
  if (entry == inventory.entries.end())
    co_return refuse("{} no longer has the volume of those data; until {} they are in {} on {}{}",
                     data.claim, data.expires, data.path, board,
                     data.path.ends_with(".img")
                         ? ""
                         : ". Make that claim again on that board, and repeat this");
  Undo undo{context,
            &cluster,
            request,
            *entry,
            data,
            CO_TRY(cluster.find(board)),
            Replacement(context, &cluster, data.claim, request->stop_pods)};
  co_return co_await (entry->claim.kind == Claim::Kind::local ? undo_in_folder(&undo)
                                                              : undo_in_volume(&undo));
}

}  // namespace tripod::operations
