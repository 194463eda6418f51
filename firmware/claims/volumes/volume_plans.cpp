#include "firmware/claims/volumes/volume_plans.h"

#include <algorithm>

#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/protocol/replaced_data.h"
#include "platform/base/human_size.h"

namespace tripod::operations {
namespace {

std::unexpected<Error> refuse_without_stop(const std::string& claim) {
  return explain({.override_flag = "stop-pods"}, refuse_mounted(claim).error());
}

Plan plan_present_files(const ClaimRestoreFacts& facts, const std::string& board,
                        std::optional<std::uint64_t> bytes) {
  const std::string files =
      std::format("files that {} has now{}", facts.claim,
                  bytes ? std::format(" ({})", human_size(static_cast<std::int64_t>(*bytes))) : "");
  if (facts.why_not_kept.empty())
    return {
        .notes = {std::format("The {} are set aside on {}, so that this can be undone. They are "
                              "deleted after {} days, or when its disk needs the room.",
                              files, board, protocol::replaced_data_lifetime.count())}};
  return {
      .losses = {{LossKind::claim_data,
                  facts.claim,
                  board,
                  bytes,
                  {},
                  std::format("the {}, also those that are newer", files)}},
      .notes = {std::format("This cannot be undone. Those files cannot be set aside, because {}.",
                            facts.why_not_kept)}};
}

std::vector<Loss> losses_of_stale_copies(const Volume& volume) {
  std::vector<Loss> losses;
  for (const Volume::Copy& copy : volume.copies) {
    if (copy.current) continue;
    Loss& loss = losses.emplace_back(Loss{LossKind::claim_data, volume.claim, copy.board});
    loss.text = std::format("any stale copy of {} on {}, which may be newer than the backup",
                            volume.claim, copy.board);
  }
  return losses;
}

Result<Plan> plan_volume_import(const ClaimRestoreFacts& facts, const Volume& volume,
                                const protocol::RestoreVolume& request) {
  TRY(check_restorable(volume, request));
  if (facts.saved_bytes > volume.size_bytes)
    return refuse(
        "the saved data take {} bytes, and {} has only {}; raise the claim's storage request",
        facts.saved_bytes, facts.claim, volume.size_bytes);
  if (request.if_lost) return Plan{.losses = losses_of_stale_copies(volume)};
  std::optional<std::uint64_t> bytes;
  if (volume.used_percent) bytes = static_cast<std::uint64_t>(volume.used_bytes);
  return plan_present_files(facts, volume.primary(), bytes);
}

Result<Plan> plan_folder_swap(const ClaimRestoreFacts& facts,
                              const protocol::RestoreVolume& request) {
  const auto has_it_mounted = [&](const json::Value& pod) {
    return text_at(pod, "spec", "nodeName") == facts.new_board &&
           text_at(pod, "status", "phase") == "Running" && !kube::is_deleting(pod);
  };
  const bool keeps_folder = request.if_lost && facts.has_files;
  if (!request.stop_pods && !keeps_folder && std::ranges::any_of(facts.pods, has_it_mounted))
    return refuse_without_stop(facts.claim);
  if (facts.lacking_bytes > 0)
    return refuse(
        {.remedies = {remedy::show_disk(facts.new_board)}},
        "{} lacks {} of room for the backup's files of {}, and with a fuller disk it would "
        "evict pods. The present files stay until those are whole; free that room, or "
        "delete some of them first",
        facts.new_board, human_size(facts.lacking_bytes), facts.claim);
  Plan plan;
  if (facts.new_board == facts.board) {
    if (facts.has_files && !request.if_lost)
      plan = plan_present_files(facts, facts.board, facts.bytes);
    return plan;
  }
  plan.notes.push_back(std::format("The claim moves from {} to {}.", facts.board, facts.new_board));
  if (facts.is_out_of_reach)
    plan.notes.push_back(std::format(
        "Its folder on {} may have survived with newer data, and is not deleted.", facts.board));
  return plan;
}

}  // namespace

Result<Plan> plan_pod_stops(const json::Array& pods, const std::string& claim) {
  Plan plan;
  for (const json::Value& pod : pods) {
    if (text_at(pod, "spec", "nodeName").empty()) continue;
    TRY(kube::check_may_delete_for_hold(pod, claim));
    plan.pauses.push_back(
        {PauseKind::application, kube::key_of(pod), false,
         std::format("the pod {}, while the data of {} are copied", kube::name_of(pod), claim)});
  }
  return plan;
}

Result<> check_restorable(const Volume& volume, const protocol::RestoreVolume& request) {
  if (request.if_lost && volume.state != "Lost")
    return refuse({.field = "if-lost"},
                  "{} is {}, so a copy may have survived with newer data. To give that up, leave "
                  "this option out",
                  volume.claim, volume.state);
  if (volume.mounted && !request.stop_pods) return refuse_without_stop(volume.claim);
  return {};
}

Result<Plan> plan_claim_restore(const ClaimRestoreFacts& facts,
                                const protocol::RestoreVolume& request) {
  Plan plan = TRY(facts.volume ? plan_volume_import(facts, *facts.volume, request)
                               : plan_folder_swap(facts, request));
  plan.action =
      std::format("This replaces all files of {} by those that {} had at {}: {}.", facts.claim,
                  facts.saved_claim, facts.time,
                  facts.contents.empty() ? human_size(facts.saved_bytes) : facts.contents);
  if (!facts.caveat.empty()) plan.notes.push_back("warning: " + facts.caveat);
  plan.add(facts.side_losses);
  if (!request.stop_pods || facts.pods.empty()) return plan;
  plan.add(TRY(plan_pod_stops(facts.pods, facts.claim)));
  TRY(facts.holds_are_known);
  return plan;
}

Result<Plan> plan_promotion(const Volume& volume, const Result<std::string>& board) {
  if (!volume.is_offline())
    return refuse({.field = "NAMESPACE/CLAIM"},
                  "{} is {}; expected a volume that is Lost or Unavailable", volume.claim,
                  volume.state);
  TRY(board);
  return Plan{std::format("The stale copy of {} on {} becomes the primary.", volume.claim, *board),
              {{.kind = LossKind::claim_data,
                .subject = volume.claim,
                .text = "the writes that it lacks, even if the other board returns"}}};
}

Result<Plan> plan_repair(const Volume& volume, bool is_running) {
  if (volume.is_offline() || !volume.has_data())
    return refuse({.field = "NAMESPACE/CLAIM", .remedies = {remedy::show_status()}},
                  "{} is {}, so it cannot be repaired now", volume.claim, volume.state);
  if (is_running)
    return refuse({.field = "NAMESPACE/CLAIM", .remedies = {remedy::list_volumes()}},
                  "{} is being repaired already", volume.claim);
  TRY(check_unmounted(volume));
  return Plan{
      std::format("This saves {} as it is to a new backup, and then repairs its file system.",
                  volume.claim),
      {{.kind = LossKind::files,
        .subject = volume.claim,
        .board = volume.primary(),
        .text = "damaged files that the repair removes; only that backup keeps them"}}};
}

Result<Plan> plan_old_data_removal(const OldDataFacts& facts, bool is_unattended) {
  if (facts.kept.empty())
    return refuse({.field = "NAMESPACE/CLAIM"}, "no old data of {} are kept", facts.claim);
  Plan plan{std::format("This deletes the old data of {}.", facts.claim)};
  for (const auto& [old, warning, bytes] : facts.kept) {
    if (!warning.empty() && is_unattended)
      return refuse({.field = "yes"},
                    "{} has old data. {} To delete them anyway, answer the question yourself",
                    facts.claim, warning);
    plan.losses.push_back({LossKind::claim_data,
                           facts.claim,
                           old.board,
                           bytes,
                           {},
                           std::format("the volume {} on {}", old.volume, old.board)});
    plan.notes.push_back(warning.empty()
                             ? "Its present volume stays, and gets the old one's reclaim policy."
                             : warning);
  }
  if (!facts.present) return plan;
  // The old data may be all that is left of a failed claim.
  if (facts.present->claim.kind != protocol::Claim::Kind::other &&
      (facts.present->presence != health::Presence::present || facts.state == "Damaged"))
    return refuse("the present data of {} are not available, so its old data may still be needed",
                  facts.claim);
  if (facts.state == "Degraded")
    plan.notes.emplace_back("Its present volume has only one current copy.");
  if (facts.present->last_good_backup().empty())
    plan.notes.emplace_back("No backup of its present volume is known.");
  return plan;
}

}  // namespace tripod::operations
