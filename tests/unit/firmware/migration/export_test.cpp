#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "firmware/migration/check.h"
#include "firmware/migration/export/copy_plan.h"
#include "firmware/migration/export/selection.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations::exporting {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Key;

json::Value parsed(std::string_view text) {
  return yaml::parse(text).value().value;
}

/// Two nodes, and the pod shop/web, which writes to the claim `a` on the node `one`.
class ExportPlan : public testing::Test {
 protected:
  ExportPlan() {
    for (const char* node : {"two", "one"})
      add("v1 Node", "", node, "status: {conditions: [{type: Ready, status: 'True'}]}");
    for (const char* claim : {"a", "b", "c"}) add_claim(claim);
    add_pod("web", {"a"});
  }

  /// `type`: "apps/v1 Deployment". Its uid is its name.
  void add(std::string_view type, std::string_view name_space, std::string_view name,
           std::string_view more = "{}") {
    cluster.push_back(parsed(std::format(
        "{{apiVersion: {0}, kind: {1}, metadata: {{namespace: '{2}', name: {3}, uid: {3}}}}}",
        type.substr(0, type.find(' ')), type.substr(type.find(' ')), name_space, name)));
    change(name, more);
  }
  json::Value& object(std::string_view name) {
    return *std::ranges::find(cluster, name, kube::name_of);
  }
  void change(std::string_view name, std::string_view more) {
    json::merge_over(object(name), parsed(more));
  }
  void add_claim(const std::string& name) {
    add("v1 PersistentVolumeClaim", "shop", name, "spec: {volumeName: pv-" + name + "}");
    add("v1 PersistentVolume", "", "pv-" + name, R"(spec: {nodeAffinity: {required: {
        nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [one]}]}]}}})");
  }
  void add_pod(const std::string& name, std::initializer_list<std::string> claims) {
    std::string volumes;
    std::string mounts;
    for (const std::string& claim : claims) {
      volumes += std::format("{{name: {0}, persistentVolumeClaim: {{claimName: {0}}}}},", claim);
      mounts += std::format("{{name: {}}},", claim);
    }
    const std::string spec = std::format(
        "spec: {{restartPolicy: Always, volumes: [{}], containers: [{{volumeMounts: [{}]}}]}}",
        volumes, mounts);
    add("apps/v1 StatefulSet", "shop", name + "-set",
        "spec: {selector: {matchLabels: {app: " + name + "}}, template: {" + spec + "}}");
    add("v1 Pod", "shop", name, spec);
    change(name, "spec: {nodeName: one}");
    json::ensure_array(object(name), {"metadata", "ownerReferences"})
        .push_back(kube::controller_reference(object(name + "-set")).to_json());
  }
  Result<CopyPlan> plan(const std::string& claim = "shop/a", const ClaimKeys& live = {}) {
    return plan_copy(cluster, group_claims(cluster, {claim}, live).front());
  }
  std::string obstacle(const std::string& claim = "shop/a") {
    return plan(claim).error_or(Error{}).message;
  }
  std::vector<std::string> groups(const ClaimKeys& live = {}) {
    std::vector<std::string> labels;
    for (const auto& group : group_claims(cluster, {"shop/a", "shop/b", "shop/c"}, live))
      labels.push_back(group.label());
    return labels;
  }

  std::vector<json::Value> cluster;
};

TEST_F(ExportPlan, names_the_pods_that_stop_and_the_temporary_volumes_that_they_lose) {
  ClaimGroup group = group_claims(cluster, {"shop/a"}, {}).front();
  Plan shown = describe_copy(group, plan_copy(cluster, group).value());
  EXPECT_THAT(shown.pauses, ElementsAre(testing::Field(&Pause::subject, "shop/web")));
  EXPECT_THAT(shown.losses, IsEmpty());
  json::ensure_array(object("web"), {"spec", "volumes"})
      .push_back(parsed("{name: cache, emptyDir: {}}"));
  shown = describe_copy(group, plan_copy(cluster, group).value());
  EXPECT_THAT(shown.losses, ElementsAre(testing::Field(&Loss::text, HasSubstr("shop/web: cache"))));
  group.is_live = true;
  shown = describe_copy(group, plan_copy(cluster, group).value());
  EXPECT_TRUE(shown.pauses.empty() && shown.losses.empty());
}

TEST_F(ExportPlan, claims_that_share_pods_are_one_group) {
  EXPECT_THAT(groups(), ElementsAre("shop/a", "shop/b", "shop/c"));
  add_pod("first", {"a", "c"});
  add_pod("second", {"b", "c"});
  EXPECT_THAT(groups(), ElementsAre("shop/a,shop/b,shop/c"));
  EXPECT_THAT(groups({"shop/c"}), ElementsAre("shop/a", "shop/b", "shop/c"));
  object("first") = nullptr;
  EXPECT_THAT(groups(), ElementsAre("shop/a,shop/b,shop/c"));
}

TEST_F(ExportPlan, replicas_stop_together_and_the_primary_last) {
  add_pod("db-1", {"b"});
  add_pod("db-2", {"c"});
  for (const char* pod : {"db-1", "db-2"})
    change(pod, "metadata: {ownerReferences: [{apiVersion: a.io/v1, uid: db, controller: true}]}");
  change("db-2", "metadata: {labels: {role: primary}}");
  EXPECT_THAT(groups(), ElementsAre("shop/a", "shop/b,shop/c"));
  const auto both = plan_copy(cluster, group_claims(cluster, {"shop/b", "shop/c"}, {}).front());
  EXPECT_THAT(both.value().stopped, ElementsAre(object("db-1"), object("db-2")));
}

TEST_F(ExportPlan, a_folder_around_the_claim_of_a_running_pod_is_refused) {
  change("pv-a", "spec: {local: {path: /data/web}, claimRef: {namespace: shop, name: a}}");
  change("pv-b", "spec: {local: {path: /data}}");
  change("pv-c", "spec: {local: {path: /data/w}}");
  EXPECT_THAT(obstacle("shop/b"), HasSubstr("shop/web writes into /data/"));
  EXPECT_TRUE(plan("shop/a") && plan("shop/c") && plan("shop/b", {"shop/b"}));
}

TEST_F(ExportPlan, only_archives_of_one_pause_are_kept) {
  const ClaimGroup group{"shop", {{"a", "1"}, {"b", "2"}}};
  const auto with = [&](ExportedClaim second) {
    return is_saved(group,
                    {.claims = {{.claim = "shop/a", .uid = "1", .time = "x"}, std::move(second)}});
  };
  EXPECT_TRUE(with({.claim = "shop/b", .uid = "2", .time = "x"}));
  EXPECT_FALSE(with({.claim = "shop/b", .uid = "2", .time = "y"}));
  EXPECT_FALSE(with({.claim = "shop/b", .uid = "3", .time = "x"}));
  EXPECT_FALSE(with({.claim = "shop/b", .uid = "2", .time = "x", .is_live = true}));
  EXPECT_FALSE(with({}));
}

TEST_F(ExportPlan, the_hold_selects_the_workloads_that_write) {
  add_pod("other", {"b"});
  change("web", "spec: {priority: 7, priorityClassName: high}");
  EXPECT_EQ(plan().value().held, parsed("[{matchLabels: {app: web}}]"));
  EXPECT_EQ(plan().value().priority_class, "high");
  EXPECT_THAT(plan("shop/c").value().held, IsEmpty());
  change("web", "metadata: {ownerReferences: [{apiVersion: a.example/v1, controller: true}]}");
  EXPECT_EQ(plan().value().held.back(), parsed("{}"));
}

TEST_F(ExportPlan, a_replica_stops_only_while_its_predecessor_is_ready) {
  add_claim("data-db-1");
  add_pod("db-1", {"data-db-1"});
  change("db-1-set",
         "{metadata: {name: db}, spec: {template: {spec: null}, "
         "volumeClaimTemplates: [{metadata: {name: data}}]}}");
  const CopyPlan second = plan("shop/data-db-1").value();
  EXPECT_EQ(second.held, parsed("[{matchLabels: {statefulset.kubernetes.io/pod-name: db-1}}]"));
  EXPECT_FALSE(check_start_order(cluster, second));
  add("v1 Pod", "shop", "db-0", "status: {conditions: [{type: Ready, status: 'True'}]}");
  EXPECT_TRUE(check_start_order(cluster, second));
}

TEST_F(ExportPlan, a_pod_that_only_reads_stops_only_for_an_exclusive_claim) {
  change("web", "spec: {containers: [{volumeMounts: [{name: a, readOnly: true}]}]}");
  EXPECT_THAT(plan().value().stopped, IsEmpty());
  change("a", "spec: {accessModes: [ReadWriteOncePod]}");
  EXPECT_EQ(plan().value().stopped.size(), 1U);
  EXPECT_FALSE(plan("shop/a", {"shop/a"}));
}

TEST_F(ExportPlan, a_pod_that_would_not_come_back_is_not_stopped) {
  const std::array<std::string_view, 3> cases[] = {
      {"web", "metadata: {ownerReferences: []}", "nothing would start"},
      {"web-set", "metadata: {deletionTimestamp: now}", "nothing would start"},
      {"web", "spec: {restartPolicy: OnFailure}", "has not finished"},
      {"web-set", "spec: {template: {spec: {nodeName: one}}}", "has a nodeName"},
      {"a", "metadata: {deletionTimestamp: now}", "would be deleted"},
      {"web",
       "spec: {containers: [{volumeMounts: [{name: a}], imagePullPolicy: Always, ports: "
       "[{containerPort: 53}]}]}",
       "serves DNS"},
      {"one", "spec: {unschedulable: true}", "cordoned"},
      {"one", "spec: {taints: [{key: k, effect: NoSchedule}]}", "taints"},
      {"web", "spec: {nodeSelector: {disk: ssd}}", "labels"}};
  const std::vector<json::Value> original = cluster;
  for (const auto& [name, more, message] : cases) {
    cluster = original;
    change(name, more);
    EXPECT_THAT(obstacle(), HasSubstr(message));
    EXPECT_THAT(plan("shop/a", {"shop/a"}).value().stopped, IsEmpty());
  }
}

TEST_F(ExportPlan, the_reader_runs_where_the_files_are) {
  EXPECT_EQ(plan("shop/b").value().readers[0].node, "one");
  change("pv-c",
         "{spec: {nodeAffinity: null}, metadata: {annotations: {tripod.dev/primary: one}}}");
  EXPECT_EQ(plan("shop/c").value().readers[0].node, "one");
  change("pv-a", "spec: {nodeAffinity: null, hostPath: {path: /data}}");
  change("pv-b", "spec: {nodeAffinity: null, hostPath: {path: /data}}");
  EXPECT_THAT(obstacle(), HasSubstr("could start again on two"));
  EXPECT_EQ(plan("shop/a", {"shop/a"}).value().readers[0].node, "one");
  EXPECT_THAT(obstacle("shop/b"), HasSubstr("several nodes"));
  change("one", "status: {conditions: []}");
  EXPECT_EQ(obstacle(), "the node one is not ready");
  change("pv-c", "spec: {nodeAffinity: null, csi: {driver: longhorn}}");
  EXPECT_EQ(plan("shop/c").value().readers[0].node, "two");
}

TEST_F(ExportPlan, a_namespace_takes_its_cluster_wide_objects) {
  cluster.clear();
  for (const std::string name : {"shop", "blog"}) {
    add("v1 Namespace", "", name);
    add("rbac.authorization.k8s.io/v1 ClusterRole", "", name + "-role");
    add("rbac.authorization.k8s.io/v1 ClusterRoleBinding", "", name + "-binding",
        std::format(
            "subjects: [{{namespace: {0}}}]\nroleRef: {{kind: ClusterRole, name: {0}-role}}",
            name));
    add("apiextensions.k8s.io/v1 CustomResourceDefinition", "", name + "-kind",
        "spec: {names: {kind: Item}, group: " + name + ".example}");
    add(name + ".example/v1 Item", name, name + "-item");
  }
  const std::vector<json::Value> of_shop(cluster.begin(), cluster.begin() + 5);
  select_namespaces(cluster, std::vector<std::string>{"shop"});
  EXPECT_EQ(cluster, of_shop);
}

TEST_F(ExportPlan, a_namespace_has_the_settings_of_the_whole_cluster) {
  add("apps/v1 Deployment", "kube-system", "traefik");
  add("networking.k8s.io/v1 IngressClass", "", "class",
      "spec: {controller: traefik.io/ingress-controller}");
  add("v1 ConfigMap", "kube-system", "dashboards");
  for (const char* part : {"traefik", "class", "dashboards"})
    change(part,
           "metadata: {annotations: {meta.helm.sh/release-name: traefik, "
           "meta.helm.sh/release-namespace: kube-system}}");
  add("v1 Secret", "kube-system", "release",
      "{type: helm.sh/release.v1, metadata: {labels: {name: traefik}}}");
  add("networking.k8s.io/v1 Ingress", "shop", "route", "spec: {ingressClassName: traefik}");
  add("metallb.io/v1beta1 IPAddressPool", "metallb-system", "pool",
      "spec: {addresses: [192.0.2.8/29]}");
  add("v1 ConfigMap", "kube-system", "coredns-custom",
      R"(data: {a.server: "lan:53 {\nforward . 192.0.2.1\n}"})");
  add("longhorn.io/v1beta2 Volume", "longhorn-system", "foreign");
  const auto setup_of = [](Objects saved) {
    std::map<std::string, std::string> setup;
    for (const auto& each : migration::check_cluster(saved).setup) setup[each.name] = each.value;
    return setup;
  };
  for (const std::string image : {"rancher/mirrored-library-traefik", "traefik"}) {
    const bool is_bundled = image != "traefik";
    change("traefik", "spec: {template: {spec: {containers: [{image: " + image + "}]}}}");
    std::vector<json::Value> saved = cluster;
    select_namespaces_with_components(saved, std::vector<std::string>{"shop"});
    EXPECT_EQ(setup_of(saved), setup_of(cluster));
    EXPECT_EQ(setup_of(saved).contains("ingress.controller"), is_bundled);
    EXPECT_NE(std::ranges::contains(saved, object("class")), is_bundled);
    for (const char* name : {"release", "dashboards", "foreign"})
      EXPECT_FALSE(std::ranges::contains(saved, object(name))) << name;
    EXPECT_THAT(describe_contents(saved),
                HasSubstr("1 workload and 3 claims of yours, in the namespace shop."));
  }
}

TEST_F(ExportPlan, a_pause_lasts_until_the_workload_reports_its_new_pod) {
  change("web", "status: {conditions: [{type: Ready, status: 'True'}]}");
  change("web-set", "{spec: {replicas: 1}, status: {readyReplicas: 1}}");
  const std::vector<json::Value> earlier = cluster;
  EXPECT_THAT(pods_not_replaced(earlier, cluster), IsEmpty());
  change("web", "metadata: {deletionTimestamp: now}");
  EXPECT_THAT(pods_not_replaced(earlier, cluster), ElementsAre("shop/web"));
  cluster = earlier;
  change("web", "metadata: {uid: successor}");
  EXPECT_THAT(pods_not_replaced(earlier, cluster), IsEmpty());
  change("web-set", "status: {readyReplicas: 0}");
  EXPECT_THAT(pods_not_replaced(earlier, cluster), ElementsAre("shop/web"));
  change("web-set", "spec: {replicas: 0}");
  EXPECT_THAT(pods_not_replaced(earlier, cluster), IsEmpty());
  EXPECT_THAT(pods_not_replaced(earlier, {}), IsEmpty());
}

TEST(ExportSelection, takes_stored_kinds_in_their_storage_version) {
  const json::Value lists = parsed(R"([
    {groupVersion: v1, resources: [{name: pods, verbs: [list, delete]},
      {name: events, verbs: [list, delete]}, {name: componentstatuses, verbs: [list]}]},
    {groupVersion: a.io/v2, resources: [{name: events, verbs: [list, delete]}]},
    {groupVersion: a.io/v1, resources: [{name: olds, verbs: [list, delete]}]}])");
  const json::Value definitions = parsed(R"([{metadata: {name: events.a.io},
    spec: {group: a.io, versions: [{name: v1, served: true, storage: true}]}}])");
  const auto kinds = select_kinds(lists.get_array(), definitions.get_array());
  ASSERT_THAT(kinds, ElementsAre(Key("events.a.io"), Key("olds.a.io"), Key("pods")));
  EXPECT_EQ(kinds.at("events.a.io").api_version, "a.io/v1");
}

TEST(ExportSelection, the_use_of_a_shared_disk_is_not_that_of_a_claim) {
  const json::Value stats =
      parsed("{usedBytes: 5, capacityBytes: 90, inodes: 9, inodesFree: 6, inodesUsed: 3}");
  EXPECT_EQ(used_bytes_of(stats, 100), 5);
  EXPECT_EQ(used_bytes_of(stats, 10), std::nullopt);
}

}  // namespace
}  // namespace tripod::operations::exporting
