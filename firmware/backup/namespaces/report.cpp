#include "firmware/backup/namespaces/report.h"

#include <algorithm>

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
  for (const PlannedObject& object : restore.objects) {
    if (object.action == action)
      names[objects::kind_name(object.saved)].push_back(kube::name_of(object.saved));
  }
  std::string text = names.empty() ? "" : std::format("{}:\n", heading);
  for (const auto& [kind, each] : names) text += std::format("  {}: {}\n", kind, join(each, ", "));
  return text;
}

std::string list_notes(const NamespaceRestore& restore) {
  std::string text;
  for (const PlannedObject& object : restore.objects) {
    if (object.action == objects::Action::derive || object.notes.empty()) continue;
    text += std::format("{}{}: {}\n", objects::label_of(object.saved),
                        object.action == objects::Action::omit ? " is left out" : "",
                        join(object.notes, "; "));
  }
  for (const std::string& warning : restore.warnings) text += std::format("warning: {}\n", warning);
  return text;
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

std::string summarize_restore(const NamespaceRestore& restore, const Result<>& done) {
  const std::string& label = restore.backup.source.label;
  if (!done)
    return std::format(
        "error: {}\nThe namespace {} is only partly there. To go on, run the command again; --skip "
        "KIND/NAME leaves an object out.\n",
        done.error().message, restore.to);
  const auto restored = std::ranges::count_if(restore.objects, &PlannedObject::is_finished);
  if (restored == 0)
    return std::format("The namespace {} lacks nothing that {} can give it.{}\n", restore.to, label,
                       restore.backup.source.backups.size() > 1
                           ? " --backup takes another of `tripod backup list`."
                           : "");
  return std::format(
      "{} {} restored in the namespace {} from {}.\nTo watch its pods start: kubectl -n {} get "
      "pods\n",
      restored, restored == 1 ? "object is" : "objects are", restore.to, label, restore.to);
}

std::string summarize_for_page(const NamespaceRestore& restore, const Result<>& done) {
  if (!done)
    return std::format("The namespace {} is only partly there. To go on, restore it again.\n{}",
                       restore.to, done.error().message);
  const auto restored = std::ranges::count_if(restore.objects, &PlannedObject::is_finished);
  if (restored == 0)
    return std::format("The namespace {} lacks nothing that this backup has.", restore.to);
  return std::format("The namespace {} is restored, with {} {}.", restore.to, restored,
                     restored == 1 ? "object" : "objects");
}

}  // namespace

std::string describe_namespace_plan(const NamespaceRestore& restore) {
  std::string text =
      std::format("The namespace {} comes back{} from the backup of {}.\n", restore.from,
                  restore.from == restore.to ? "" : " as " + restore.to,
                  describe_backup_time(*restore.context, restore.backup.time));
  text += list_by_kind(restore, objects::Action::create, "These objects are created");
  text += list_by_kind(restore, objects::Action::finish,
                       "These are from an interrupted restore, and are completed");
  text += list_by_kind(restore, objects::Action::keep, "These exist, and are left as they are");
  for (const PlannedClaim& claim : restore.claims)
    text += claim_line(claim, describe_claim_data(claim));
  return printable(trim(text + list_notes(restore)));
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
  for (const PlannedObject& object : restore.objects) {
    items.push_back(json::Object{{"kind", objects::kind_name(object.saved)},
                                 {"name", kube::name_of(object.saved)},
                                 {"outcome", outcome_of_object(object)},
                                 {"notes", json::write_fields(object.notes)}});
  }
  json::Object result{
      {"namespace", restore.to},       {"backup", restore.backup.source.label},
      {"time", restore.backup.time},   {"objects", std::move(items)},
      {"volumes", std::move(volumes)}, {"warnings", json::write_fields(restore.warnings)}};
  text += list_notes(restore);
  if (!done) result["error"] = done.error().message;
  return {printable(restore.context->words(text + summarize_restore(restore, done),
                                           summarize_for_page(restore, done) + "\n" + text)),
          std::move(result), done ? 0 : 1};
}

}  // namespace tripod::operations
