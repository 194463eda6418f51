// The states and warnings of replicated volumes.

#include "firmware/health/rules/rules.h"
#include "firmware/health/volume_view.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

using protocol::Volume;

std::vector<Remedy> remedies_for_degraded(const ClusterFacts& facts, const Volume& volume) {
  for (const Volume::Copy& copy : volume.copies) {
    if (facts.is_down(copy.board))
      return {remedy::advice("start " + copy.board),
              remedy::replace_board(copy.board).after("if it is lost")};
  }
  if (volume.copies.size() > 1) return {remedy::list_volumes().after("wait for the resync")};
  std::vector<Remedy> remedies = {remedy::advice("a second board needs room for it")};
  for (const BoardFacts& board : facts.boards) {
    if (board.role == protocol::BoardRole::member && board.name != volume.primary())
      remedies.push_back(board.is_down() ? remedy::replace_board(board.name)
                                         : remedy::show_disk(board.name));
  }
  return remedies;
}

std::vector<Remedy> remedies_for_offline(const ClusterFacts& facts, const Volume& volume) {
  std::vector<std::string> holders;
  bool has_stale_copy = false;
  for (const Volume::Copy& copy : volume.copies) {
    if (copy.current) holders.push_back(copy.board);
    has_stale_copy |=
        !copy.current && facts.find(copy.board) != nullptr && !facts.is_down(copy.board);
  }
  // The primary waits for a replica that may have newer writes.
  if (holders.empty() && volume.copies.size() > 1) holders.push_back(volume.copies[1].board);
  std::vector<Remedy> remedies = {remedy::restore_volume(volume.claim)};
  if (volume.state != "Lost")
    remedies = {remedy::advice("start " + join(holders, " or ")),
                remedy::restore_volume(volume.claim).after("if it is lost")};
  if (has_stale_copy)
    remedies.push_back(remedy::promote_volume(volume.claim).after("or go on from the stale copy"));
  return remedies;
}

void check_volume_state(const ClusterFacts& facts, const Volume& volume, Problems& found) {
  const auto add = [&](CheckId id, std::string message, std::vector<Remedy> remedies) {
    if (!volume.message.empty()) message += ": " + volume.message;
    found.push_back({id, {.claim = volume.claim}, std::move(message), std::move(remedies)});
  };
  if (volume.state == "Degraded") {
    add(CheckId::volume_degraded, "only one copy is current", remedies_for_degraded(facts, volume));
  } else if (volume.state == "Damaged") {
    add(CheckId::volume_damaged, "it cannot be mounted", {remedy::repair_volume(volume.claim)});
  } else if (volume.state == "Recovering") {
    add(CheckId::volume_recovering, "the boards compare their copies after a restore",
        {remedy::advice("start all boards, and replace those that are lost")});
  } else if (volume.state == "Lost") {
    add(CheckId::volume_lost, "no current copy exists", remedies_for_offline(facts, volume));
  } else if (volume.state == "Unavailable") {
    add(CheckId::volume_unavailable, "no board with a current copy is up",
        remedies_for_offline(facts, volume));
  }
}

}  // namespace

void check_volumes(const ClusterFacts& facts, Problems& found) {
  for (const Volume& volume : protocol::parse_volumes(observed_volumes(facts))) {
    check_volume_state(facts, volume, found);
    for (const Volume::Warning& each : volume.warnings) {
      found.push_back({CheckId::volume_warning,
                       {each.board, volume.claim},
                       each.message,
                       {remedy::advice(each.fix)},
                       error_if(each.reason == "VolumeFull")});
      if (each.reason != "VolumeCopyKept") continue;
      found.back().message = each.board + " keeps an earlier copy of it, which has other data";
      found.back().cause = each.message;
      found.back().remedies = {remedy::external(each.fix, "check the application's data"),
                               remedy::show_disk(each.board).after("to find that copy")};
    }
  }
}

}  // namespace tripod::health
