// The plan and the result of an import, as text and as JSON.

#include <algorithm>

#include "firmware/migration/import/run.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations::importing {
namespace {

using objects::WorkloadState;

constexpr std::size_t left_out_names_max = 3;

std::string describe_claim(const ClaimImport& claim) {
  const std::string detail = claim.detail.empty() ? "" : "; " + claim.detail;
  switch (claim.outcome) {
    case ClaimOutcome::kept: return "it exists, and is left as it is" + detail;
    case ClaimOutcome::rebound: return "it keeps its volume" + detail;
    case ClaimOutcome::empty: return "it gets no files" + detail;
    case ClaimOutcome::filled: break;
  }
  return std::format("{}{}{}{}{}{}", human_size(claim.data_bytes),
                     claim.is_done ? " copied" : " to copy",
                     claim.board.empty() ? "" : " to " + claim.board,
                     claim.replicated_bytes > 0 ? ", replicated" : "",
                     claim.host_path.empty() ? "" : ", in " + claim.host_path, detail);
}

std::string list_claims(const Plan& plan) {
  std::string text = plan.claims.empty() ? "" : "Claims:\n";
  for (const ClaimImport& claim : plan.claims)
    text += std::format("  {}: {}\n", claim.key, describe_claim(claim));
  return text;
}

std::string list_counts(const Plan& plan) {
  std::map<std::string_view, std::map<Action, int>> counts;
  for (const PlannedObject& object : plan.objects)
    ++counts[kube::namespace_of(object.saved)][object.is_wanted() ? Action::create : object.action];
  Table rows{{"NAMESPACE", "TO CREATE", "EXISTING"}};
  for (auto& [name, count] : counts) {
    if (count[Action::create] == 0) continue;
    rows.push_back({std::string(name.empty() ? "(cluster)" : name),
                    std::to_string(count[Action::create]), std::to_string(count[Action::keep])});
  }
  return rows.size() > 1 ? format_table(rows) : "No object is missing.\n";
}

std::string list_boards(const Plan& plan) {
  std::string text;
  for (const auto& [old, board] : plan.boards) {
    if (old != board) text += std::format("{} takes the place of {}.\n", board, old);
  }
  for (const auto& [board, labels] : plan.board_labels) {
    for (const auto& [key, value] : labels)
      text += std::format("{} gets the label {}={}.\n", board, key, value);
  }
  if (!plan.ingress_address.empty())
    text += std::format("The built-in ingress moves to {}.\n", plan.ingress_address);
  return text;
}

std::string list_left_out(const Plan& plan) {
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const PlannedObject& object : plan.left_out)
    by_reason[object.notes.front()].push_back(objects::identity_of(object.saved));
  for (const PlannedObject& object : plan.objects) {
    if (object.action == Action::omit)
      by_reason[object.notes.front()].push_back(objects::identity_of(object.saved));
  }
  std::string text = by_reason.empty() ? "" : "Left out (-o json names each):\n";
  for (const auto& [reason, names] : by_reason) {
    if (const auto origin = plan.origins.find(reason); origin != plan.origins.end()) {
      text += std::format("  {} object{} of {}\n", names.size(), names.size() == 1 ? "" : "s",
                          origin->second);
    } else if (names.size() > left_out_names_max) {
      text += std::format("  {} objects, such as {}: {}\n", names.size(), names.front(), reason);
    } else {
      text += std::format("  {}: {}\n", join(names, ", "), reason);
    }
  }
  return text;
}

std::string list_notes(const Plan& plan) {
  std::map<std::string, std::vector<std::string>> by_note;
  for (const PlannedObject& object : plan.objects) {
    if (!object.is_wanted_or_kept()) continue;
    for (const std::string& note : object.notes)
      by_note[note].push_back(objects::identity_of(object.saved));
  }
  std::set<std::string> lines;
  for (const auto& [note, names] : by_note)
    lines.insert(std::format("  {}: {}\n", join(names, ", "), note));
  std::string text = lines.empty() ? "" : "Differences:\n" + join(lines, "");
  for (const std::string& warning : plan.warnings) text += std::format("warning: {}\n", warning);
  return text;
}

std::string describe_result(const Run& run) {
  const Plan& plan = run.plan;
  std::string text = list_claims(plan) + list_notes(plan);
  text += objects::list_unready(run.workloads);
  for (const std::string& error : run.errors) text += std::format("error: {}\n", error);
  if (!run.errors.empty())
    return text +
           "The import is not complete. To go on, run the command again; --skip leaves an object "
           "out.\n";
  return text + std::format(
                    "Objects: {} imported, {} there before. Workloads that were ready in the old "
                    "cluster: {} of {} ready.\n",
                    std::ranges::count_if(plan.objects, &PlannedObject::is_finished),
                    std::ranges::count(plan.objects, Action::keep, &PlannedObject::action),
                    std::ranges::count_if(run.workloads, &WorkloadState::is_ready),
                    run.workloads.size());
}

std::string list_next_steps(const Plan& plan) {
  if (plan.settings_command.empty()) return "";
  return std::format(
      "The cluster still lacks settings. Do this next:\n"
      "  1. {}\n"
      "  2. Run this import again. It names each Service that has not got its old address.\n"
      "  3. Run the commands that it prints for those.\n",
      plan.settings_command);
}

json::Object name_fields(const PlannedObject& object) {
  return {{"kind", objects::kind_name(object.saved)},
          {"namespace", kube::namespace_of(object.saved)},
          {"name", kube::name_of(object.saved)}};
}

json::Array object_rows(const Run& run) {
  json::Array rows;
  const auto add = [&](const PlannedObject& object, std::string_view outcome) {
    json::Object row = name_fields(object);
    row["outcome"] = outcome;
    row["notes"] = json::write_fields(object.notes);
    rows.push_back(std::move(row));
  };
  const std::string_view not_done = run.request->dry_run ? "planned" : "unfinished";
  for (const PlannedObject& object : run.plan.objects) {
    if (object.is_wanted()) add(object, object.is_finished ? "imported" : not_done);
    if (object.action == Action::keep) add(object, "kept");
    if (object.action == Action::derive) add(object, "derived");
    if (object.action == Action::omit) add(object, "omitted");
  }
  for (const PlannedObject& object : run.plan.left_out) add(object, "omitted");
  return rows;
}

}  // namespace

operations::Plan describe_plan(const Plan& plan, const ExportIndex& index) {
  const std::string action =
      std::format("This imports what {} had at {}.\n", index.server, index.time) +
      list_counts(plan) + list_boards(plan) + list_claims(plan) + list_left_out(plan);
  operations::Plan shown{.action = printable(trim(action))};
  for (const ClaimImport& claim : plan.claims) {
    if (claim.outcome != ClaimOutcome::filled || !claim.is_refilled) continue;
    shown.losses.push_back(
        {.kind = LossKind::claim_data,
         .subject = claim.key,
         .board = claim.board,
         .text = printable(std::format(
             "the files that an interrupted import has put into {}, which are unpacked again",
             claim.key))});
  }
  shown.add(plan.giving_way);
  const auto add_note = [&](const std::string& text) {
    if (!text.empty()) shown.notes.push_back(printable(trim(text)));
  };
  add_note(list_notes(plan));
  for (const ExportOmission& omission : index.not_saved) {
    if (omission.claim.empty())
      add_note(std::format("warning: the folder lacks {}: {}", omission.what, omission.reason));
  }
  if (!plan.settings_command.empty())
    add_note("These settings replace parts of the old cluster. Set them before the import:\n  " +
             plan.settings_command);
  return shown;
}

Output report(const Run& run) {
  const bool is_dry = run.request->dry_run;
  json::Array claims;
  for (const ClaimImport& claim : run.plan.claims) {
    const bool is_settled = is_dry || claim.is_done || claim.outcome == ClaimOutcome::kept;
    claims.push_back(json::Object{
        {"claim", claim.key},
        {"outcome",
         is_settled ? names_of(claim.outcome).at(std::to_underlying(claim.outcome)) : "unfinished"},
        {"board", claim.board},
        {"message", describe_claim(claim)}});
  }
  json::Object nodes;
  for (const auto& [old, board] : run.plan.boards) nodes[old] = board;
  json::Object result{{"dryRun", is_dry},
                      {"objects", object_rows(run)},
                      {"claims", std::move(claims)},
                      {"workloads", objects::workload_rows(run.workloads)},
                      {"nodes", std::move(nodes)},
                      {"settingsCommand", run.plan.settings_command},
                      {"warnings", json::write_fields(run.plan.warnings)},
                      {"errors", json::write_fields(run.errors)}};
  if (is_dry) {
    const operations::Plan shown = describe_plan(run.plan, run.folder->index());
    result["plan"] = json::write_fields(shown);
    return {shown.text() + "\nNothing was changed.\n", std::move(result)};
  }
  const bool is_well =
      run.errors.empty() && std::ranges::all_of(run.workloads, &WorkloadState::is_ready);
  return {printable(describe_result(run) + list_next_steps(run.plan)), std::move(result),
          is_well ? 0 : 1};
}

}  // namespace tripod::operations::importing
