#include "firmware/scheduler/configuration.h"

#include <gtest/gtest.h>

#include "firmware/scheduler/profile.h"
#include "platform/base/check.h"

namespace tripod::scheduler {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view head =
    "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";

Config read(std::string_view rest) {
  Config config;
  const auto done = read_configuration(std::string(head) + std::string(rest), config);
  CHECK(done.has_value(), done.error().message);
  return config;
}

std::string refusal(std::string_view rest) {
  Config config;
  const auto done = read_configuration(std::string(head) + std::string(rest), config);
  return done ? "accepted" : done.error().message;
}

TEST(Configuration, one_that_says_nothing_is_the_default) {
  const Config config = read("clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}\n");
  ASSERT_EQ(config.profiles.size(), 1U);
  const Profile& profile = *config.profiles[0];
  EXPECT_EQ(profile.name, "default-scheduler");
  EXPECT_EQ(profile.refuses, default_profile().refuses);
  EXPECT_EQ(profile.weights, default_profile().weights);
  EXPECT_EQ(profile.spreads.size(), 2U);
  EXPECT_EQ(config.backoff_initial, 1s);
  EXPECT_EQ(config.backoff_max, 10s);
}

TEST(Configuration, says_how_long_a_pod_waits_for_its_devices) {
  const auto with = [](std::string_view time) {
    return std::format(
        "profiles: [{{pluginConfig: [{{name: DynamicResources, "
        "args: {{bindingTimeout: {}}}}}]}}]",
        time);
  };
  EXPECT_EQ(read(with("1m30s")).profiles[0]->device_binding_timeout, 90s);
  EXPECT_TRUE(refusal(with("soon")).ends_with("must be at least 1 second"));
}

TEST(Configuration, has_profiles_by_name) {
  const Config config = read(R"(
percentageOfNodesToScore: 30
podInitialBackoffSeconds: 2
podMaxBackoffSeconds: 20
profiles:
- schedulerName: default-scheduler
- schedulerName: packer
  percentageOfNodesToScore: 70
  plugins:
    score:
      disabled: [{name: NodeResourcesBalancedAllocation}, {name: PodTopologySpread}]
      enabled: [{name: NodeResourcesFit, weight: 5}]
    postFilter:
      disabled: [{name: "*"}]
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy:
        type: RequestedToCapacityRatio
        resources: [{name: example.com/gpu, weight: 3}, {name: cpu}]
        requestedToCapacityRatio:
          shape: [{utilization: 0, score: 0}, {utilization: 100, score: 10}]
- schedulerName: plain
  plugins:
    multiPoint:
      disabled: [{name: "*"}]
      enabled: [{name: PrioritySort}, {name: DefaultBinder}, {name: NodeResourcesFit, weight: 7}]
)");
  ASSERT_EQ(config.profiles.size(), 3U);
  EXPECT_EQ(config.backoff_initial, 2s);
  EXPECT_EQ(config.backoff_max, 20s);
  EXPECT_EQ(config.profiles[0]->nodes_percent, 30);
  const Profile& packer = *config.profiles[1];
  EXPECT_EQ(packer.nodes_percent, 70);
  EXPECT_EQ(packer.weight(Plugin::node_resources_fit), 5);
  EXPECT_EQ(packer.weight(Plugin::balanced_allocation), 0);
  EXPECT_EQ(packer.weight(Plugin::pod_topology_spread), 0);
  EXPECT_EQ(packer.weight(Plugin::taint_toleration), 3);
  EXPECT_TRUE(packer.may_refuse(Plugin::pod_topology_spread));
  EXPECT_FALSE(packer.may_refuse(Plugin::default_preemption));
  EXPECT_EQ(packer.strategy.type, ScoringStrategy::Type::requested_to_capacity_ratio);
  EXPECT_EQ(packer.strategy.resources[0].weight, 3);
  EXPECT_EQ(packer.strategy.resources[1].weight, 1);
  EXPECT_EQ(packer.strategy.shape[1].score, 100);
  const Profile& plain = *config.profiles[2];
  EXPECT_EQ(plain.weight(Plugin::node_resources_fit), 7);
  EXPECT_EQ(plain.weight(Plugin::image_locality), 0);
  EXPECT_TRUE(plain.may_refuse(Plugin::node_resources_fit));
  EXPECT_FALSE(plain.may_refuse(Plugin::taint_toleration));
}

TEST(Configuration, wrong_ones_are_refused_with_the_place_and_what_is_accepted) {
  Config config;
  EXPECT_EQ(read_configuration("kind: Pod", config).error().message,
            "expected a KubeSchedulerConfiguration of apiVersion kubescheduler.config.k8s.io/v1");
  const auto profile = [](std::string_view text) {
    return refusal("profiles:\n- " + std::string(text));
  };
  EXPECT_EQ(refusal("percentageOfNodesToScore: 101"),
            "percentageOfNodesToScore: Invalid value: 101: not in valid range [0-100]");
  EXPECT_EQ(refusal("podMaxBackoffSeconds: 3\npodInitialBackoffSeconds: 4"),
            "podMaxBackoffSeconds: Invalid value: 3: must be greater than or equal to "
            "PodInitialBackoffSeconds");
  EXPECT_EQ(refusal("extenders: [{urlPrefix: http://x}]"),
            "extenders: Forbidden: this scheduler asks no other ones");
  EXPECT_EQ(profile("{schedulerNme: x}"), "unknown field \"profiles[0].schedulerNme\"");
  EXPECT_EQ(profile("{schedulerName: a}\n- {schedulerName: a}"),
            "profiles[1].schedulerName: Duplicate value: \"a\"");
  EXPECT_EQ(profile("{schedulerName: a}\n- {}"), "profiles[1].schedulerName: Required value");
  EXPECT_EQ(profile("plugins: {score: {enabled: [{name: NodeName}]}}"),
            "profiles[0].plugins.score.enabled[0].name: Unsupported value: \"NodeName\": supported "
            "values: \"TaintToleration\", \"NodeAffinity\", \"NodeResourcesFit\", "
            "\"VolumeBinding\", \"PodTopologySpread\", \"InterPodAffinity\", \"DynamicResources\", "
            "\"NodeResourcesBalancedAllocation\", "
            "\"ImageLocality\"");
  EXPECT_EQ(profile("plugins: {bind: {disabled: [{name: DefaultBinder}]}}"),
            "[profiles[0].plugins.bind.disabled: Forbidden: plugins of this point cannot be "
            "disabled, profiles[0].plugins.bind: Required value: expected DefaultBinder]");
  EXPECT_EQ(profile("pluginConfig: [{name: NodePorts}]"),
            "profiles[0].pluginConfig[0].name: Unsupported value: \"NodePorts\": supported values: "
            "\"NodeAffinity\", \"NodeResourcesFit\", \"VolumeBinding\", \"PodTopologySpread\", "
            "\"InterPodAffinity\", \"DynamicResources\", \"DefaultPreemption\", "
            "\"NodeResourcesBalancedAllocation\"");
  const auto args = [&](std::string_view plugin, std::string_view text) {
    return profile(std::format("pluginConfig: [{{name: {}, args: {}}}]", plugin, text));
  };
  EXPECT_EQ(args("InterPodAffinity", "{hardWeight: 3}"),
            "profiles[0].pluginConfig[0].args: unknown field \"hardWeight\"");
  EXPECT_EQ(args("InterPodAffinity", "{hardPodAffinityWeight: 101}"),
            "profiles[0].pluginConfig[0].args.hardPodAffinityWeight: Invalid value: 101: not in "
            "valid range [0, 100]");
  EXPECT_EQ(
      args("NodeResourcesFit", "{scoringStrategy: {type: Best}}"),
      "profiles[0].pluginConfig[0].args.scoringStrategy.type: Unsupported value: \"Best\": "
      "supported values: \"LeastAllocated\", \"MostAllocated\", \"RequestedToCapacityRatio\"");
  EXPECT_EQ(args("NodeResourcesFit", "{scoringStrategy: {type: RequestedToCapacityRatio}}"),
            "profiles[0].pluginConfig[0].args.scoringStrategy.requestedToCapacityRatio: Required "
            "value: must be specified when type is RequestedToCapacityRatio");
  EXPECT_EQ(args("PodTopologySpread",
                 "{defaultConstraints: [{maxSkew: 1, topologyKey: zone, "
                 "whenUnsatisfiable: ScheduleAnyway}]}"),
            "profiles[0].pluginConfig[0].args.defaultingType: Invalid value: \"System\": when "
            ".defaultConstraints are not empty");
  EXPECT_EQ(
      args("NodeAffinity",
           "{addedAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
           "{nodeSelectorTerms: []}}}"),
      "profiles[0].pluginConfig[0].args.addedAffinity."
      "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms: Required value: must "
      "have at least one node selector term");
}

}  // namespace
}  // namespace tripod::scheduler
