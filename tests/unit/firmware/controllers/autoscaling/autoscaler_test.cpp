#include "firmware/controllers/autoscaling/autoscaler.h"

#include "firmware/controllers/autoscaling/metrics.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

using autoscaling::History;
using autoscaling::limit;
using autoscaling::propose;
using autoscaling::Sample;

constexpr WallTime now{std::chrono::hours(500'000)};

Sample uses(std::int64_t usage) {
  return {.usage = usage, .request = 100, .unready = false};
}
Sample unknown() {
  return {.usage = {}, .request = 100, .unready = false};
}

TEST(Replicas, follow_the_usage_of_requests) {
  EXPECT_EQ(propose({uses(90), uses(90)}, 2, 50, true)->replicas, 4);
  EXPECT_EQ(propose({uses(20), uses(20), uses(20)}, 3, 50, true)->replicas, 2);
  EXPECT_EQ(propose({uses(52), uses(54)}, 2, 50, true)->replicas, 2);  // within a tenth
  EXPECT_EQ(propose({uses(90), uses(70)}, 2, 50, true)->percent, 80);
  EXPECT_EQ(propose({uses(300), uses(100)}, 2, 100, false)->replicas, 4);
}

TEST(Replicas, what_is_unknown_speaks_against_a_change) {
  EXPECT_EQ(propose({uses(10), unknown()}, 2, 50, true)->replicas, 2);
  EXPECT_EQ(propose({uses(100), unknown()}, 2, 50, true)->replicas, 2);
  EXPECT_EQ(propose({uses(300), unknown()}, 2, 50, true)->replicas, 6);
  EXPECT_FALSE(propose({unknown()}, 1, 50, true));
  EXPECT_FALSE(propose({}, 1, 50, true));
}

TEST(Replicas, an_unknown_pod_is_as_busy_as_a_target_above_its_request) {
  EXPECT_EQ(propose({uses(150), unknown(), unknown()}, 3, 300, true)->replicas, 3);
}

TEST(Replicas, each_direction_has_its_tolerance) {
  const auto tolerance = autoscaling::tolerance_of(*json::parse(
      R"({"spec":{"behavior":{"scaleUp":{"tolerance":"10m"},"scaleDown":{"tolerance":"0.6"}}}})"));
  EXPECT_EQ(propose({uses(52), uses(54)}, 2, 50, true, tolerance)->replicas, 3);
  EXPECT_EQ(propose({uses(25), uses(25)}, 2, 50, true, tolerance)->replicas, 2);
  EXPECT_EQ(propose({uses(55), uses(56)}, 2, 50, true)->replicas, 2) << "55.5 % count as 55";
}

/// What the metric says of one pod of two replicas: a number, or why there is none.
std::string reading(std::string_view metric, std::string_view answer, std::string_view spec) {
  const json::Value pod = *json::parse(std::format(R"({{"metadata":{{"name":"p"}},"spec":{0},
    "status":{{"phase":"Running","startTime":"{1}",
      "conditions":[{{"type":"Ready","status":"True","lastTransitionTime":"{1}"}}]}}}})",
                                                   spec, to_rfc3339(now - 70s)));
  const auto read =
      autoscaling::read_metric(*json::parse(metric), *json::parse(answer), {&pod, 1}, 2, {}, now);
  return read ? std::to_string(read->proposal.replicas) : read.error().message;
}

TEST(Metrics, cpu_is_held_against_all_that_a_started_pod_asks_for) {
  const auto cpu = [](std::string_view spec, std::string_view window = "15.5s") {
    return reading(
        R"({"type":"Resource","resource":{"name":"cpu",
                       "target":{"type":"Utilization","averageUtilization":50}}})",
        std::format(R"({{"items":[{{"metadata":{{"name":"p"}},"timestamp":"{}","window":"{}",
          "containers":[{{"usage":{{"cpu":"200m"}}}},{{"usage":{{"cpu":"200m"}}}}]}}]}})",
                    to_rfc3339(now), window),
        spec);
  };
  constexpr std::string_view with_sidecar =
      R"({"containers":[{"resources":{"requests":{"cpu":"0.1"}}}],
    "initContainers":[{"name":"once"},{"restartPolicy":"Always","resources":{"requests":{"cpu":"0.1"}}}]})";
  EXPECT_EQ(cpu(with_sidecar), "4");
  EXPECT_EQ(cpu(with_sidecar, "1m15s"), "did not receive metrics for any ready pods");
  EXPECT_EQ(cpu(R"({"resources":{"requests":{"cpu":"100m"}},"containers":[{"name":"c"}]})"), "8");
  EXPECT_EQ(cpu(R"({"resources":{"requests":{"cpu":"100m"}},"overhead":{"cpu":"100m"}})"), "4");
  EXPECT_EQ(cpu(R"({"resources":{"requests":{"memory":"1Gi"}},
                    "containers":[{"name":"c"},{"resources":{"requests":{"cpu":"100m"}}}]})"),
            "8");
  EXPECT_EQ(cpu(R"({"resources":{"requests":{"memory":"1Gi"}},"containers":[{"name":"c"}]})"),
            "missing pod-level request for cpu in Pod p");
  EXPECT_EQ(cpu(R"({"containers":[{"name":"c"}]})"),
            "missing request for cpu in container c of Pod p");
}

TEST(Metrics, a_value_is_borne_by_the_ready_pods_and_silence_is_not_zero) {
  constexpr std::string_view queue = R"({"type":"External","external":{"metric":{"name":"queue"},
    "target":{"type":"Value","value":"10"}}})";
  EXPECT_EQ(reading(queue, R"({"items":[{"value":"20"},{"value":"10"}]})", "{}"), "3");
  EXPECT_EQ(reading(queue, R"({"items":[]})", "{}"),
            "no metrics returned for external metric queue");
}

json::Value autoscaler(std::string_view behavior) {
  return *json::parse(
      std::format(R"({{"spec":{{"minReplicas":1,"maxReplicas":50,"behavior":{}}}}})", behavior));
}

TEST(Behavior, doubles_at_most_and_waits_before_it_shrinks) {
  const json::Value object = autoscaler("{}");
  History history;
  EXPECT_EQ(limit(object, history, 10, 40, now).replicas, 20);
  EXPECT_EQ(limit(object, history, 1, 40, now).replicas, 5);
  EXPECT_EQ(limit(object, history, 40, 60, now).limited_reason, "TooManyReplicas");
  History calm;
  EXPECT_EQ(limit(object, calm, 10, 10, now).replicas, 10);
  const auto soon = limit(object, calm, 10, 2, now + std::chrono::minutes(4));
  EXPECT_EQ(soon.replicas, 10);
  EXPECT_EQ(soon.able_reason, "ScaleDownStabilized");
  EXPECT_EQ(limit(object, calm, 10, 2, now + std::chrono::minutes(6)).replicas, 2);
}

TEST(Behavior, keeps_to_policies_over_their_period) {
  const json::Value object = autoscaler(R"({"scaleDown":{"stabilizationWindowSeconds":0,
    "policies":[{"type":"Pods","value":2,"periodSeconds":60}]},"scaleUp":{"selectPolicy":"Disabled"}})");
  History history;
  EXPECT_EQ(limit(object, history, 10, 1, now).replicas, 8);
  history.remember_scaling(10, 8, now);
  EXPECT_EQ(limit(object, history, 8, 1, now + std::chrono::seconds(30)).replicas, 8);
  EXPECT_EQ(limit(object, history, 8, 1, now + std::chrono::seconds(61)).replicas, 6);
  EXPECT_EQ(limit(object, history, 6, 9, now + std::chrono::seconds(90)).replicas, 6);
}

TEST(Behavior, without_rules_it_doubles_or_goes_to_four) {
  History history;
  EXPECT_EQ(limit(autoscaler("null"), history, 1, 40, now).replicas, 4);
  EXPECT_EQ(limit(autoscaler("null"), history, 3, 40, now).replicas, 6);
}

TEST(Behavior, a_period_begins_before_the_changes_in_both_directions) {
  History history;
  history.remember_scaling(10, 5, now);
  EXPECT_EQ(limit(autoscaler("{}"), history, 5, 40, now + 1s).replicas, 20);
}

struct AutoscalerTest : ClusterTest {
  void SetUp() override {
    api.put("replicasets", parse(R"({"metadata":{"name":"web","namespace":"default"},
      "spec":{"replicas":1,"selector":{"matchLabels":{"app":"web"}},
      "template":{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"c",
        "resources":{"requests":{"cpu":"100m"}}}]}}},"status":{"selector":"app=web"}})"));
    api.put("horizontalpodautoscalers", parse(R"({"metadata":{"name":"web","namespace":"default"},
      "spec":{"minReplicas":1,"maxReplicas":10,"scaleTargetRef":{"apiVersion":"apps/v1",
        "kind":"ReplicaSet","name":"web"},"metrics":[{"type":"Resource","resource":{"name":"cpu",
        "target":{"type":"Utilization","averageUtilization":50}}}]}})"));
  }
  /// The API in memory knows one kind of pods: their metrics stand beside their specs.
  void use_cpu(std::string_view amount) {
    for (const json::Value& pod : api.list("pods")) {
      api.modify("pods", kube::key_of(pod), [&](json::Value& object) {
        object.as_object()["containers"] =
            parse(std::format(R"([{{"name":"c","usage":{{"cpu":"{}"}}}}])", amount));
      });
    }
  }
  std::string reason(std::string_view type) {
    const json::Value* condition =
        kube::condition(*api.find("horizontalpodautoscalers", "default/web"), type);
    return condition ? std::string(json::get_string(*condition, "reason")) : "";
  }
};

TEST_F(AutoscalerTest, scales_up_when_pods_are_busy) {
  start();
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 1; }));
  use_cpu("200m");
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 4; }));
  EXPECT_EQ(count_events("SuccessfulRescale"), 1U);
  EXPECT_EQ(status("horizontalpodautoscalers", "default/web", "desiredReplicas"), 4);
  EXPECT_EQ(reason("ScalingActive"), "ValidMetricFound");
}

TEST_F(AutoscalerTest, a_new_leader_waits_a_window_before_it_shrinks) {
  api.modify("replicasets", "default/web",
             [](json::Value& object) { json::set(object, {"spec", "replicas"}, 3); });
  start();
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 3; }));
  use_cpu("1m");
  loop.run_for(4min);
  EXPECT_EQ(reason("AbleToScale"), "ScaleDownStabilized");
  loop.run_for(2min);
  EXPECT_EQ(number("replicasets", "default/web", {"spec", "replicas"}), 1);
}

TEST_F(AutoscalerTest, two_for_the_same_pods_both_stand_still) {
  json::Value other = *api.find("horizontalpodautoscalers", "default/web");
  json::set(other, {"metadata", "name"}, "other");
  api.put("horizontalpodautoscalers", std::move(other));
  start();
  ASSERT_TRUE(settle([&] { return status("replicasets", "default/web", "readyReplicas") == 1; }));
  use_cpu("200m");
  loop.run_for(1min);
  EXPECT_EQ(reason("ScalingActive"), "AmbiguousSelector");
  EXPECT_EQ(status("replicasets", "default/web", "replicas"), 1);
}

TEST_F(AutoscalerTest, asks_discovery_for_the_names_of_other_kinds) {
  api.modify("horizontalpodautoscalers", "default/web", [](json::Value& object) {
    json::ensure_array(object, {"spec", "metrics"}).push_back(parse(R"({"type":"Object","object":{
      "describedObject":{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","name":"s"},
      "metric":{"name":"hits","selector":{"matchLabels":{"verb":"GET"}}},
      "target":{"type":"Value","value":"1"}}})"));
  });
  std::string asked;
  api.intercept = [&](const http::RequestHead& head) {
    if (head.path.contains("custom.metrics")) asked = head.path + " " + head.query;
    return 0;
  };
  start();
  ASSERT_TRUE(settle([&] { return !reason("ScalingActive").empty(); }));
  EXPECT_EQ(asked,
            "/apis/custom.metrics.k8s.io/v1beta1/namespaces/default/"
            "endpointslices.discovery.k8s.io/s/hits labelSelector=&metricLabelSelector=verb%3DGET");
  const json::Value& known = *api.find("horizontalpodautoscalers", "default/web");
  EXPECT_EQ(json::get_array(known, "status", "currentMetrics")->size(), 2U)
      << "each keeps its place";
}

TEST_F(AutoscalerTest, changes_nothing_without_metrics_and_says_why) {
  api.intercept = [](const http::RequestHead& head) {
    return head.path.contains("metrics.k8s.io") ? 404 : 0;
  };
  start();
  ASSERT_TRUE(settle([&] { return reason("ScalingActive") == "FailedGetResourceMetric"; }));
  EXPECT_EQ(reason("AbleToScale"), "SucceededGetScale");
  EXPECT_EQ(status("replicasets", "default/web", "replicas"), 1);
}

TEST_F(AutoscalerTest, scales_to_zero_and_back) {
  api.modify("horizontalpodautoscalers", "default/web", [](json::Value& object) {
    json::set(object, {"spec", "minReplicas"}, 0);
    json::set(object, {"spec", "metrics"}, parse(R"([{"type":"External","external":{
      "metric":{"name":"queue"},"target":{"type":"AverageValue","averageValue":"10"}}}])"));
  });
  const auto scales_to = [&](int replicas, std::string_view queue) {
    api.put("queue",
            json::Object{{"metadata", json::Object{{"name", "q"}, {"namespace", "default"}}},
                         {"value", queue}});
    return settle([&] { return status("replicasets", "default/web", "replicas") == replicas; },
                  7min);
  };
  start();
  ASSERT_TRUE(scales_to(2, "20"));
  ASSERT_TRUE(scales_to(0, "0"));
  EXPECT_EQ(reason("ScaledToZero"), "ScaledToZero");
  ASSERT_TRUE(scales_to(3, "30"));
  EXPECT_EQ(reason("ScaledToZero"), "NotScaledToZero");
  api.modify("replicasets", "default/web",
             [](json::Value& object) { json::set(object, {"spec", "replicas"}, 0); });
  loop.run_for(2min);
  EXPECT_EQ(number("replicasets", "default/web", {"spec", "replicas"}), 0) << "as its owner wants";
  EXPECT_EQ(reason("ScalingActive"), "ScalingDisabled");
}

}  // namespace
}  // namespace tripod::controllers
