#include "firmware/kube/validation/warnings.h"

#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/validation/unsupported.h"

namespace tripod::kube {
namespace {

json::Value parsed(std::string_view text) {
  auto value = json::parse(text);
  EXPECT_TRUE(value.has_value()) << text;
  return value ? *value : json::Value();
}

/// The warnings, one per line. `old` is empty for a new object.
std::string warned(std::string_view group, std::string_view kind, std::string_view object,
                   std::string_view old = {}) {
  const json::Value before = old.empty() ? json::Value() : parsed(old);
  json::Value now = parsed(object);
  if (!json::find(now, "metadata", "name")) json::set(now, {"metadata", "name"}, "a");
  std::string lines;
  for (const std::string& text :
       warnings_of(schema::must_find_type(group, "v1", kind), now, old.empty() ? nullptr : &before))
    lines += text + "\n";
  return lines;
}

TEST(Warnings, name_each_field_that_is_not_honoured) {
  const auto paths = [](const GroupVersionKind& kind, std::string_view object) {
    std::string all;
    for (const std::string& warning : unsupported_fields(kind, parsed(object)))
      all += warning.substr(0, warning.find(':') + 1);
    return all;
  };
  EXPECT_EQ(paths({"apps", "v1", "Deployment"}, R"({"spec":{"template":{"spec":{
      "volumes":[{"name":"a","emptyDir":{}},{"name":"b","iscsi":{"lun":1}}]}}}})"),
            "spec.template.spec.volumes[1].iscsi:");
  EXPECT_EQ(paths({"", "v1", "Pod"}, R"({"spec":{"containers":[
      {"securityContext":{"appArmorProfile":{"type":"Unconfined"}}},
      {"securityContext":{"appArmorProfile":{"type":"RuntimeDefault"}}}]}})"),
            "spec.containers[1].securityContext.appArmorProfile.type:");
  EXPECT_EQ(paths({"example.com", "v1", "Pod"}, R"({"spec":{"volumes":[{"iscsi":{"lun":1}}]}})"),
            "");
}

TEST(Warnings, tell_what_a_pod_does_in_vain) {
  EXPECT_EQ(
      warned("", "Pod", R"({"metadata":{"annotations":{
      "scheduler.alpha.kubernetes.io/critical-pod":"","container.seccomp.security.alpha.kubernetes.io/c":"x"}},
    "spec":{"nodeSelector":{"beta.kubernetes.io/os":"linux","disk":"fast"},
      "topologySpreadConstraints":[{"topologyKey":"failure-domain.beta.kubernetes.io/zone"}],
      "volumes":[{"name":"a","emptyDir":{}},{"name":"b","gitRepo":{"repository":"x"}}],
      "containers":[{"name":"c","resources":{"limits":{"memory":"100m","cpu":"100m"}},
        "env":[{"name":"A","value":"1"},{"name":"A","value":"2"},
               {"name":"P","value":"1"},{"name":"P","value":"$(P):2"}]}]}})"),
      R"(spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead
spec.topologySpreadConstraints[0].topologyKey: failure-domain.beta.kubernetes.io/zone is deprecated since v1.17; use "topology.kubernetes.io/zone" instead
spec.topologySpreadConstraints[0].labelSelector: a null labelSelector results in matching no pod
metadata.annotations[scheduler.alpha.kubernetes.io/critical-pod]: non-functional in v1.16+; use the "priorityClassName" field instead
spec.volumes[1].gitRepo: deprecated in v1.11
metadata.annotations[container.seccomp.security.alpha.kubernetes.io/c]: non-functional in v1.27+; use the "seccompProfile" field instead
spec.containers[0].resources.limits[memory]: fractional byte value "100m" is invalid, must be an integer
spec.containers[0].env[1]: hides previous definition of "A"
)");
}

TEST(Warnings, are_told_once_and_where_the_template_is) {
  const auto job = [](int generation) {
    return std::format(
        R"({{"metadata":{{"generation":{}}},"spec":{{"jobTemplate":{{"spec":{{"template":
      {{"spec":{{"terminationGracePeriodSeconds":-1}}}}}}}}}}}})",
        generation);
  };
  const std::string expected =
      "spec.jobTemplate.spec.template.spec.terminationGracePeriodSeconds: must be >= 0; negative "
      "values are invalid and will be treated as 1\n";
  EXPECT_EQ(warned("batch", "CronJob", job(1)), expected);
  EXPECT_EQ(warned("batch", "CronJob", job(1), job(1)), "");
  EXPECT_EQ(warned("batch", "CronJob", job(2), job(1)), expected);
}

TEST(Warnings, tell_of_names_that_pods_cannot_have) {
  constexpr std::string_view object = R"({"metadata":{"name":"a.b"}})";
  constexpr std::string_view rest =
      ", which can result in surprising behavior; a DNS label is recommended: [must not contain "
      "dots]\n";
  EXPECT_EQ(warned("", "Pod", object),
            std::format("metadata.name: this is used in the Pod's hostname{}", rest));
  EXPECT_EQ(warned("apps", "Deployment", object),
            std::format("metadata.name: this is used in Pod names and hostnames{}", rest));
  EXPECT_EQ(warned("apps", "Deployment", object, object), "");
  EXPECT_EQ(warned("apps", "DaemonSet", object), "");
}

TEST(Warnings, tell_of_stateful_sets_and_accounts) {
  EXPECT_EQ(
      warned("apps", "StatefulSet", R"({"spec":{"revisionHistoryLimit":-1,
      "template":{"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"x"}},
                  "spec":{"containers":[{"name":"c"}]}},
      "volumeClaimTemplates":[{"spec":{"resources":{"requests":{"storage":"1.5"}}}}]}})"),
      R"(spec.template.metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]: deprecated since v1.30; use the "appArmorProfile" field instead
spec.volumeClaimTemplates[0].resources.requests[storage]: fractional byte value "1500m" is invalid, must be an integer
spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is recommended
)");
  EXPECT_EQ(
      warned("", "ServiceAccount",
             R"({"metadata":{"annotations":{"kubernetes.io/enforce-mountable-secrets":"true"}}})"),
      "metadata.annotations[kubernetes.io/enforce-mountable-secrets]: deprecated in v1.32+; prefer "
      "separate namespaces to isolate access to mounted secrets\n");
}

TEST(Warnings, tell_of_services_ingresses_and_claims) {
  EXPECT_EQ(warned("", "Service",
                   R"({"spec":{"clusterIP":"None","externalIPs":["1.2.3.4"],"externalName":"x"}})"),
            "spec.externalIPs is ignored for headless services\n"
            "spec.externalName is ignored when spec.type is not \"ExternalName\"\n");
  EXPECT_EQ(warned("networking.k8s.io", "Ingress",
                   R"({"metadata":{"annotations":{"kubernetes.io/ingress.class":"nginx"}}})"),
            "annotation \"kubernetes.io/ingress.class\" is deprecated, please use "
            "'spec.ingressClassName' instead\n");
  EXPECT_EQ(warned("", "PersistentVolumeClaim",
                   R"({"spec":{"resources":{"requests":{"storage":"1.5"}}}})"),
            "spec.resources.requests[storage]: fractional byte value \"1500m\" is invalid, must be "
            "an integer\n");
  EXPECT_EQ(warned("", "ConfigMap", R"({"metadata":{"name":"a"}})"), "");
}

}  // namespace
}  // namespace tripod::kube
