#include "firmware/apps/assess.h"

#include "firmware/apps/model/backups.h"
#include "firmware/apps/model/warnings.h"
#include "firmware/apps/outage/scenario.h"
#include "firmware/scheduler/plugins/inputs.h"

namespace tripod::apps {
namespace {

void add_failures(const Scenario& scenario, const Workload& workload, App& app) {
  std::vector<Finding> findings = find_lost_data(scenario, workload);
  for (const kube::PodFiles& files : app.files) {
    if (files.board == scenario.board)
      findings.emplace_back(Cause::pod_files, describe_files(files));
  }
  Finding serving = check_serving(scenario, workload);
  if (app.ready == 0 && serving.verdict == Verdict::stops && serving.cause != Cause::no_quorum &&
      !std::ranges::contains(app.pods, scenario.board, &PodSummary::board)) {
    const std::string node = unready_node_of(scenario.model.snapshot, workload);
    if (!node.empty()) serving = Finding(Cause::board_down, node);
  }
  // The remedy for its data would not help against these.
  const bool is_separate =
      serving.cause == Cause::device || serving.cause == Cause::no_quorum || serving.is_stranded;
  if (findings.empty() || findings[0].is_better_than(serving) || is_separate)
    findings.push_back(serving);
  if (serving.verdict == Verdict::restarts_elsewhere &&
      has_only_board_addresses(scenario.model.services, workload))
    findings.emplace_back(Cause::board_address);
  for (const Finding& finding : findings) {
    if (finding.cause != Cause::none)
      app.failures.push_back(
          finding.describe(scenario.board, !scenario.model.snapshot.facts.is_external()));
  }
}

/// No backup has them.
void add_pod_files(const Snapshot& snapshot, App& app) {
  for (const kube::PodFiles& files : snapshot.pod_files.items) {
    const auto is_its_pod = [&](const PodSummary& pod) {
      return kube::make_key(app.name_space, pod.name) == files.pod && pod.board == files.board;
    };
    if (std::ranges::any_of(app.pods, is_its_pod)) app.files.push_back(files);
  }
  if (!app.files.empty()) app.backup = {Backup::State::missing};
}

bool runs_only_on(const Workload& workload, const std::vector<std::string>& boards) {
  return std::ranges::all_of(workload.pods, [&](const Pod& pod) {
    return !pod.is_ready || std::ranges::contains(boards, pod.info->node_name);
  });
}

bool is_eviction_refused(const Pod& pod, const std::vector<scheduler::Budget>& budgets) {
  return pod.is_ready && pod.next && !pod.has_controller(kube::resources::daemon_sets) &&
         std::ranges::any_of(budgets, [&](const scheduler::Budget& budget) {
           return budget.allowed <= 0 && budget.ns == pod.info->name_space() &&
                  budget.pods.matches_by(
                      [&](std::string_view key) { return pod.info->labels.get(key); });
         });
}

std::optional<Pause::Length> pause_of(const Scenario& scenario, const Workload& workload,
                                      const std::vector<scheduler::Budget>& budgets) {
  using enum Pause::Length;
  for (const Pod& pod : workload.pods) {
    if (scenario.outage == Outage::drain && pod.info->node_name == scenario.board &&
        is_eviction_refused(pod, budgets))
      return blocks_drain;
  }
  const Finding serving = check_serving(scenario, workload);
  if (serving.is_stranded) return stranded;
  if (serving.verdict >= Verdict::stops) return until_back;
  if (serving.verdict == Verdict::restarts_elsewhere) return until_moved;
  if (serving.verdict != Verdict::unknown) return std::nullopt;
  return runs_only_on(workload, {scenario.board}) ? until_back : possible;
}

}  // namespace

std::vector<App> assess(const Snapshot& snapshot) {
  const Model model(snapshot);
  const BackupIndex backups(snapshot);
  std::vector<App> apps;
  for (const Workload& workload : model.workloads) {
    App& app = apps.emplace_back(workload.summary);
    app.addresses = addresses_of(snapshot, model.services, workload);
    app.warning = warnings_of(snapshot, model.services, workload);
    backups.describe(workload, app);
    add_pod_files(snapshot, app);
  }
  NodeNames boards;
  for (std::string& name : snapshot[kube::resources::nodes].keys()) boards.insert(std::move(name));
  for (const health::BoardFacts& board : snapshot.facts.boards) {
    if (!board.is_removed) boards.insert(board.name);
  }
  for (const std::string& board : boards) {
    const Scenario scenario = simulate(model, board, Outage::death);
    for (std::size_t i = 0; i < apps.size(); ++i)
      add_failures(scenario, model.workloads[i], apps[i]);
  }
  for (App& app : apps) {
    std::ranges::stable_sort(app.failures, std::greater(), &Failure::verdict);
    for (const std::string& board : boards)
      app.verdict = std::max(app.verdict, app.verdict_without(board));
    app.is_accepted = is_risk(app.verdict) && app.accepted_risk >= app.verdict;
  }
  return apps;
}

std::vector<Pause> predict_pauses(const Snapshot& snapshot, const std::vector<std::string>& boards,
                                  Outage outage) {
  const Model model(snapshot);
  const auto budgets = scheduler::budgets_in(snapshot[kube::resources::disruption_budgets]);
  std::map<const Workload*, std::optional<Pause::Length>> longest;
  for (const Workload& workload : model.workloads) {
    if (workload.summary.ready == 0) continue;
    // The next board goes down when the last one is ready, which its pods may not be yet.
    longest[&workload] =
        runs_only_on(workload, boards) ? std::optional(Pause::Length::possible) : std::nullopt;
  }
  for (const std::string& board : boards) {
    const Scenario scenario = simulate(model, board, outage);
    for (auto& [workload, length] : longest)
      length = std::max(length, pause_of(scenario, *workload, budgets));
  }
  std::vector<Pause> pauses;
  for (const auto& [workload, length] : longest) {
    const App& app = workload->summary;
    if (length) pauses.push_back({app.name_space, app.kind, app.name, *length});
  }
  return pauses;
}

}  // namespace tripod::apps
