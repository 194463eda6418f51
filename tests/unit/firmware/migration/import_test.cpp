#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/address_leases.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/migration/import/run.h"
#include "platform/base/text.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations::importing {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

constexpr std::int64_t gibibyte = 1 << 30;

/// `fields` is a flow mapping of YAML without its braces.
json::Value& change(json::Value& object, std::string_view fields) {
  json::merge_over(object, yaml::parse(std::format("{{{}}}", fields)).value().value);
  return object;
}

/// `type`: "apps/v1 Deployment". Its uid is its name.
json::Value object_of(std::string_view type, std::string_view key, std::string_view fields = "") {
  json::Value object = json::Object();
  change(object, std::format("apiVersion: {0}, kind: {1}, metadata: {{name: {2}, uid: {2}}}",
                             split(type, ' ')[0], split(type, ' ')[1], split(key, '/').back()));
  if (key.contains('/'))
    json::set(object, {"metadata", "namespace"}, json::Value(split(key, '/')[0]));
  return change(object, fields);
}

json::Value node_of(std::string_view name, int host) {
  return object_of("v1 Node", name,
                   std::format("metadata: {{labels: {{kubernetes.io/hostname: {}}}}}, status: "
                               "{{addresses: [{{type: InternalIP, address: 192.0.2.{}}}]}}",
                               name, host));
}

/// From pi-1, pi-2 and pi-3 with Longhorn, to two members and a worker.
class ImportPlan : public testing::Test {
 protected:
  ImportPlan() {
    for (int i = 1; i <= 3; ++i) {
      source.objects.push_back(node_of(std::format("pi-{}", i), i));
      target.nodes.push_back({node_of(std::format("board-{}", i), 10 + i), true, 10 * gibibyte});
      if (i < 3) kube::set_label(target.nodes.back().object, kube::replicated::node_label, "true");
    }
    const std::string type = "storage.k8s.io/v1 StorageClass";
    const std::string is_default =
        "metadata: {annotations: {storageclass.kubernetes.io/is-default-class: 'true'}}";
    add("v1 Namespace", "shop");
    add(type, "longhorn", "provisioner: driver.longhorn.io, parameters: {a: b}, " + is_default);
    target.classes = {object_of(type, "local-path", "provisioner: tripod.dev/local, " + is_default),
                      object_of(type, "replicated", "provisioner: replicated.tripod.dev")};
    target.destination.addresses.pool =
        controllers::AddressPool::parse({"192.0.2.200-192.0.2.209"}).value();
  }

  json::Value& add(std::string_view type, std::string_view key, std::string_view fields = "") {
    return source.objects.emplace_back(object_of(type, key, fields));
  }

  /// Without `volume`, it was provisioned.
  json::Value& add_claim(const std::string& name, std::string_view storage_class,
                         std::string_view node, std::string_view volume = "") {
    const std::string provisioned = std::format(
        "metadata: {{annotations: {{pv.kubernetes.io/provisioned-by: {}}}}}, spec: {{}}",
        storage_class == "longhorn" ? "driver.longhorn.io" : "rancher.io/local-path");
    add("v1 PersistentVolume", "pv-" + name, volume.empty() ? provisioned : volume);
    source.index.claims.push_back(
        {.claim = "shop/" + name, .unpacked_bytes = gibibyte, .time = "then"});
    return add("v1 PersistentVolumeClaim", "shop/" + name,
               std::format("metadata: {{annotations: {{volume.kubernetes.io/selected-node: {}}}}}, "
                           "spec: {{storageClassName: '{}', volumeName: pv-{}, resources: "
                           "{{requests: {{storage: 2Gi}}}}}}",
                           node, storage_class, name));
  }

  json::Value& add_deployment(const std::string& name, std::string_view pod) {
    return add(
        "apps/v1 Deployment", "shop/" + name,
        std::format("spec: {{template: {{metadata: {{labels: {{app: {}}}}}, spec: {{{}}}}}}}", name,
                    pod));
  }

  static json::Value balancer(std::string_view key, int host) {
    return object_of("v1 Service", key,
                     std::format("spec: {{type: LoadBalancer, ports: [{{port: 80}}]}}, status: "
                                 "{{loadBalancer: {{ingress: [{{ip: 192.0.2.{}}}]}}}}",
                                 host));
  }

  void exists(json::Value object, std::string_view fields = "") {
    change(object, fields);
    target.destination.existing[objects::identity_of(object)] = object;
    if (objects::kind_name(object) == "Service")
      target.destination.addresses.services.push_back(object);
  }

  /// Returns the obstacles.
  std::string make() {
    for (const json::Value& object : source.objects) {
      if (kube::kind_of(object).group == "db.test") continue;
      target.destination.kinds[objects::versioned_kind(object)] = {
          std::string(json::get_string(object, "apiVersion")), "things",
          !kube::namespace_of(object).empty()};
    }
    auto made = select_objects(source, request).and_then([&](Selection selection) {
      return make_plan(source, std::move(selection), target, request);
    });
    if (!made) return made.error().message;
    plan = std::move(*made);
    return join(obstacles_of(plan), "\n");
  }

  const PlannedObject& planned(std::string_view name) {
    const auto found = std::ranges::find(
        plan.objects, name, [](const auto& each) { return kube::name_of(each.saved); });
    CHECK(found != plan.objects.end());
    return *found;
  }

  /// As JSON; empty if the object is created without it.
  std::string field(std::string_view name, std::string_view pointer) {
    const json::Value* value = json::find_pointer(planned(name).object, pointer);
    return value != nullptr ? json::serialize(*value) : "";
  }

  std::vector<std::string> boards() const {
    std::vector<std::string> names(plan.claims.size());
    std::ranges::transform(plan.claims, names.begin(), &ClaimImport::board);
    return names;
  }

  Source source;
  Target target;
  protocol::Import request;
  Plan plan;
};

TEST_F(ImportPlan, nodes_map_by_flag_then_name_then_address_then_order) {
  source.objects[0] = node_of("pi-1", 13);
  source.objects[2] = node_of("board-1", 12);
  target.nodes[1].is_ready = false;
  ASSERT_EQ(make(), "");
  EXPECT_THAT(plan.boards, ElementsAre(Pair("board-1", "board-1"), Pair("pi-1", "board-3"),
                                       Pair("pi-2", "board-2")));
  request.nodes = {"pi-1=board-2"};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.boards.at("pi-2"), "board-3");
  request.nodes = {"pi-1=witness"};
  EXPECT_THAT(make(), HasSubstr("no board that runs pods"));
}

TEST_F(ImportPlan, selectors_name_boards_and_boards_get_only_selected_labels) {
  change(source.objects[1],
         "metadata: {labels: {usb: zigbee, unused: a, kubernetes.io/arch: arm}}");
  add_deployment("hub",
                 "nodeSelector: {usb: zigbee, kubernetes.io/hostname: pi-2}, hostname: pi-2");
  add_deployment("old", "nodeSelector: {kubernetes.io/arch: arm}");
  ASSERT_EQ(make(), "");
  EXPECT_EQ(
      field("hub", "/spec/template/spec"),
      R"({"nodeSelector":{"usb":"zigbee","kubernetes.io/hostname":"board-2"},"hostname":"pi-2"})");
  EXPECT_THAT(plan.board_labels, ElementsAre(Pair("board-2", ElementsAre(Pair("usb", "zigbee")))));
  EXPECT_THAT(planned("old").notes, ElementsAre(HasSubstr("no board has the labels")));
}

TEST_F(ImportPlan, longhorn_keeps_its_name_and_its_claims_fit_replicated_volumes) {
  change(add_claim("data", "longhorn", "pi-3"),
         "spec: {accessModes: [ReadWriteMany], selector: {}, dataSource: {name: a}, resources: "
         "{requests: {storage: 1Gi}}}");
  ASSERT_EQ(make(), "");
  EXPECT_EQ(field("longhorn", "/provisioner"), R"("replicated.tripod.dev")");
  EXPECT_EQ(field("longhorn", "/parameters") + field("longhorn", "/metadata/annotations"), "{}");
  EXPECT_EQ(
      field("data", "/spec"),
      R"({"storageClassName":"longhorn","resources":{"requests":{"storage":"1312Mi"}},"accessModes":["ReadWriteOnce"]})");
  EXPECT_THAT(boards(), ElementsAre("board-1"));
  EXPECT_FALSE(planned("pv-data").is_wanted());
  target.nodes[1].room_bytes = gibibyte;
  EXPECT_THAT(make(), HasSubstr("no second board has room"));
  target.nodes[1].is_ready = false;
  kube::set_annotation(target.nodes[2].object, kube::replicated::problem_annotation, "no DRBD");
  EXPECT_THAT(make(),
              HasSubstr("(board-2: not ready; board-3: no DRBD); --class longhorn=local-path"));
  request.classes = {"longhorn=local-path"};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(field("longhorn", "/provisioner"), R"("tripod.dev/local")");
  EXPECT_THAT(boards(), ElementsAre("board-3"));
}

TEST_F(ImportPlan, files_keep_their_modes_if_the_old_volume_ignored_the_group_of_their_pod) {
  const std::string origin =
      "metadata: {annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path}}, spec: ";
  for (const auto& [name, spec] : {std::pair("ignores", "{hostPath: {path: /a}}"),
                                   std::pair("applies", "{local: {path: /b}}")}) {
    add_claim(name, "local-path", "pi-1", origin + spec);
    add_deployment(std::format("user-{}", name),
                   std::format("securityContext: {{fsGroup: 7}}, volumes: "
                               "[{{persistentVolumeClaim: {{claimName: {}}}}}]",
                               name));
  }
  target.can_keep_modes = true;
  ASSERT_EQ(make(), "");
  EXPECT_THAT(field("ignores", "/metadata/annotations"), HasSubstr("tripod.dev/keep-modes"));
  EXPECT_THAT(field("applies", "/metadata/annotations"), testing::Not(HasSubstr("keep-modes")));
  target.can_keep_modes = false;
  ASSERT_EQ(make(), "");
  EXPECT_THAT(plan.warnings, testing::Contains(HasSubstr("shop/ignores ignored fsGroup")));
}

TEST_F(ImportPlan, a_claim_changes_its_class_if_the_old_name_is_taken) {
  add_claim("data", "local-path", "pi-1");
  request.classes = {"local-path=replicated"};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(field("data", "/spec/storageClassName"), R"("replicated")");
}

TEST_F(ImportPlan, claims_of_one_pod_meet_on_a_board_that_can_run_it) {
  add_claim("a", "local-path", "pi-3");
  add_claim("b", "longhorn", "pi-3");
  add_deployment("app",
                 "volumes: [{persistentVolumeClaim: {claimName: a}}, {persistentVolumeClaim: "
                 "{claimName: b}}]");
  change(target.nodes[0].object, "spec: {taints: [{key: a, effect: NoSchedule}]}");
  ASSERT_EQ(make(), "");
  EXPECT_THAT(boards(), ElementsAre("board-2", "board-2"));
  target.nodes[1].room_bytes = 2 * gibibyte;
  EXPECT_THAT(
      make(),
      HasSubstr(
          "board-1 cannot run Deployment.apps/app; board-2 lacks 1.1 GB; board-3 cannot hold"));
}

TEST_F(ImportPlan, replicas_of_a_stateful_set_stay_apart_when_a_board_is_off) {
  add_claim("data-db-0", "local-path", "pi-1");
  add_claim("data-db-1", "local-path", "pi-2");
  add("apps/v1 StatefulSet", "shop/db",
      "spec: {template: {spec: {}}, volumeClaimTemplates: [{metadata: {name: data}}]}");
  target.nodes[0].is_ready = false;
  target.nodes[1].room_bytes = 100 * gibibyte;
  ASSERT_EQ(make(), "");
  EXPECT_THAT(boards(), ElementsAre("board-3", "board-2"));
}

TEST_F(ImportPlan, a_claim_without_saved_files_needs_consent_unless_they_are_on_a_share) {
  add_claim("data", "local-path", "pi-1");
  add_claim("photos", "", "pi-1",
            "spec: {nfs: {server: nas.lan, path: /a}, claimRef: {uid: old}, "
            "persistentVolumeReclaimPolicy: Delete}");
  source.index.claims.clear();
  EXPECT_THAT(make(), HasSubstr("--without-data shop/data"));
  request.without_data = {"shop/data"};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(field("pv-photos", "/spec/persistentVolumeReclaimPolicy"), R"("Retain")");
  EXPECT_EQ(field("photos", "/spec/volumeName"), R"("pv-photos")");
  EXPECT_EQ(field("pv-photos", "/spec/claimRef"), R"({"namespace":"shop","name":"photos"})");
}

TEST_F(ImportPlan, host_folders_are_filled_from_the_outside_in_and_never_mixed) {
  add_claim("films", "manual", "pi-2", "spec: {hostPath: {path: /mnt/media/films}}");
  add_claim("media", "manual", "pi-2", "spec: {hostPath: {path: /mnt/media/}}");
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.claims[0].key, "shop/media");
  EXPECT_FALSE(plan.claims[0].is_nested);
  EXPECT_TRUE(plan.claims[1].is_nested);
  EXPECT_EQ(plan.claims[1].outcome, ClaimOutcome::filled);
  EXPECT_THAT(field("pv-films", "/spec/nodeAffinity"), HasSubstr("board-2"));
  add_claim("other", "manual", "pi-3", "spec: {hostPath: {path: /mnt/media}}");
  request.nodes = {"pi-2=board-2", "pi-3=board-2"};
  EXPECT_THAT(make(), HasSubstr("was on another node"));
}

TEST_F(ImportPlan, only_a_held_claim_that_no_pod_has_reached_is_filled_again) {
  const json::Value claim = add_claim("data", "local-path", "pi-1");
  exists(claim, "metadata: {uid: new}");
  EXPECT_THAT(make(),
              testing::ContainsRegex("saved at then. --without-data.*erase.*stop its workload"));
  exists(claim, "metadata: {uid: new, annotations: {tripod.dev/imported: yesterday}}");
  EXPECT_THAT(make(), HasSubstr("an earlier import gave it the files of yesterday"));
  exists(claim,
         "metadata: {uid: new, annotations: {tripod.dev/imported: then}, managedFields: [{manager: "
         "tripod-restore}]}");
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.claims[0].outcome, ClaimOutcome::kept);
  exists(claim,
         "metadata: {annotations: {tripod.dev/importing: new, "
         "volume.kubernetes.io/selected-node: board-2}}");
  ASSERT_EQ(make(), "");
  EXPECT_TRUE(describe_plan(plan, source.index).losses.empty());

  exists(claim,
         "metadata: {annotations: {tripod.dev/importing: filling, "
         "volume.kubernetes.io/selected-node: board-2}}");
  target.workloads = {object_of("v1 Pod", "shop/app",
                                "spec: {volumes: [{persistentVolumeClaim: {claimName: data}}]}")};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.claims[0].outcome, ClaimOutcome::filled);
  EXPECT_THAT(boards(), ElementsAre("board-2"));
  EXPECT_TRUE(describe_plan(plan, source.index).loses(LossKind::claim_data));
  change(target.workloads[0], "spec: {nodeName: board-2}");
  EXPECT_THAT(make(), HasSubstr("Pod/app may have written"));
}

TEST_F(ImportPlan, custom_objects_precede_operators_and_webhooks_follow_their_servers) {
  add("apiextensions.k8s.io/v1 CustomResourceDefinition", "bases.db.test",
      "spec: {group: db.test, scope: Namespaced, names: {kind: Base, plural: bases}, conversion: "
      "{strategy: Webhook}, versions: [{name: v1, served: true, storage: true, subresources: "
      "{status: {}}}, {name: v2, served: true}]}");
  add("db.test/v1 Base", "shop/stored",
      "metadata: {generation: 7}, status: {observedGeneration: 7, primary: a}");
  add("db.test/v2 Base", "shop/converted");
  add("v1 ResourceQuota", "shop/quota");
  add("v1 Service", "shop/service", "spec: {selector: {app: server}}");
  add_claim("claim", "local-path", "pi-1");
  add_deployment("operator", "");
  add_deployment("server", "");
  change(add_deployment("owned", ""), "metadata: {ownerReferences: [{kind: Base, uid: stored}]}");
  for (const auto& [kind, name, service] : {std::array{"Mutating", "injector", "service"},
                                            {"Validating", "validator", "service"},
                                            {"Validating", "orphan", "gone"}})
    add(std::format("admissionregistration.k8s.io/v1 {}WebhookConfiguration", kind), name,
        std::format("webhooks: [{{clientConfig: {{service: {{namespace: shop, name: {}}}}}, rules: "
                    "[{{operations: ['*'], apiGroups: [''], resources: [pods]}}]}}]",
                    service));
  ASSERT_EQ(make(), "");
  std::vector<std::string_view> order;
  for (const auto& [phase, members] : plan.phases) {
    for (const PlannedObject* each : members) order.push_back(kube::name_of(each->saved));
  }
  EXPECT_EQ(join(order, " "),
            "bases.db.test shop longhorn service claim stored server injector owned operator "
            "validator converted quota");
  EXPECT_EQ(json::serialize(planned("stored").status), R"({"observedGeneration":1,"primary":"a"})");
}

TEST_F(ImportPlan, no_service_takes_the_address_of_another) {
  source.objects.insert(source.objects.end(),
                        {balancer("shop/a-klipper", 1), balancer("shop/b", 202),
                         balancer("shop/c", 200), balancer("later/d", 201)});
  change(source.objects[source.objects.size() - 2],
         "spec: {loadBalancerClass: io.cilium/l2-announcer}");
  exists(balancer("shop/b", 200), "metadata: {managedFields: [{manager: tripod-restore}]}");
  request.namespaces = {"shop"};
  ASSERT_EQ(make(), "");
  EXPECT_THAT(json::serialize(planned("a-klipper").status), HasSubstr("192.0.2.203"));
  EXPECT_THAT(json::serialize(planned("b").status), HasSubstr("192.0.2.202"));
  EXPECT_THAT(json::serialize(planned("c").status), HasSubstr("192.0.2.200"));
  EXPECT_TRUE(kube::wants_pool_address(planned("c").object));
}

TEST_F(ImportPlan, an_unused_built_in_ingress_takes_the_old_address) {
  source.objects.insert(source.objects.end(),
                        {balancer("shop/dns", 200), balancer("kube-system/traefik", 205)});
  change(source.objects.back(),
         "metadata: {labels: {app.kubernetes.io/name: traefik}, annotations: "
         "{meta.helm.sh/release-name: traefik, meta.helm.sh/release-namespace: kube-system}}");
  add("v1 Secret", "kube-system/sh.helm.release.v1.traefik.v1",
      "type: helm.sh/release.v1, metadata: {labels: {owner: helm, name: traefik, version: '1'}}");
  add("apps/v1 Deployment", "kube-system/traefik",
      "metadata: {annotations: {meta.helm.sh/release-name: traefik, "
      "meta.helm.sh/release-namespace: kube-system}}, spec: {template: {spec: {containers: "
      "[{image: 'rancher/mirrored-library-traefik:3.3'}]}}}");
  exists(balancer("ingress/traefik", 200));
  target.settings["ingress.controller"] = "traefik";
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.ingress_address, "192.0.2.205");
  EXPECT_THAT(planned("dns").notes, IsEmpty());
  target.ingresses = {object_of("networking.k8s.io/v1 Ingress", "default/own")};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.ingress_address, "");
  EXPECT_THAT(plan.warnings,
              ElementsAre(HasSubstr(
                  R"(-n ingress traefik -p '{"spec":{"loadBalancerIP":"192.0.2.205"}}')")));
}

TEST_F(ImportPlan, existing_services_without_their_old_addresses_are_named) {
  for (const auto& [key, old, now] : {std::tuple("shop/same", 200, 200),
                                      {"shop/moved", 201, 202},
                                      {"shop/klipper", 1, 201},
                                      {"shop/blocked", 203, 204}}) {
    source.objects.push_back(balancer(key, old));
    exists(balancer(key, now));
  }
  exists(balancer("other/own", 203));
  ASSERT_EQ(make(), "");
  EXPECT_THAT(plan.warnings,
              ElementsAre(testing::ContainsRegex("shop moved -p .*192.0.2.201"),
                          testing::ContainsRegex("shop klipper -p .*192.0.2.205"),
                          testing::EndsWith("instead of 192.0.2.203, which other/own has")));
}

TEST_F(ImportPlan, a_namespace_brings_only_the_classes_that_it_uses) {
  request.namespaces = {"shop"};
  ASSERT_EQ(make(), "");
  EXPECT_EQ(plan.find(class_kind, "longhorn"), nullptr);
  add("apps/v1 StatefulSet", "shop/db",
      "spec: {template: {spec: {}}, volumeClaimTemplates: [{spec: {storageClassName: longhorn}}]}");
  ASSERT_EQ(make(), "");
  EXPECT_NE(plan.find(class_kind, "longhorn"), nullptr);
}

TEST_F(ImportPlan, skip_takes_short_names_and_plurals) {
  add_claim("x", "local-path", "pi-1");
  add_deployment("x", "");
  add("apiextensions.k8s.io/v1 CustomResourceDefinition", "bases.web.test",
      "spec: {group: web.test, names: {kind: Base, plural: bases, shortNames: [bs]}}");
  add("web.test/v1 Base", "shop/x");
  for (const auto& [pattern, kind] : {std::pair("pvc/x", "PersistentVolumeClaim"),
                                      {"deploy/shop/x", "Deployment.apps"},
                                      {"deployments.apps", "Deployment.apps"},
                                      {"bs/x", "Base.web.test"}}) {
    request.skip = protocol::TextList{pattern};
    ASSERT_EQ(make(), "");
    EXPECT_EQ(plan.find(kind, "shop/x"), nullptr) << pattern;
    EXPECT_EQ(std::ranges::count(plan.left_out, Action::omit, &PlannedObject::action), 1);
  }
  request.skip = {"claim/x"};
  EXPECT_THAT(make(), HasSubstr("it has PersistentVolumeClaim/shop/x, Deployment.apps/shop/x"));
}

TEST_F(ImportPlan, a_pending_claim_names_its_missing_class) {
  add("v1 PersistentVolumeClaim", "shop/typo",
      "spec: {storageClassName: lnoghorn}, status: {phase: Pending}");
  ASSERT_EQ(make(), "");
  EXPECT_THAT(plan.claims[0].detail, HasSubstr("its class lnoghorn does not exist"));
}

TEST_F(ImportPlan, what_would_reinstall_a_component_is_suspended) {
  add("kustomize.toolkit.fluxcd.io/v1 Kustomization", "shop/infrastructure", "spec: {path: .}");
  add("helm.toolkit.fluxcd.io/v2 HelmRelease", "shop/cilium",
      "metadata: {labels: {kustomize.toolkit.fluxcd.io/name: infrastructure, "
      "kustomize.toolkit.fluxcd.io/namespace: shop}}, spec: {chart: {spec: {chart: cilium}}}");
  ASSERT_EQ(make(), "");
  EXPECT_EQ(field("infrastructure", "/spec/suspend"), "true");
  EXPECT_THAT(planned("infrastructure").notes, ElementsAre(HasSubstr("Cilium")));
}

TEST_F(ImportPlan, what_would_undo_a_change_is_suspended_also_by_a_second_run) {
  add("kustomize.toolkit.fluxcd.io/v1 Kustomization", "shop/apps", "spec: {force: true}");
  add("kustomize.toolkit.fluxcd.io/v1 Kustomization", "shop/other", "spec: {}");
  change(add_claim("data", "longhorn", "pi-1"),
         "metadata: {labels: {kustomize.toolkit.fluxcd.io/name: apps, "
         "kustomize.toolkit.fluxcd.io/namespace: shop}}, spec: {accessModes: [ReadWriteMany]}");
  for (int run = 0; run < 2; ++run) {
    ASSERT_EQ(make(), "");
    EXPECT_EQ(field("apps", "/spec/suspend"), "true");
    EXPECT_EQ(field("other", "/spec/suspend"), "");
    EXPECT_THAT(planned("data").notes, ElementsAre(HasSubstr("Flux's Kustomization apps")));
    exists(planned("data").object,
           "metadata: {annotations: {tripod.dev/importing: '', tripod.dev/imported: then}}");
  }
}

TEST_F(ImportPlan, existing_objects_are_named_only_if_they_differ) {
  exists(add("v1 Secret", "shop/same", "data: {a: YQ==}"), "type: Opaque, metadata: {uid: new}");
  exists(add("v1 Secret", "shop/other", "data: {a: YQ==}"), "data: {a: Yg==}");
  ASSERT_EQ(make(), "");
  EXPECT_THAT(planned("same").notes, IsEmpty());
  EXPECT_THAT(planned("other").notes, ElementsAre(testing::EndsWith("differs in .data.a")));
  EXPECT_EQ(planned("other").action, Action::keep);
}

TEST_F(ImportPlan, the_settings_command_adds_to_lists) {
  target.settings = {{"network.dns-hosts", "a.lan=192.0.2.1"}, {"ingress.controller", "traefik"}};
  const migration::SetupArgument wanted[] = {
      {"network.dns-hosts", "*.b.lan=192.0.2.2", ""},
      {"ingress.controller", "traefik", ""},
      {"--load-balancer-pool", "192.0.2.201-192.0.2.203", ""},
      {"--service-cidr", "10.43.0.0/16", ""}};
  EXPECT_EQ(settings_command(wanted, target),
            "tripod config set 'network.dns-hosts=a.lan=192.0.2.1,*.b.lan=192.0.2.2'");
}

}  // namespace
}  // namespace tripod::operations::importing
