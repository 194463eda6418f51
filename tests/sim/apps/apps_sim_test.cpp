// TRIPOD_SEEDS=200 runs so many clusters, from TRIPOD_SEED on. TRIPOD_SEED=17 alone runs that one.

#include <gtest/gtest.h>

#include <algorithm>
#include <print>
#include <sstream>

#include "tests/sim/apps/observer.h"
#include "tests/sim/apps/prediction.h"
#include "tests/sim/child_process.h"
#include "tests/sim/seeds.h"

namespace tripod::apps_sim {
namespace {

using apps::Verdict;

/// With fewer clusters, shares and frequencies are chance.
constexpr std::uint64_t seeds_for_statistics = 200;

std::string_view text_of(Verdict verdict) {
  return names_of(verdict)[std::to_underlying(verdict)];
}

/// `idle`: it did not serve even before.
Verdict outcome_of(const Availability& seen) {
  if (!seen.served_before) return Verdict::idle;
  if (!seen.serves_after) return Verdict::stops;
  return seen.was_interrupted ? Verdict::restarts_elsewhere : Verdict::keeps_serving;
}

/// A workload fares as its worst port does.
Verdict outcome_of_workload(const Observation& seen) {
  if (seen.has_lost_data) return Verdict::loses_data;
  Verdict worst = outcome_of(seen);
  for (const auto& [address, port] : seen.ports) worst = std::max(worst, outcome_of(port));
  return worst;
}

/// One workload or one port, and one dead board.
struct Case {
  Verdict predicted = {};
  std::string cause;
  Verdict observed = {};

  bool has_served() const { return observed != Verdict::idle; }
  bool is_unknown() const { return has_served() && predicted == Verdict::unknown; }
  bool is_too_cautious() const { return has_served() && !is_unknown() && predicted > observed; }
  bool is_too_hopeful() const {
    if (!has_served())
      return predicted == Verdict::keeps_serving || predicted == Verdict::restarts_elsewhere;
    return is_unknown() ? observed == Verdict::loses_data : predicted < observed;
  }
  auto operator<=>(const Case&) const = default;
};

/// Returns a line for each workload, which read_cases() parses.
std::string kill_and_compare(Cluster& cluster, Board& victim, const std::vector<apps::App>& apps) {
  std::map<std::string, Observation> seen = observe_failure(cluster, victim);
  cluster.trace_state();
  std::string lines;
  const auto add = [&](const std::string& subject, const Case& one) {
    const std::string text =
        std::format("{} without {}: predicted {} ({}), observed {}", subject, victim.name(),
                    text_of(one.predicted), one.cause, text_of(one.observed));
    cluster.simulation().trace(text);
    if (one.is_too_hopeful()) std::println("too hopeful: {}", text);
    lines += std::format("{} {} {}\n", std::to_underlying(one.predicted), one.cause,
                         std::to_underlying(one.observed));
  };
  for (const apps::App& app : apps) {
    const auto failure = std::ranges::find(app.failures, victim.name(), &apps::Failure::board);
    add(app.kind + " " + app.name, {app.verdict_without(victim.name()),
                                    failure == app.failures.end() ? "none" : failure->cause,
                                    outcome_of_workload(seen[app.name])});
    for (const auto& [address, observed] : seen[app.name].ports) {
      const auto port = std::ranges::find(app.ports, address, &apps::Port::address);
      CHECK(port != app.ports.end(), "a port that answers has no verdict");
      add(app.name + " at " + address,
          {port->verdict_without(victim.name()), "port", outcome_of(observed)});
    }
    seen.erase(app.name);
  }
  CHECK(seen.empty(), "a workload that runs has no verdict");
  return lines;
}

std::vector<Case> read_cases(const std::string& lines) {
  std::vector<Case> cases;
  std::istringstream in(lines);
  std::string cause;
  for (int predicted = 0, observed = 0; in >> predicted >> cause >> observed;)
    cases.push_back({static_cast<Verdict>(predicted), cause, static_cast<Verdict>(observed)});
  return cases;
}

/// Each board dies in a fork of the same settled cluster.
std::string kill_each_board(std::uint64_t seed, bool has_services) {
  Cluster& cluster = *new Cluster(seed, generate_scenario(seed, has_services));
  const std::vector<apps::App> apps = predict(cluster);
  std::string all;
  for (Board* board : cluster.boards()) {
    if (!board->is_on()) continue;
    const auto lines = test::run_in_child([&] { return kill_and_compare(cluster, *board, apps); });
    CHECK(lines.has_value(), lines.error().message);
    all += *lines;
  }
  return all;
}

std::vector<Case> check_seed(std::uint64_t seed, bool has_services = true) {
  const Result<std::string> lines =
      test::run_in_child([=] { return kill_each_board(seed, has_services); });
  std::vector<Case> cases = read_cases(lines.value_or(""));
  if (cases.empty() || std::ranges::any_of(cases, &Case::is_too_hopeful))
    ADD_FAILURE() << "TRIPOD_SEED=" << seed << (lines ? "" : ": " + lines.error().message);
  return cases;
}

void print_summary(const std::vector<Case>& cases) {
  std::map<Case, int> counts;
  for (const Case& each : cases) ++counts[each];
  std::println("{:20}{:20}{:20}", "predicted", "cause", "observed");
  for (const auto& [each, count] : counts) {
    if (!each.has_served()) continue;
    std::println("{:20}{:20}{:20}{:6}", text_of(each.predicted), each.cause, text_of(each.observed),
                 count);
  }
  std::println("{} verdicts on serving workloads: {} too hopeful, {} too cautious, {} unknown",
               std::ranges::count_if(cases, &Case::has_served),
               std::ranges::count_if(cases, &Case::is_too_hopeful),
               std::ranges::count_if(cases, &Case::is_too_cautious),
               std::ranges::count_if(cases, &Case::is_unknown));
}

/// Verdicts that promise nothing are never too hopeful, nor are those about harmless clusters.
void expect_useful_verdicts(const std::vector<Case>& cases) {
  const auto served = std::ranges::count_if(cases, &Case::has_served);
  // A cautious verdict counts again for each port, and for each workload that needs it.
  EXPECT_LE(std::ranges::count_if(cases, &Case::is_too_cautious), served / 50);
  EXPECT_LE(std::ranges::count_if(cases, &Case::is_unknown), served * 3 / 100);
  std::vector<Case> exact = cases;
  std::erase_if(exact, [](const Case& each) { return each.predicted != each.observed; });
  for (const Verdict verdict :
       {Verdict::keeps_serving, Verdict::restarts_elsewhere, Verdict::stops, Verdict::loses_data})
    EXPECT_GE(std::ranges::count(exact, verdict, &Case::predicted), served / 50)
        << text_of(verdict);
  for (const std::string_view cause :
       {"other-pods",  "replica-lost",  "failover",       "no-fencing", "slow-failover",
        "no-quorum",   "no-place",      "contested-room", "preempted",  "no-controller",
        "not-evicted", "needs-fencing", "device",         "local-path", "host-data",
        "sole-copy",   "board-address", "dependency",     "job-fails",  "port"})
    EXPECT_GE(std::ranges::count(exact, cause, &Case::cause), 5) << cause;
}

TEST(Apps, no_verdict_is_too_hopeful) {
  const std::uint64_t chosen = test::number_from_environment("TRIPOD_SEED", 0);
  const std::uint64_t first = std::max<std::uint64_t>(chosen, 1);
  const std::uint64_t count = test::seeds_to_run(chosen != 0 ? 1 : 30);
  std::vector<Case> all;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const std::vector<Case> cases = check_seed(seed);
    all.insert(all.end(), cases.begin(), cases.end());
  }
  print_summary(all);
  if (count >= seeds_for_statistics) expect_useful_verdicts(all);
}

// A change of the generator gives these seeds other clusters.
TEST(Apps, seeds_that_found_bugs) {
  check_seed(2, false);   // pods that name a dead node were evicted and replaced in a loop
  check_seed(43, false);  // the owner's NoExecute taint prevented the eviction from a dead node
  check_seed(61,
             false);  // a StatefulSet in a rollout got its new template, not the predicted old one
  check_seed(192,
             false);  // a pod that was preempted for anti-affinity came back before the preemptor
  check_seed(319,
             false);  // a pod whose volume was being made on the dead board preempted elsewhere
  check_seed(1295);   // an ephemeral volume lost its second copy together with the quorum
}

TEST(Apps, a_seed_repeats) {
  const auto trace_hash = [] {
    Cluster& cluster = *new Cluster(1, generate_scenario(1));
    kill_and_compare(cluster, *cluster.boards().back(), predict(cluster));
    return std::to_string(cluster.simulation().trace_hash());
  };
  EXPECT_EQ(test::run_in_child(trace_hash).value(), test::run_in_child(trace_hash).value());
}

}  // namespace
}  // namespace tripod::apps_sim
