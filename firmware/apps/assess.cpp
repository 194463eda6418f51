#include "firmware/apps/assess.h"

#include "firmware/apps/model/backups.h"
#include "firmware/apps/outage/scenario.h"

namespace tripod::apps {
namespace {

void add_failures(const Scenario& scenario, const Workload& workload, App& app) {
  std::vector<Finding> findings = find_lost_data(scenario, workload);
  const Finding serving = check_serving(scenario, workload);
  // Replicating its data would not be enough for an application that needs a device.
  if (findings.empty() || findings[0].is_better_than(serving) || serving.cause == Cause::device)
    findings.push_back(serving);
  for (const Finding& finding : findings) {
    if (finding.cause != Cause::none) app.failures.push_back(finding.describe(scenario.board));
  }
}

std::optional<Pause::Length> pause_of(Verdict verdict, bool loses_all_pods) {
  if (verdict >= Verdict::stops) return Pause::Length::until_back;
  if (verdict == Verdict::restarts_elsewhere) return Pause::Length::until_moved;
  // The next board goes down when the last one is ready, which its pods may not be yet.
  if (verdict == Verdict::unknown || loses_all_pods) return Pause::Length::possible;
  return std::nullopt;
}

}  // namespace

std::vector<App> assess(const Snapshot& snapshot) {
  const Model model(snapshot);
  const BackupIndex backups(snapshot);
  std::vector<App> apps;
  for (const Workload& workload : model.workloads) {
    App& app = apps.emplace_back(workload.summary);
    app.addresses = addresses_of(snapshot, model.services, workload);
    backups.describe(workload, app);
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
  std::map<const Workload*, Verdict> worst;
  const auto runs_only_on = [](const Workload& workload, const std::vector<std::string>& names) {
    return std::ranges::all_of(workload.pods, [&](const Pod& pod) {
      return !pod.is_ready || std::ranges::contains(names, pod.info->node_name);
    });
  };
  for (const std::string& board : boards) {
    const Scenario scenario = simulate(model, board, outage);
    for (const Workload& workload : model.workloads) {
      if (workload.summary.ready == 0) continue;
      Verdict verdict = check_serving(scenario, workload).verdict;
      // It is not known how long it pauses, but that it does.
      if (verdict == Verdict::unknown && runs_only_on(workload, {board})) verdict = Verdict::stops;
      worst[&workload] = std::max(worst[&workload], verdict);
    }
  }
  std::vector<Pause> pauses;
  for (const auto& [workload, verdict] : worst) {
    const App& app = workload->summary;
    if (const auto length = pause_of(verdict, runs_only_on(*workload, boards)))
      pauses.push_back({app.name_space, app.kind, app.name, *length});
  }
  return pauses;
}

}  // namespace tripod::apps
