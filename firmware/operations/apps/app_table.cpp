#include "firmware/operations/apps/app_table.h"

#include "firmware/admin/context.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

std::string spaced_name(auto value) {
  std::string name(names_of(value).at(std::to_underlying(value)));
  std::ranges::replace(name, '-', ' ');
  return name;
}

std::string backup_cell(const apps::Backup& backup) {
  if (backup.state == apps::Backup::State::no_data) return "-";
  if (backup.time.empty()) return spaced_name(backup.state);
  return backup.time + (backup.state == apps::Backup::State::good ? "" : " (outdated)");
}

std::string app_overview(const std::vector<apps::App>& all) {
  Table rows{{"NAMESPACE", "NAME", "KIND", "READY", "IF A BOARD DIES", "BACKUP", "ADDRESS"}};
  for (const apps::App& app : all) {
    std::string address = app.addresses.empty() ? "-" : app.addresses[0];
    if (app.addresses.size() > 1) address += std::format(" (+{})", app.addresses.size() - 1);
    rows.push_back({app.name_space, app.name, app.kind, std::format("{}/{}", app.ready, app.wanted),
                    spaced_name(app.verdict) + (app.is_accepted ? " (accepted)" : ""),
                    backup_cell(app.backup), address});
  }
  return format_table(rows);
}

/// Boards with the same reason share a paragraph.
std::string explain_failures(const apps::App& app, std::vector<apps::Failure> failures) {
  std::string text;
  while (!failures.empty()) {
    const apps::Failure first = failures.front();
    const auto is_alike = [&](const apps::Failure& each) {
      return each.verdict == first.verdict && each.reason == first.reason;
    };
    std::vector<std::string> boards;
    for (const apps::Failure& each : failures) {
      if (is_alike(each)) boards.push_back(each.board);
    }
    std::erase_if(failures, is_alike);
    text += std::format("\n{}/{}, if {} dies: {}\n  {}\n", app.name_space, app.name,
                        join(boards, " or "), spaced_name(first.verdict), first.reason);
    if (!first.remedy.empty()) text += std::format("  fix: {}\n", first.remedy);
  }
  if (!app.warning.empty())
    text += std::format("\nwarning: {}/{}: {}\n", app.name_space, app.name, app.warning);
  return text;
}

}  // namespace

std::string format_apps(const std::vector<apps::App>& all) {
  if (all.empty()) return "There are no applications.\n";
  std::string text = app_overview(all);
  bool has_risk = false;
  for (const apps::App& app : all) {
    std::vector<apps::Failure> shown = app.failures;
    std::erase_if(shown, [&](const apps::Failure& each) {
      return app.accepted_risk >= each.verdict ||
             (!is_risk(each.verdict) && each.delay_s == 0 && each.remedy.empty());
    });
    text += explain_failures(app, std::move(shown));
    has_risk |= is_risk(app.verdict) && !app.is_accepted;
  }
  if (has_risk)
    text += "\nTo accept a risk: tripod apps accept NAMESPACE/NAME unknown|stops|loses-data\n";
  return printable(text);
}

std::string format_app(const apps::App& app) {
  Table pods{{"POD", "BOARD", "READY", "STATUS"}};
  for (const apps::PodSummary& pod : app.pods)
    pods.push_back({pod.name, pod.board, pod.is_ready ? "yes" : "no", pod.status});
  Table claims{{"CLAIM", "CLASS", "BOARDS", "BACKUP"}};
  for (const apps::ClaimSummary& claim : app.claims)
    claims.push_back(
        {claim.name, claim.storage_class, join(claim.boards, ","), backup_cell(claim.backup)});
  Table files{{"POD", "FILES OUTSIDE CLAIMS"}};
  for (const kube::PodFiles& each : app.files)
    files.push_back({std::string(kube::split_key(each.pod).second), apps::describe_files(each)});
  std::string text = app_overview({app});
  Table ports{{"ADDRESSES", "IF A BOARD DIES"}};
  for (const apps::Port& port : app.ports)
    ports.push_back({port.address, spaced_name(port.verdict)});
  if (ports.size() == 2) ports.pop_back();
  if (app.ports.empty() && app.addresses.size() > 1)
    text += "\nADDRESSES\n" + join(app.addresses, "\n") + "\n";
  if (!app.dependencies.empty())
    text += "\nSERVICES THAT IT NEEDS (INFERRED)\n" + join(app.dependencies, "\n") + "\n";
  for (const Table* table : {&ports, &pods, &claims, &files}) {
    if (table->size() > 1) text += "\n" + format_table(*table);
  }
  return printable(text + explain_failures(app, app.failures));
}

}  // namespace tripod::operations
