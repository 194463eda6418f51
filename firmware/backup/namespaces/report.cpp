#include "firmware/backup/namespaces/report.h"

#include <algorithm>

#include "firmware/claims/volumes/room.h"
#include "firmware/protocol/requests/apps.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/json/fields.h"

namespace tripod::operations {
namespace {

using objects::PlannedObject;

/// One line for each kind.
std::string list_by_kind(const NamespaceRestore& restore, objects::Action action,
                         std::string_view heading) {
  std::map<std::string, std::vector<std::string_view>> names;
  for (const PlannedObject& object : restore.plan.objects) {
    if (object.action == action)
      names[objects::kind_name(object.saved)].push_back(kube::name_of(object.saved));
  }
  std::string text = names.empty() ? "" : std::format("{}:\n", heading);
  for (const auto& [kind, each] : names) text += std::format("  {}: {}\n", kind, join(each, ", "));
  return text;
}

TextList list_notes(const NamespaceRestore& restore) {
  TextList lines;
  for (const PlannedObject& object : restore.plan.objects) {
    if (object.action == objects::Action::derive || object.notes.empty()) continue;
    lines.push_back(printable(std::format(
        "{}{}: {}", objects::label_of(object.saved),
        object.action == objects::Action::omit ? " is left out" : "", join(object.notes, "; "))));
  }
  for (const std::string& warning : restore.plan.warnings)
    lines.push_back("warning: " + printable(warning));
  return lines;
}

std::string describe_claim_data(const PlannedClaim& claim) {
  switch (claim.data) {
    case ClaimData::kept: return "it exists, and is left as it is" + claim.detail;
    case ClaimData::empty: return "it gets no data" + claim.detail;
    case ClaimData::rebound:
      return std::format("it {} bound to its old volume {}, and gets no data from the backup{}",
                         claim.is_done ? "is" : "will be", kube::name_of(claim.saved_volume),
                         claim.detail);
    case ClaimData::restored: break;
  }
  if (claim.is_done) return "restored from the backup on " + claim.target.node + claim.detail;
  return std::format(
      "it gets {} from the backup, {}{}",
      human_size(std::max(claim.saved.used_bytes, claim.image.size_bytes)),
      claim.target.node.empty() ? "in a new replicated volume" : "on " + claim.target.node,
      claim.detail);
}

std::string claim_line(const PlannedClaim& claim, std::string_view message) {
  const bool lacks_data = claim.data == ClaimData::empty && !claim.saved_volume.is_null();
  return std::format("{}{}: {}\n", lacks_data ? "warning: " : "", claim.target.claim, message);
}

std::string_view outcome_of_object(const PlannedObject& object) {
  if (object.is_wanted()) return object.is_finished ? "restored" : "unfinished";
  if (object.action == objects::Action::keep) return "kept";
  return object.action == objects::Action::derive ? "derived" : "omitted";
}

bool is_running(const NamespaceRestore& restore) {
  return std::ranges::all_of(restore.workloads, &objects::WorkloadState::is_ready);
}

std::string summarize_workloads(const NamespaceRestore& restore) {
  if (restore.workloads.empty()) return "";
  return std::format("{}{}Workloads that were ready in the backup: {} of {} ready.\n",
                     objects::list_unready(restore.workloads),
                     is_running(restore) ? "" : "error: the application does not run. ",
                     std::ranges::count_if(restore.workloads, &objects::WorkloadState::is_ready),
                     restore.workloads.size());
}

std::string summarize_restore(const NamespaceRestore& restore, const Result<>& done) {
  if (!done)
    return std::format(
        "error: {}\nThe namespace {} is only partly there. To go on, restore it again. You can "
        "leave objects out.\n",
        done.error().message, restore.to);
  const auto restored = std::ranges::count_if(restore.plan.objects, &PlannedObject::is_finished);
  if (restored == 0)
    return std::format(
        "The namespace {} lacks nothing that the backup of {} can give it.{}\n", restore.to,
        restore.backup.time,
        restore.backup.source.backups.size() > 1 ? " You can choose another backup." : "");
  return std::format("{} {} restored in the namespace {} from the backup of {}.\n", restored,
                     restored == 1 ? "object is" : "objects are", restore.to, restore.backup.time);
}

/// Gives the backup's data to a claim that has kept its own.
Remedy restore_by_itself(const NamespaceRestore& restore, const PlannedClaim& claim) {
  protocol::RestoreVolume request{.claim = claim.target.claim};
  if (!restore.request->source.empty()) request.source = restore.request->source;
  if (restore.from != restore.to) request.from = claim.saved.claim;
  if (!restore.backup.source.backups.empty()) request.backup = restore.backup.source.label;
  return remedy::ready_to_run(request, "restore " + claim.target.claim)
      .after("to replace its data by the backup's, stop its pods first");
}

std::vector<Remedy> next_steps(const NamespaceRestore& restore, const Result<>& done) {
  if (!done) return details_of(done.error()).remedies;
  std::vector<Remedy> remedies;
  if (!is_running(restore))
    remedies.push_back(remedy::ready_to_run(protocol::ShowApps{}, "show the applications")
                           .after("to see whether its pods start later"));
  for (const PlannedClaim& claim : restore.claims) {
    if (claim.has_unused_data) remedies.push_back(restore_by_itself(restore, claim));
  }
  return remedies;
}

}  // namespace

Plan describe_namespace_plan(const NamespaceRestore& restore) {
  std::string text =
      std::format("The namespace {} comes back{} from the backup of {}.\n", restore.from,
                  restore.from == restore.to ? "" : " as " + restore.to, restore.backup.time);
  text += list_by_kind(restore, objects::Action::create, "These objects are created");
  text += list_by_kind(restore, objects::Action::finish,
                       "These are from an interrupted restore, and are completed");
  text += list_by_kind(restore, objects::Action::keep, "These exist, and are left as they are");
  Plan plan{.notes = list_notes(restore)};
  for (const PlannedClaim& claim : restore.claims) {
    text += claim_line(claim, describe_claim_data(claim));
    if (const std::optional<Loss> loss = loss_of(claim)) plan.losses.push_back(*loss);
  }
  for (const Board& board : restore.cluster->boards) {
    std::int64_t bytes = 0;
    std::int64_t copy_bytes = 0;  // the cluster chooses their boards
    for (const PlannedClaim& claim : restore.claims) {
      if (claim.restores(Claim::Kind::replicated)) copy_bytes += claim.size_bytes;
      if (claim.restores(Claim::Kind::local) && claim.target.node == board.name)
        bytes += claim.target.used_bytes;
    }
    plan.add(copy_bytes > 0 ? plan_giving_way_to_copy(board, bytes + copy_bytes)
                            : plan_giving_way(board, bytes));
  }
  plan.action = printable(trim(text));
  return plan;
}

Output report_namespace_restore(const NamespaceRestore& restore, const Result<>& done) {
  constexpr std::array<std::string_view, 4> claim_outcomes = {"kept", "rebound", "restored",
                                                              "empty"};
  std::string text;
  json::Array volumes;
  for (const PlannedClaim& claim : restore.claims) {
    const bool is_settled = claim.is_done || claim.data == ClaimData::kept;
    const std::string message = is_settled ? describe_claim_data(claim) : "it is not back yet";
    text += claim_line(claim, message);
    volumes.push_back(json::Object{
        {"claim", claim.target.claim},
        {"outcome", is_settled ? claim_outcomes.at(std::to_underlying(claim.data)) : "unfinished"},
        {"message", message}});
  }
  json::Array items;
  for (const PlannedObject& object : restore.plan.objects) {
    items.push_back(json::Object{{"kind", objects::kind_name(object.saved)},
                                 {"name", kube::name_of(object.saved)},
                                 {"outcome", outcome_of_object(object)},
                                 {"notes", json::write_fields(object.notes)}});
  }
  json::Object result{
      {"namespace", restore.to},       {"backup", restore.backup.source.label},
      {"time", restore.backup.time},   {"objects", std::move(items)},
      {"volumes", std::move(volumes)}, {"warnings", json::write_fields(restore.plan.warnings)}};
  for (const std::string& note : list_notes(restore)) text += note + "\n";
  for (const std::string& error : restore.errors) text += std::format("error: {}\n", error);
  result["workloads"] = objects::workload_rows(restore.workloads);
  if (!done)
    result["error"] = restore.errors.empty() ? done.error().message : join(restore.errors, "; ");
  text += summarize_restore(restore, done) + summarize_workloads(restore);
  return {printable(text), std::move(result), done && is_running(restore) ? 0 : 1,
          next_steps(restore, done)};
}

}  // namespace tripod::operations
