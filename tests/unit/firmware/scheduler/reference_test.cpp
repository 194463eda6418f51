// Random clusters and pods: the scheduler and the reference must say the same, plugin by plugin.
// TRIPOD_SEEDS=100000 runs so many.

#include "tests/unit/firmware/scheduler/reference.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "firmware/scheduler/configuration.h"
#include "firmware/scheduler/place.h"
#include "firmware/scheduler/plugins/scores.h"
#include "tests/unit/firmware/scheduler/generator.h"

namespace tripod::scheduler {
namespace {

using json::Value;

reference::PluginScores by_plugin(const std::vector<Scores>& scores) {
  reference::PluginScores named;
  for (const Scores& each : scores) {
    named["TaintToleration"].push_back(each.taint_toleration);
    named["NodeAffinity"].push_back(each.node_affinity);
    named["PodTopologySpread"].push_back(each.topology_spread);
    named["InterPodAffinity"].push_back(each.pod_affinity);
    named["NodeResourcesFit"].push_back(each.resources_fit);
    named["NodeResourcesBalancedAllocation"].push_back(each.balanced_allocation);
    named["ImageLocality"].push_back(each.image_locality);
  }
  return named;
}

/// With upstream's default weights, unless the profile has others.
std::int64_t total(const reference::PluginScores& scores, std::size_t node, const Value& profile) {
  std::map<std::string, std::int64_t> weights{{"TaintToleration", 3},
                                              {"NodeAffinity", 2},
                                              {"PodTopologySpread", 2},
                                              {"InterPodAffinity", 2}};
  for (std::string_view list : {"enabled", "disabled"}) {
    const json::Array* plugins = json::get_array(profile, "plugins", "score", list);
    for (const Value& each : plugins ? *plugins : json::Array())
      weights[std::string(json::get_string(each, "name"))] =
          json::get_int(each, "weight").value_or(0);
  }
  std::int64_t sum = 0;
  for (const auto& [plugin, each] : scores)
    sum += each[node] * (weights.contains(plugin) ? weights.at(plugin) : 1);
  return sum;
}

struct Found {
  bool placed = false;
  bool compared_scores = false;
};

Found compare(std::uint64_t seed) {
  Generator random(seed);
  const reference::Cluster cluster = random.cluster();
  const Value pod = random.pod("new");
  // Half of them without a file.
  Value told = json::Object();
  Config config;
  config.profiles.push_back(std::make_shared<const Profile>());
  if (seed % 2 == 0) {
    const Value file = random.configuration();
    const auto read = read_configuration(json::serialize(file), config);
    CHECK(read.has_value(), read.error().message);
    told = (*json::get_array(file, "profiles"))[0];
  }
  const Profile& profile = *config.profiles[0];
  Nodes nodes;
  for (const Value& node : cluster.nodes)
    nodes[std::string(json::get_string(node, "metadata", "name"))].read(node);
  for (const Value& each : cluster.pods) {
    PodInfo info = PodInfo::parse(each);
    const std::string node = info.node_name;
    info.settle();
    nodes[node].place(std::make_shared<const PodInfo>(std::move(info)));
  }
  std::map<std::string, int> reasons;
  std::vector<Value> feasible;
  for (const Value& node : cluster.nodes) {
    const auto objections = reference::filter(cluster, node, pod, told);
    for (const std::string& reason : objections) ++reasons[reason];
    if (objections.empty()) feasible.push_back(node);
  }
  const PodInfo info = PodInfo::parse(pod);
  const Placement placement = place(nodes, info, seed, {.profile = &profile});
  if (feasible.empty()) {
    EXPECT_EQ(placement.node, "");
    EXPECT_EQ(placement.reasons, reasons);
    return {};
  }
  std::vector<const NodeInfo*> same;
  for (const Value& node : feasible)
    same.push_back(&nodes.find(json::get_string(node, "metadata", "name"))->second);
  const reference::PluginScores expected = reference::score(cluster, feasible, pod, told);
  const NamespaceLabels none;
  EXPECT_EQ(by_plugin(score(nodes, same, info, Neighbours(nodes, info, none, profile), profile)),
            expected);
  std::int64_t most = 0;
  std::set<std::string> best;
  for (std::size_t i = 0; i < feasible.size(); ++i) {
    if (total(expected, i, told) > most) best.clear();
    most = std::max(most, total(expected, i, told));
    if (total(expected, i, told) == most) best.insert(same[i]->name);
  }
  EXPECT_TRUE(best.contains(placement.node)) << placement.node;
  return {.placed = true, .compared_scores = feasible.size() > 1};
}

TEST(Reference, says_the_same_of_random_clusters) {
  const char* setting = std::getenv("TRIPOD_SEEDS");
  const std::uint64_t seeds = setting ? std::strtoull(setting, nullptr, 10) : 3000;
  std::uint64_t placed = 0;
  std::uint64_t scored = 0;
  for (std::uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(std::format("seed {}", seed));
    const Found found = compare(seed);
    placed += found.placed;
    scored += found.compared_scores;
  }
  // Both answers must have been common.
  EXPECT_GT(placed, seeds / 4);
  EXPECT_LT(placed, seeds);
  EXPECT_GT(scored, seeds / 8);
}

/// Without constraints of its own, the pods of a set spread over nodes.
TEST(Reference, a_hundred_replicas_lie_34_33_33) {
  Nodes nodes;
  for (int i = 1; i <= 3; ++i) {
    nodes[std::format("n{}", i)].read(*json::parse(std::format(
        R"({{"metadata":{{"name":"n{0}","labels":{{"kubernetes.io/hostname":"n{0}"}}}},
        "status":{{"allocatable":{{"cpu":"16","memory":"64Gi","pods":"110"}}}}}})",
        i)));
  }
  for (int i = 0; i < 100; ++i) {
    PodInfo pod =
        PodInfo::parse(*json::parse(std::format(R"({{"metadata":{{"name":"p{0}","uid":"{0}",
      "ownerReferences":[{{"uid":"set","controller":true}}]}},"spec":{{"containers":[{{}}]}}}})",
                                                i)));
    const std::string node = place(nodes, pod, 7).node;
    ASSERT_NE(node, "");
    nodes[node].place(std::make_shared<const PodInfo>(std::move(pod)));
  }
  std::vector<std::int64_t> counts;
  for (const auto& [name, node] : nodes) counts.push_back(node.pods);
  std::ranges::sort(counts);
  EXPECT_EQ(counts, (std::vector<std::int64_t>{33, 33, 34}));
}

}  // namespace
}  // namespace tripod::scheduler
