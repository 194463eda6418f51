#include "firmware/apps/assess.h"

#include "firmware/apps/model/backups.h"
#include "firmware/apps/model/warnings.h"
#include "firmware/apps/outage/scenario.h"
#include "firmware/scheduler/plugins/inputs.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::apps {
namespace {

void note_port_verdict(App& app, const std::string& address, const std::string& board,
                       Verdict verdict) {
  const auto port = std::ranges::find(app.ports, address, &Port::address);
  CHECK(port != app.ports.end(), address);
  if (verdict <= port->verdict_without(board)) return;
  std::erase_if(port->losses, [&](const Port::Loss& each) { return each.board == board; });
  port->losses.push_back({board, verdict});
  port->verdict = std::max(port->verdict, verdict);
}

/// Notes the verdict of each port, and returns what follows for the whole application from the
/// addresses that do not move.
Finding judge_ports(const Scenario& scenario, const Workload& workload,
                    const std::vector<Route>& routes, App& app) {
  std::set<std::string> lost;
  std::set<std::string> incidental;
  for (const Route& route : routes) {
    const Finding finding = check_route(scenario, workload, route);
    note_port_verdict(app, route.address, scenario.board, finding.verdict);
    if (finding.cause == Cause::board_address)
      (route.is_incidental ? incidental : lost).insert(route.address);
  }
  if (!lost.empty()) return Finding(Cause::board_address, join(lost, " and "));
  if (!incidental.empty()) return Finding(Cause::second_address, join(incidental, " and "));
  const auto moves = [&](const Pod& pod) {
    return pod.is_ready && !scenario.keeps(pod) &&
           !pod.has_controller(kube::resources::daemon_sets) &&
           !pod.has_controller(kube::resources::jobs);
  };
  const bool may_be_called = workload.uses_host_network &&
                             std::ranges::all_of(routes, &Route::service) &&
                             std::ranges::any_of(workload.pods, moves);
  return Finding(may_be_called ? Cause::host_network : Cause::none);
}

void add_failures(const Scenario& scenario, const Workload& workload,
                  const std::vector<Route>& routes, App& app) {
  std::vector<Finding> findings = find_lost_data(scenario, workload);
  for (const kube::PodFiles& files : app.files) {
    if (files.board == scenario.board)
      findings.emplace_back(Cause::pod_files, describe_files(files));
  }
  Finding serving = check_serving(scenario, workload);
  serving.raise_to(check_needed_services(scenario, workload));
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
  const Finding address = judge_ports(scenario, workload, routes, app);
  if (serving.verdict < Verdict::stops) findings.push_back(address);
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
  if (serving.verdict != Verdict::unknown) {
    const bool is_affected = check_needed_services(scenario, workload).cause == Cause::dependency;
    return is_affected ? std::optional(possible) : std::nullopt;
  }
  return runs_only_on(workload, {scenario.board}) ? until_back : possible;
}

}  // namespace

std::vector<App> assess(const Snapshot& snapshot) {
  const Model model(snapshot);
  const BackupIndex backups(snapshot);
  std::vector<App> apps;
  std::vector<std::vector<Route>> routes;
  for (const Workload& workload : model.workloads) {
    App& app = apps.emplace_back(workload.summary);
    routes.push_back(routes_of(snapshot, model.services, workload));
    app.addresses = addresses_of(model.services, workload, routes.back());
    for (const std::string& address : app.addresses) {
      if (!routes.back().empty()) app.ports.push_back({address});
    }
    for (const Dependency& each : model.dependencies.at(&workload)) {
      if (!std::ranges::contains(app.dependencies, each.service->key))
        app.dependencies.push_back(each.service->key);
    }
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
      add_failures(scenario, model.workloads[i], routes[i], apps[i]);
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
