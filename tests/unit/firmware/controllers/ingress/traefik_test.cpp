#include "firmware/controllers/ingress/traefik.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::controllers {
namespace {

struct TraefikTest : testing::Test {
  void install() {
    for (TraefikObject& each : objects) each.stored = each.wanted;
  }
  void install_by_hand() {
    install();
    for (TraefikObject& each : objects)
      json::erase(each.stored, {"metadata", "annotations", traefik_revision_annotation});
  }
  json::Value& stored(std::string_view kind) {
    return std::ranges::find(objects, kind,
                             [](const TraefikObject& each) { return each.resource.kind; })
        ->stored;
  }
  json::Value& container() {
    return json::ensure_array(stored("DaemonSet"), {"spec", "template", "spec", "containers"})[0];
  }
  std::string to_apply() const {
    const auto outdated = traefik_objects_to_apply(objects);
    if (!outdated) return outdated.error().message;
    std::vector<std::string> kinds;
    for (const TraefikObject& each : *outdated) kinds.emplace_back(each.resource.kind);
    return join(kinds, " ");
  }

  std::vector<TraefikObject> objects = traefik_objects({});
};

TEST_F(TraefikTest, a_changed_manifest_needs_a_new_revision) {
  const std::vector<std::string> digest_of_each_revision{"61731c17d692", "366f4c7f2e22",
                                                         "ad3b26283058"};
  std::string text;
  for (const TraefikObject& each : objects) text += json::serialize(each.wanted);
  EXPECT_EQ(std::ssize(digest_of_each_revision), traefik_revision);
  EXPECT_EQ(to_hex(sha256(text)).substr(0, 12), digest_of_each_revision.back());
}

TEST_F(TraefikTest, applies_only_what_is_missing_or_changed) {
  EXPECT_EQ(
      to_apply(),
      "Namespace ServiceAccount ClusterRole ClusterRoleBinding IngressClass Service DaemonSet");
  install();
  json::set(stored("Service"), {"spec", "loadBalancerIP"}, json::Value("10.0.0.9"));
  json::ensure_array(container(), {"env"}).push_back(json::Object{{"name", "TZ"}});
  EXPECT_EQ(to_apply(), "");
  json::set(container(), {"image"}, json::Value("traefik:v2"));
  stored("ClusterRole") = nullptr;
  EXPECT_EQ(to_apply(), "ClusterRole DaemonSet");
}

TEST_F(TraefikTest, does_not_undo_the_work_of_a_later_release) {
  install();
  json::set(container(), {"image"}, json::Value("traefik:v9"));
  kube::set_annotation(stored("DaemonSet"), traefik_revision_annotation,
                       std::to_string(traefik_revision + 1));
  EXPECT_EQ(to_apply(), "");
}

TEST_F(TraefikTest, adopts_the_shipped_manifest_and_no_other_installation) {
  install_by_hand();
  EXPECT_EQ(to_apply(),
            "ServiceAccount ClusterRole ClusterRoleBinding IngressClass Service DaemonSet");
  kube::set_label(stored("Service"), "kustomize.toolkit.fluxcd.io/name", "infrastructure");
  EXPECT_EQ(to_apply(), "the Service ingress/traefik belongs to another installation of Traefik");
  for (const char* kind : {"ServiceAccount", "Service", "DaemonSet"}) stored(kind) = nullptr;
  EXPECT_EQ(to_apply(), "the ClusterRole traefik belongs to another installation of Traefik");
}

TEST_F(TraefikTest, removes_only_what_it_has_applied_and_keeps_the_namespace) {
  install_by_hand();
  EXPECT_TRUE(traefik_removals(objects).empty());
  install();
  const std::vector<Write> writes = traefik_removals(objects);
  EXPECT_EQ(writes.size(), objects.size() - 1);
  EXPECT_FALSE(std::ranges::contains(writes, kube::resources::namespaces, &Write::resource));
}

TEST_F(TraefikTest, leaves_the_default_to_another_class) {
  constexpr std::string_view key = "ingressclass.kubernetes.io/is-default-class";
  for (const auto& [name, is_default] : {std::pair{"traefik", "true"}, {"nginx", "false"}}) {
    json::Value other = kube::make_object({"networking.k8s.io", "v1", "IngressClass"}, "", name);
    kube::set_annotation(other, key, "true");
    objects = traefik_objects(std::span(&other, 1));
    install();
    EXPECT_EQ(kube::annotation(stored("IngressClass"), key), is_default);
  }
}

TEST_F(TraefikTest, says_why_it_does_not_serve) {
  install();
  EXPECT_EQ(traefik_problem(objects),
            "Traefik has no address; the load balancer pool may be used up");
  json::ensure_array(stored("Service"), {"status", "loadBalancer", "ingress"})
      .push_back(json::Object{{"ip", "10.0.0.9"}});
  EXPECT_EQ(traefik_problem(objects), "no board takes Traefik's pods");
  json::set(stored("DaemonSet"), {"status", "desiredNumberScheduled"}, 3);
  EXPECT_EQ(traefik_problem(objects), "none of Traefik's pods is ready");
  json::set(stored("DaemonSet"), {"status", "numberReady"}, 2);
  EXPECT_EQ(traefik_problem(objects), "Traefik's update has not reached all boards");
  json::set(stored("DaemonSet"), {"status", "updatedNumberScheduled"}, 3);
  EXPECT_EQ(traefik_problem(objects), "");
}

TEST_F(TraefikTest, uploads_get_hours_unless_the_owner_has_chosen_a_time) {
  const std::string web = "TRAEFIK_ENTRYPOINTS_WEB_TRANSPORT_RESPONDINGTIMEOUTS_READTIMEOUT";
  const std::string secure =
      "TRAEFIK_ENTRYPOINTS_WEBSECURE_TRANSPORT_RESPONDINGTIMEOUTS_READTIMEOUT";
  install();
  json::set(container(), {"env"}, json::Array{json::Object{{"name", secure}, {"value", "0"}}});
  const json::Value applied = traefik_objects_to_apply(objects)->at(0).wanted;
  EXPECT_EQ(traefik_variable(applied, web), "12h");
  EXPECT_EQ(traefik_variable(applied, secure), "0");
}

TEST_F(TraefikTest, external_names_stay_off_once_the_owner_has_turned_them_off) {
  install();
  for (json::Value& variable : json::ensure_array(container(), {"env"})) {
    if (json::get_string(variable, "name") == traefik_external_names_variable)
      json::set(variable, {"value"}, json::Value("false"));
  }
  EXPECT_EQ(to_apply(), "");
  json::set(container(), {"image"}, json::Value("traefik:v2"));
  EXPECT_EQ(traefik_variable(traefik_objects_to_apply(objects)->at(0).wanted,
                             traefik_external_names_variable),
            "false");
}

}  // namespace
}  // namespace tripod::controllers
