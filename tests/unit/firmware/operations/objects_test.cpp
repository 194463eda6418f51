#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/backup/namespaces/claim_plan.h"
#include "firmware/claims/objects/clean.h"
#include "firmware/claims/objects/rename.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations::objects {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

json::Value from_yaml(std::string_view text) {
  return yaml::parse(text).value().value;
}

/// `type`: "apps/v1 Deployment". It is in the namespace shop, and its uid is its name.
json::Value saved_object(std::string_view type, std::string_view name,
                         std::string_view more = "{}") {
  json::Value object = from_yaml(std::format(
      "{{apiVersion: {0}, kind: {1}, metadata: {{namespace: shop, name: {2}, uid: {2}}}}}",
      type.substr(0, type.find(' ')), type.substr(type.find(' ')), name));
  json::merge_over(object, from_yaml(more));
  return object;
}

std::string controlled_by(std::string_view kind, std::string_view name) {
  return std::format(
      "metadata: {{ownerReferences: [{{kind: {0}, name: {1}, uid: {1}, controller: true}}]}}", kind,
      name);
}

/// For a cluster that serves all these kinds.
std::vector<PlannedObject> plan_for(const std::vector<json::Value>& saved,
                                    Destination cluster = {}) {
  for (const json::Value& object : saved)
    cluster.kinds[versioned_kind(object)] = {text_at(object, "apiVersion"), "things"};
  return plan_objects(saved, cluster, {});
}

std::vector<std::string> names_with(const std::vector<PlannedObject>& plan, Action action) {
  std::vector<std::string> names;
  for (const PlannedObject& each : plan) {
    if (each.action == action) names.emplace_back(kube::name_of(each.saved));
  }
  return names;
}

TEST(ObjectPlan, data_precede_pods_and_dependents_precede_their_operator) {
  const auto plan = plan_for(
      {saved_object("v1 ResourceQuota", "quota"), saved_object("a.test/v1 Cluster", "db"),
       saved_object("a.test/v1 Shard", "shard", controlled_by("Cluster", "db")),
       saved_object("apps/v1 StatefulSet", "set"),
       saved_object("v1 PersistentVolumeClaim", "claim", controlled_by("StatefulSet", "set")),
       saved_object("v1 Secret", "cycle", controlled_by("Secret", "cycle")),
       saved_object("v1 ServiceAccount", "robot")});
  EXPECT_THAT(names_with(plan, Action::create),
              ElementsAre("robot", "cycle", "claim", "set", "shard", "db", "quota"));
  EXPECT_TRUE(json::equal(*json::find(plan[2].object, "metadata"),
                          from_yaml("{namespace: shop, name: claim}")));
}

TEST(ObjectPlan, leaves_out_what_controllers_make_and_what_is_over) {
  const std::string deleting = "metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}";
  const auto plan = plan_for(
      {saved_object("v1 Pod", "replica", controlled_by("ReplicaSet", "set")),
       saved_object("apps/v1 ReplicaSet", "set", controlled_by("Deployment", "web")),
       saved_object("batch/v1 Job", "nightly", controlled_by("CronJob", "cron")),
       saved_object("v1 Service", "web", "spec: {selector: {a: b}}"),
       saved_object("v1 Endpoints", "web"), saved_object("v1 Endpoints", "nas"),
       saved_object("v1 Pod", "done", "status: {phase: Succeeded}"),
       saved_object("v1 Secret", "deleted", deleting),
       saved_object("v1 PersistentVolumeClaim", "mounted", deleting),
       saved_object("v1 PersistentVolumeClaim", "scratch", controlled_by("Pod", "replica"))});
  EXPECT_THAT(names_with(plan, Action::create), ElementsAre("mounted", "web", "nas"));
  EXPECT_THAT(names_with(plan, Action::omit), ElementsAre("deleted", "scratch", "done"));
}

TEST(ObjectPlan, changes_only_what_an_interrupted_run_has_made) {
  Destination cluster;
  for (const json::Value& each :
       {saved_object("v1 Secret", "theirs"),
        saved_object("v1 Secret", "ours", "metadata: {managedFields: [{manager: tripod-restore}]}"),
        saved_object("v1 Secret", "going", "metadata: {deletionTimestamp: soon}")})
    cluster.existing[identity_of(each)] = each;
  const auto plan =
      plan_for({saved_object("v1 Secret", "theirs"), saved_object("v1 Secret", "ours"),
                saved_object("v1 Secret", "going")},
               cluster);
  EXPECT_THAT(names_with(plan, Action::keep), ElementsAre("theirs"));
  EXPECT_THAT(names_with(plan, Action::finish), ElementsAre("ours"));
  EXPECT_THAT(names_with(plan, Action::refuse), ElementsAre("going"));
}

TEST(ObjectPlan, a_failed_job_is_created_suspended_and_a_pod_keeps_only_its_authors_node) {
  const auto plan =
      plan_for({saved_object("batch/v1 Job", "job",
                             "status: {conditions: [{type: Failed, status: 'True'}]}"),
                saved_object("v1 Pod", "pinned",
                             "{spec: {nodeName: a}, metadata: {managedFields: [{fieldsV1: "
                             "{'f:spec': {'f:nodeName': {}}}}]}}"),
                saved_object("v1 Pod", "scheduled", "spec: {nodeName: a}")});
  EXPECT_TRUE(json::get_bool(plan[0].object, "spec", "suspend"));
  EXPECT_EQ(
      plan[0].status,
      from_yaml(
          "conditions: [{type: FailureTarget, status: 'True'}, {type: Failed, status: 'True'}]"));
  EXPECT_EQ(text_at(plan[1].object, "spec", "nodeName"), "a");
  EXPECT_EQ(text_at(plan[2].object, "spec", "nodeName"), "");
}

TEST(ObjectPlan, a_service_loses_only_what_is_taken_and_then_comes_last) {
  const auto service = [](std::string_view name, int ip, int port, int address) {
    return saved_object(
        "v1 Service", name,
        std::format("{{spec: {{type: LoadBalancer, clusterIPs: [10.{0}.0.5], loadBalancerIP: "
                    "192.0.2.{2}, ports: [{{nodePort: {1}}}]}}, status: {{loadBalancer: {{ingress: "
                    "[{{ip: 192.0.2.{2}}}]}}}}}}",
                    ip, port, address));
  };
  const Destination cluster{
      .addresses = {.services = {service("other", 96, 30001, 1)},
                    .cluster_ranges = {kube::parse_cidr("10.96.0.0/12").value()},
                    .pool = controllers::AddressPool::parse({"192.0.2.1-192.0.2.9"}).value()}};
  const auto plan = plan_for(
      {service("a", 96, 30001, 1), service("b", 43, 30002, 77), service("c", 97, 30003, 3)},
      cluster);
  ASSERT_THAT(names_with(plan, Action::create), ElementsAre("c", "b", "a"));
  EXPECT_TRUE(json::equal(*json::find(plan[0].object, "spec"), *json::find(plan[0].saved, "spec")));
  EXPECT_TRUE(json::equal(plan[0].status, *json::find(plan[0].saved, "status")));
  EXPECT_TRUE(json::equal(*json::find(plan[2].object, "spec"),
                          from_yaml("{type: LoadBalancer, ports: [{}]}")));
  EXPECT_TRUE(plan[2].status.is_null());
  EXPECT_THAT(plan[1].notes, ElementsAre(HasSubstr("10.43.0.5"), HasSubstr("192.0.2.77")));
}

TEST(NamespaceRename, changes_only_references_to_that_namespace) {
  const auto binding = [](std::string_view own) {
    return saved_object(
        "rbac.authorization.k8s.io/v1 RoleBinding", "shop",
        std::format("{{metadata: {{namespace: {0}}}, subjects: [{{name: shop, namespace: {0}}}, "
                    "{{namespace: shop2}}, {{name: 'system:serviceaccount:{0}:shop'}}, {{name: "
                    "'system:serviceaccounts:{0}'}}, {{name: 'system:node:shop'}}]}}",
                    own));
  };
  const auto policy = [](std::string_view own) {
    return saved_object(
        "networking.k8s.io/v1 NetworkPolicy", "p",
        std::format("{{metadata: {{namespace: {0}}}, spec: {{egress: [{{to: [{{namespaceSelector: "
                    "{{matchLabels: {{kubernetes.io/metadata.name: {0}, team: shop}}}}}}]}}]}}}}",
                    own));
  };
  for (const auto make : {+binding, +policy}) {
    json::Value object = make("shop");
    ASSERT_TRUE(rename_namespace(object, {"shop", "copy"}));
    EXPECT_EQ(json::serialize(object), json::serialize(make("copy")));
    EXPECT_THAT(ties_to_original(object, "shop"), IsEmpty());
  }
}

TEST(NamespaceRename, reports_what_it_cannot_change) {
  json::Value secret =
      saved_object("v1 Secret", "sh.helm.release.v1.a.v1", "metadata: {labels: {owner: helm}}");
  json::set(secret, {"data", "release"}, json::Value(to_base64("db.shop.svc")));
  EXPECT_FALSE(rename_namespace(secret, {"shop", "copy"}));
  EXPECT_THAT(ties_to_original(secret, "shop"), ElementsAre(HasSubstr("still refers")));
  const json::Value flux = saved_object("kustomize.toolkit.fluxcd.io/v1 Kustomization", "all",
                                        "spec: {targetNamespace: shop}");
  EXPECT_TRUE(manages_namespace(flux, "shop"));
  EXPECT_FALSE(manages_namespace(flux, "other") || manages_namespace(secret, "shop"));
}

TEST(SavedNamespace, reads_protobuf_and_names_what_it_cannot_read) {
  const json::Value service = saved_object("v1 Service", "web");
  const SavedNamespace saved = decode_namespace(
      {{"/registry/services/specs/shop/web", kube::protobuf::encode(service).value()},
       {"/registry/secrets/shop/sealed", "k8s:enc:aesgcm:v1:lost:abc"},
       {"/registry/secrets/shop/web", json::serialize(service)},
       {"/registry/secrets/shop2/other", "damaged"}},
      {}, "shop");
  ASSERT_EQ(saved.objects.size(), 1U);
  EXPECT_EQ(identity_of(saved.objects[0]), "Service/shop/web");
  EXPECT_THAT(saved.unreadable,
              ElementsAre(testing::Key("Secret/sealed"), testing::Key("Secret/web")));
}

class ReplicatedClaimPlan : public testing::Test {
 protected:
  ReplicatedClaimPlan() {
    backup_.saved.volumes["old"] =
        saved_object("v1 PersistentVolume", "old",
                     "spec: {claimRef: {namespace: shop, name: db, uid: db}, csi: {driver: "
                     "replicated.tripod.dev, volumeHandle: old}}");
  }
  std::optional<ClaimData> data() {
    auto plan = plan_for({saved_object("v1 PersistentVolumeClaim", "db",
                                       "spec: {storageClassName: fast, volumeName: old}")});
    const auto claim = plan_claim(plan[0], nullptr, facts_, "unused");
    return claim ? std::optional(claim->data) : std::nullopt;
  }

  NamespaceBackup backup_;
  ClaimFacts facts_{.backup = &backup_,
                    .images = {{"old", "shop/db"}},
                    .classes = {saved_object("storage.k8s.io/v1 StorageClass", "fast",
                                             "provisioner: replicated.tripod.dev")}};
};

TEST_F(ReplicatedClaimPlan, is_refused_while_a_pod_waits_for_it) {
  EXPECT_EQ(data(), ClaimData::restored);
  facts_.pods = {
      saved_object("v1 Pod", "app", "spec: {volumes: [{persistentVolumeClaim: {claimName: db}}]}")};
  EXPECT_EQ(data(), std::nullopt);
}

TEST_F(ReplicatedClaimPlan, loses_data_only_if_an_interrupted_restore_has_made_its_volume) {
  PlannedClaim claim{.data = ClaimData::restored, .saved = {.kind = Claim::Kind::replicated}};
  EXPECT_FALSE(loss_of(claim));
  claim.has_volume = true;
  EXPECT_TRUE(loss_of(claim));
  claim.saved.kind = Claim::Kind::local;  // its folder is left alone then
  EXPECT_FALSE(loss_of(claim));
}

TEST(ServedKind, names_its_resource) {
  EXPECT_EQ((ServedKind{.api_version = "v1", .plural = "pods", .kind = "Pod"}.resource()),
            kube::resources::pods);
  EXPECT_EQ((ServedKind{.api_version = "batch/v1", .plural = "jobs", .kind = "Job"}.resource()),
            kube::resources::jobs);
}

TEST_F(ReplicatedClaimPlan, starts_empty_only_on_request_if_the_backup_lacks_it) {
  facts_.images[0].error = "it is Unavailable";
  EXPECT_EQ(data(), std::nullopt);
  facts_.skips_data = true;
  EXPECT_EQ(data(), ClaimData::empty);
}

TEST_F(ReplicatedClaimPlan, takes_its_retained_volume_unless_that_is_lost_or_anothers) {
  facts_.volumes = {backup_.saved.volumes["old"]};
  facts_.inventory.entries = {{.claim = {.volume = "old"}, .presence = Presence::missing}};
  EXPECT_EQ(data(), ClaimData::restored);
  facts_.inventory.entries[0].presence = Presence::present;
  EXPECT_EQ(data(), ClaimData::rebound);
  json::set(facts_.volumes[0], {"spec", "claimRef", "name"}, "other");
  EXPECT_EQ(data(), ClaimData::restored);
}

}  // namespace
}  // namespace tripod::operations::objects
