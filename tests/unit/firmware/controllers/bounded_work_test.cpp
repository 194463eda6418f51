// Users choose how many objects an owner wants and how large each is. No decision may hold the
// product, and no number of seconds may overflow.

#include "firmware/controllers/devices/resource_claims.h"
#include "firmware/controllers/endpoints/endpoints.h"
#include "firmware/controllers/endpoints/mirroring.h"
#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/shell/write_budget.h"
#include "firmware/controllers/workloads/daemon_set/daemon_set.h"
#include "firmware/controllers/workloads/jobs/cron_job.h"
#include "firmware/controllers/workloads/jobs/job.h"
#include "firmware/controllers/workloads/replica_set.h"
#include "firmware/controllers/workloads/revisions.h"
#include "firmware/controllers/workloads/stateful_set/stateful_set.h"
#include "platform/json/items.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

constexpr std::size_t large_bytes = 300'000;
constexpr std::size_t large_per_decision = WriteBudget::bytes_max / large_bytes + 1;
const WallTime now = *parse_rfc3339("2026-12-20T10:00:00Z");

json::Value large_text() {
  return json::Value(std::string(large_bytes, 'x'));
}

kube::ObjectPtr shared(json::Value value) {
  return std::make_shared<const json::Value>(std::move(value));
}

bool never_taken(const std::string&) {
  return false;
}

/// An owner of any kind of workload, with `spec` added.
json::Value workload(std::string_view spec, bool large = true) {
  json::Value owner =
      ClusterTest::parse(R"({"metadata":{"name":"w","namespace":"default","uid":"w"},
    "spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
    "spec":{"containers":[{"name":"c","image":"a"}]}}}})");
  json::merge_over(*json::find(owner, "spec"), ClusterTest::parse(spec));
  if (large) json::set(owner, {"spec", "template", "metadata", "annotations", "x"}, large_text());
  return owner;
}

std::size_t creations(const Decision& decision, const kube::Resource& resource) {
  return static_cast<std::size_t>(std::ranges::count_if(decision.writes, [&](const Write& write) {
    return write.verb == Write::Verb::create && write.resource == resource;
  }));
}

std::vector<kube::ObjectPtr> first_revision(const kube::Resource& resource,
                                            const json::Value& owner) {
  return {shared(sort_revisions(resource, owner, {}, never_taken).writes.at(0).body)};
}

Decision decide_stateful_set(const json::Value& owner) {
  return reconcile_stateful_set({.owner = shared(owner),
                                 .pods = {},
                                 .revisions = first_revision(kube::resources::stateful_sets, owner),
                                 .claim = [](const std::string&) { return kube::ObjectPtr(); },
                                 .revision_taken = never_taken},
                                now);
}

TEST(BoundedDecision, replica_set) {
  for (const bool large : {true, false}) {
    const Decision decision =
        reconcile_replicas({.resource = kube::resources::replica_sets,
                            .owner = shared(workload(R"({"replicas":2147483647})", large)),
                            .name_taken = never_taken},
                           now);
    EXPECT_EQ(creations(decision, kube::resources::pods),
              large ? large_per_decision : WriteBudget::writes_max);
  }
}

TEST(BoundedDecision, job_reports_only_the_pods_that_it_makes) {
  for (const std::string_view mode : {"Indexed", "NonIndexed"}) {
    json::Value job = workload(R"({"parallelism":100000,"completions":2147483647})");
    json::set(job, {"spec", "completionMode"}, json::Value(mode));
    const Decision decision = reconcile_job({.owner = shared(job), .pod_taken = never_taken}, now);
    EXPECT_EQ(creations(decision, kube::resources::pods), large_per_decision);
    EXPECT_EQ(json::get_int(decision.writes.back().body, "status", "active"), large_per_decision);
  }
}

TEST(BoundedDecision, daemon_set) {
  const json::Value owner = workload("{}");
  DaemonSetView view{.owner = shared(owner),
                     .revisions = first_revision(kube::resources::daemon_sets, owner),
                     .pod_taken = never_taken,
                     .revision_taken = never_taken};
  for (int i = 0; i < 30; ++i)
    view.nodes.push_back(shared(kube::make_object({"", "v1", "Node"}, "", std::to_string(i))));
  EXPECT_EQ(creations(reconcile_daemon_set(view, now), kube::resources::pods), large_per_decision);
}

TEST(BoundedDecision, stateful_set_and_its_claims) {
  constexpr std::string_view spec = R"({"replicas":2147483647,"podManagementPolicy":"Parallel"})";
  EXPECT_EQ(creations(decide_stateful_set(workload(spec)), kube::resources::pods),
            large_per_decision);

  json::Value owner = workload(spec, false);
  json::Value claim = kube::make_object({"", "v1", "PersistentVolumeClaim"}, "", "data");
  json::set(claim, {"metadata", "annotations", "x"}, large_text());
  json::ensure_array(owner, {"spec", "volumeClaimTemplates"}).push_back(claim);
  EXPECT_EQ(creations(decide_stateful_set(owner), kube::resources::claims), large_per_decision);
}

TEST(BoundedDecision, resource_claims_of_one_template) {
  kube::Store templates;
  json::Value source =
      kube::make_object({"resource.k8s.io", "v1", "ResourceClaimTemplate"}, "default", "t");
  json::set(source, {"spec", "metadata", "annotations", "x"}, large_text());
  templates.put(source);
  json::Value pod = kube::make_object({"", "v1", "Pod"}, "default", "p");
  for (int i = 0; i < 30; ++i) {
    json::ensure_array(pod, {"spec", "resourceClaims"})
        .push_back(json::Object{{"name", std::to_string(i)}, {"resourceClaimTemplateName", "t"}});
  }
  EXPECT_EQ(creations(make_resource_claims(pod, templates, kube::Store()), resource_claims),
            large_per_decision);
}

constexpr std::size_t large_slices_max = SliceBudget::bytes_max / large_bytes + 1;

TEST(BoundedDecision, mirrored_slices) {
  json::Value endpoints = kube::make_object({"", "v1", "Endpoints"}, "default", "s");
  json::set(endpoints, {"metadata", "annotations", "x"}, large_text());
  for (int i = 0; i < 100; ++i) {
    json::ensure_array(endpoints, {"subsets"})
        .push_back(ClusterTest::parse(R"({"addresses":[{"ip":"10.0.0.1"}]})"));
  }
  const Decision decision = mirror_endpoints(
      {.endpoints = shared(endpoints),
       .service = shared(kube::make_object({"", "v1", "Service"}, "default", "s"))},
      100);
  EXPECT_EQ(decision.writes.size(), large_slices_max);
  ASSERT_EQ(decision.notes.size(), 1U);
  EXPECT_EQ(decision.notes[0].reason, "TooManyEndpointSlices");
}

TEST(BoundedDecision, slices_of_pods_that_each_have_another_port) {
  json::Value service = ClusterTest::parse(R"({"metadata":{"name":"s","namespace":"default"},
    "spec":{"selector":{"a":"b"},"ports":[{"port":80,"targetPort":"web"}]}})");
  json::ensure_array(service, {"spec", "ports"})[0].as_object()["appProtocol"] = large_text();
  ServiceView view{.service = shared(service)};
  for (int i = 1; i <= 100; ++i) {
    view.pods.push_back(shared(ClusterTest::parse(std::format(
        R"({{"spec":{{"containers":[{{"ports":[{{"name":"web","containerPort":{0}}}]}}]}},
            "status":{{"podIP":"10.0.0.{0}"}}}})",
        i))));
  }
  const Decision decision = reconcile_endpoints(view, 100);
  EXPECT_EQ(creations(decision, kube::resources::endpoint_slices), large_slices_max);
  EXPECT_LT(json::items_of(decision.writes[0].body, "subsets").size(), 10U);
  EXPECT_EQ(decision.notes.size(), 1U);
}

TEST(BoundedDecision, old_revisions_are_held_without_their_templates) {
  constexpr const kube::Resource& resource = kube::resources::daemon_sets;
  kube::Store store;
  add_ownership_indexes(store);
  json::Value owner = workload("{}");
  for (int i = 0; i < 5; ++i) {
    json::set(owner, {"spec", "template", "spec", "priority"}, i);
    store.put(*first_revision(resource, owner)[0]);
  }
  std::size_t bytes = 0;
  const auto held = revision_candidates(store, resource, owner);
  for (const kube::ObjectPtr& revision : held) bytes += json::memory_bytes(*revision);
  EXPECT_EQ(held.size(), 5U);
  EXPECT_EQ(bytes / large_bytes, 1U);
}

TEST(BoundedDecision, nothing_is_made_that_the_selector_excludes) {
  const auto excluding = [](std::string_view label) {
    json::Value owner = workload(R"({"completions":1,"completionMode":"Indexed"})", false);
    json::ensure_array(owner, {"spec", "selector", "matchExpressions"})
        .push_back(json::Object{{"key", label}, {"operator", "DoesNotExist"}});
    return shared(std::move(owner));
  };
  const auto revised = excluding("controller.kubernetes.io/hash");
  json::Value daemons = *excluding("pod-template-generation");
  kube::set_annotation(daemons, "deprecated.daemonset.template.generation", "1");
  for (const Decision& decision :
       {reconcile_stateful_set({.owner = revised, .revision_taken = never_taken}, now),
        reconcile_daemon_set({.owner = revised, .revision_taken = never_taken}, now),
        reconcile_daemon_set({.owner = shared(daemons),
                              .revisions = first_revision(kube::resources::daemon_sets, daemons)},
                             now),
        reconcile_job({.owner = excluding("batch.kubernetes.io/job-completion-index"),
                       .pod_taken = never_taken},
                      now)}) {
    EXPECT_EQ(creations(decision, kube::resources::pods), 0U);
    EXPECT_EQ(creations(decision, kube::resources::controller_revisions), 0U);
    EXPECT_FALSE(decision.again_after);
    ASSERT_EQ(decision.notes.size(), 1U);
    EXPECT_EQ(decision.notes[0].reason, "FailedCreate");
  }
}

TEST(HugeSeconds, a_job_is_far_from_its_deadline) {
  for (const std::int64_t seconds : {std::int64_t{10'000'000'000'000}, std::int64_t{INT64_MAX}}) {
    json::Value job = workload("{}", false);
    json::set(job, {"spec", "activeDeadlineSeconds"}, seconds);
    const Decision decision = reconcile_job({.owner = shared(job), .pod_taken = never_taken}, now);
    EXPECT_EQ(creations(decision, kube::resources::pods), 1U);
    EXPECT_GT(decision.again_after, std::chrono::years(50));
  }
}

TEST(HugeSeconds, a_cron_job_is_within_its_starting_deadline) {
  json::Value cron = ClusterTest::parse(R"({"metadata":{"name":"c","namespace":"default"},
    "spec":{"schedule":"* * * 1 *"},"status":{"lastScheduleTime":"0001-01-01T00:00:00Z"}})");
  for (const std::int64_t seconds : {std::int64_t{10'000'000'000'000}, std::int64_t{INT64_MAX}}) {
    json::set(cron, {"spec", "startingDeadlineSeconds"}, seconds);
    const Decision decision = reconcile_cron_job(cron, {}, now);
    ASSERT_EQ(creations(decision, kube::resources::jobs), 1U);
    EXPECT_EQ(kube::annotation(decision.writes.back().body,
                               "batch.kubernetes.io/cronjob-scheduled-timestamp"),
              "2026-01-31T23:59:00Z");
  }
}

TEST(HugeSeconds, a_pod_that_is_ready_since_the_far_future_is_not_available) {
  const json::Value pod = ClusterTest::parse(R"({"status":{"conditions":[{"type":"Ready",
    "status":"True","lastTransitionTime":"9999-01-01T00:00:00Z"}]}})");
  std::optional<Duration> wait;
  EXPECT_FALSE(kube::is_pod_available(pod, 5s, now, &wait));
  EXPECT_EQ(wait, std::chrono::seconds(3'155'760'000));
}

struct BoundedWorkTest : ClusterTest {};

TEST_F(BoundedWorkTest, later_decisions_make_the_rest) {
  json::Value set = workload(R"({"replicas":1,"podManagementPolicy":"Parallel"})", false);
  constexpr std::size_t count = large_per_decision + 2;
  for (std::size_t i = 0; i < count; ++i) {
    json::Value claim =
        kube::make_object({"", "v1", "PersistentVolumeClaim"}, "", std::to_string(i));
    json::set(claim, {"metadata", "annotations", "x"}, large_text());
    json::ensure_array(set, {"spec", "volumeClaimTemplates"}).push_back(std::move(claim));
  }
  api.put("statefulsets", set);
  std::size_t claims_before_pod = 0;
  bool has_pod = false;
  api.observe = [&](std::string_view type, std::string_view kind, const json::Value&) {
    has_pod = has_pod || type == "pods";
    claims_before_pod += !has_pod && type == "persistentvolumeclaims" && kind == "ADDED";
  };
  start();
  EXPECT_TRUE(loop.run_until([&] { return has_pod; }, 30s));
  EXPECT_EQ(claims_before_pod, count);
  api.observe = {};
}

TEST_F(BoundedWorkTest, large_pods_of_all_owners_share_one_limit) {
  Config config = patient();
  config.pod_memory_bytes_max = 100'000;
  const auto make = [&](std::string_view name, std::size_t bytes) {
    json::Value set = workload(R"({"replicas":5})", false);
    json::set(set, {"metadata", "name"}, json::Value(name));
    json::set(set, {"spec", "template", "metadata", "annotations", "x"},
              json::Value(std::string(bytes, 'x')));
    const std::string uid(kube::uid_of(api.put("replicasets", std::move(set))));
    loop.run_for(10s);
    return api.most_pods[uid];
  };
  start("a", config);
  EXPECT_EQ(make("first", 30'000), 3);
  EXPECT_EQ(make("second", 30'000), 1);
  EXPECT_EQ(make("small", 1), 5);
  const json::Value* failure =
      kube::condition(*api.find("replicasets", "default/first"), "ReplicaFailure");
  ASSERT_NE(failure, nullptr);
  EXPECT_TRUE(json::get_string(*failure, "message").contains("no room for more large pods"));
}

TEST_F(BoundedWorkTest, replicas_without_end_stop_at_the_limit) {
  Config config = patient();
  config.pod_memory_bytes_max = 30 * PodMemory::object_bytes_min;
  json::Value owner = workload(R"({"replicas":2147483647})", false);
  api.put("deployments", owner);
  start("a", config);
  loop.run_for(10s);
  EXPECT_GT(count_events("FailedCreate"), 0U);
  const std::size_t first = api.list("pods").size();
  EXPECT_GE(first, 30U);
  EXPECT_LE(first, 40U) << "the batch that reaches the limit is sent whole";
  json::set(owner, {"metadata", "name"}, "second");
  api.put("deployments", owner);
  loop.run_for(10s);
  EXPECT_GT(api.list("pods").size(), first);
  EXPECT_LE(api.list("pods").size(), 55U);
}

TEST_F(BoundedWorkTest, claims_do_not_run_ahead_of_pods_that_are_refused) {
  json::Value set = workload(R"({"replicas":100,"podManagementPolicy":"Parallel"})", false);
  json::Value claim = kube::make_object({"", "v1", "PersistentVolumeClaim"}, "", "data");
  json::set(claim, {"metadata", "annotations", "x"}, large_text());
  json::ensure_array(set, {"spec", "volumeClaimTemplates"}).push_back(std::move(claim));
  api.put("statefulsets", set);
  api.intercept = [](const http::RequestHead& head) {
    return head.method == "POST" && head.path.ends_with("/pods") ? 403 : 0;
  };
  start();
  loop.run_for(1s);
  EXPECT_EQ(api.list("persistentvolumeclaims").size(), large_per_decision);
}

}  // namespace
}  // namespace tripod::controllers
