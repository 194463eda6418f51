// Defaults and validation of the groups besides core and apps: one good object of each kind, and
// what is said of bad ones.

#include <gtest/gtest.h>

#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/validation/validation.h"
#include "firmware/kube/values/cidr.h"
#include "firmware/kube/values/cron.h"

namespace tripod::kube {
namespace {

json::Value made(const schema::Type& type, std::string_view text) {
  json::Value object =
      *json::parse(R"({"metadata":{"name":"x","resourceVersion":"1","namespace":"default"}})");
  json::set(object, {"apiVersion"},
            json::Value(json::String(type.gvk().group_version().to_string())));
  auto parsed = json::parse(text);
  EXPECT_TRUE(parsed.has_value()) << text;
  json::merge_over(object, *parsed);
  apply_defaults(type, object);
  return object;
}

std::string lines(const FieldErrors& errors) {
  std::string text;
  for (const FieldError& error : errors) text += (text.empty() ? "" : "\n") + error.to_string();
  return text;
}

struct Kind {
  const schema::Type& type;

  Kind(std::string_view group, std::string_view name, std::string_view version = "v1")
      : type(schema::must_find_type(group, version, name)) {}

  std::string created(std::string_view text, std::string_view subresource = "") const {
    const json::Value object = made(type, text);
    return lines(validate({.type = type, .object = object, .subresource = subresource}));
  }
  std::string updated(std::string_view from, std::string_view to) const {
    const json::Value old = made(type, from);
    const json::Value object = made(type, to);
    return lines(validate({.type = type, .object = object, .old = &old}));
  }
  std::string defaulted(std::string_view text, json::Path path) const {
    const json::Value object = made(type, text);
    const json::Value* found = json::find(object, path);
    return found ? json::serialize(*found) : "";
  }
};

constexpr std::string_view job =
    R"({"spec":{"manualSelector":true,"selector":{"matchLabels":{"a":"b"}},)"
    R"("template":{"metadata":{"labels":{"a":"b"}},)"
    R"("spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i:1"}]}}}})";

std::string job_with(std::string_view spec) {
  json::Value object = *json::parse(job);
  json::merge_over(*json::find(object, "spec"), *json::parse(spec));
  return json::serialize(object);
}

TEST(Groups, jobs) {
  const Kind kind("batch", "Job");
  EXPECT_EQ(kind.created(job), "");
  EXPECT_EQ(kind.defaulted(job, {"spec", "backoffLimit"}), "6");
  EXPECT_EQ(kind.defaulted(job, {"spec", "podReplacementPolicy"}), R"("TerminatingOrFailed")");
  EXPECT_EQ(kind.defaulted(job, {"metadata", "labels"}), R"({"a":"b"})");
  EXPECT_EQ(kind.created(job_with(R"({"parallelism":-1,"completionMode":"X"})")),
            "spec.parallelism: Invalid value: -1: must be greater than or equal to 0\n"
            "spec.completionMode: Unsupported value: \"X\": supported values: \"NonIndexed\", "
            "\"Indexed\"");
  EXPECT_EQ(
      kind.created(job_with(R"({"template":{"spec":{"restartPolicy":"Always"}}})")),
      "spec.template.spec.restartPolicy: Required value: valid values: \"OnFailure\", \"Never\"");
  EXPECT_EQ(kind.created(job_with(R"({"backoffLimitPerIndex":1})")),
            "spec.backoffLimitPerIndex: Invalid value: 1: requires indexed completion mode");
  EXPECT_EQ(kind.created(job_with(R"({"podFailurePolicy":{"rules":[{"action":"Ignore"}]}})")),
            "spec.podFailurePolicy.rules[0]: Invalid value: specifying one of OnExitCodes and "
            "OnPodConditions is required");
  EXPECT_EQ(kind.updated(job, job_with(R"({"completions":3})")),
            "spec.completions: Invalid value: 3: field is immutable");
  EXPECT_EQ(kind.created(R"({"status":{"active":-1}})", "status"),
            "status.active: Invalid value: -1: must be greater than or equal to 0");
}

TEST(Groups, a_job_at_rest_takes_another_place_and_other_resources) {
  const Kind kind("batch", "Job");
  const auto resting = [](std::string_view status) {
    json::Value object = *json::parse(job_with(R"({"suspend":true})"));
    json::set(object, {"status"}, *json::parse(status));
    return json::serialize(object);
  };
  const std::string moved =
      job_with(R"({"suspend":true,"template":{"spec":{"nodeSelector":{"disk":"fast"}}}})");
  constexpr std::string_view begun =
      R"({"startTime":"2026-01-01T00:00:00Z","active":{},"conditions":[{"type":"Suspended","status":"{}"}]})";
  const auto after = [&](int active, std::string_view suspended) {
    std::string status(begun);
    status.replace(status.find("{}"), 2, std::to_string(active));
    status.replace(status.find("{}"), 2, suspended);
    return kind.updated(resting(status), moved);
  };
  EXPECT_EQ(kind.updated(resting("{}"), moved), "");
  EXPECT_EQ(after(0, "True"), "");
  EXPECT_TRUE(after(1, "True").contains("field is immutable"));
  EXPECT_TRUE(after(0, "False").contains("field is immutable"));
}

TEST(Groups, a_new_job_selects_its_pods_by_its_uid) {
  const Kind kind("batch", "Job");
  json::Value object = made(
      kind.type, R"({"metadata":{"uid":"u"},"spec":{"template":{"spec":{"restartPolicy":"Never",)"
                 R"("containers":[{"name":"c","image":"i:1"}]}}}})");
  EXPECT_EQ(lines(validate({.type = kind.type, .object = object})),
            "spec.selector: Required value");
  generate_job_selector(object);
  EXPECT_EQ(lines(validate({.type = kind.type, .object = object})), "");
  EXPECT_EQ(json::serialize(*json::find(object, "spec", "selector")),
            R"({"matchLabels":{"batch.kubernetes.io/controller-uid":"u"}})");
}

TEST(Groups, cron_jobs) {
  const Kind kind("batch", "CronJob");
  const auto cron_job = [](std::string_view schedule) {
    return std::format(
        R"({{"spec":{{"schedule":"{}","jobTemplate":{{"spec":{{"template":{{"spec":)"
        R"({{"restartPolicy":"Never","containers":[{{"name":"c","image":"i:1"}}]}}}}}}}}}}}})",
        schedule);
  };
  EXPECT_EQ(kind.created(cron_job("*/5 * * * *")), "");
  EXPECT_EQ(kind.defaulted(cron_job("@daily"), {"spec", "concurrencyPolicy"}), R"("Allow")");
  EXPECT_EQ(kind.defaulted(cron_job("@daily"), {"spec", "jobTemplate", "spec", "backoffLimit"}),
            "");
  EXPECT_EQ(kind.created(cron_job("")), "spec.schedule: Required value");
  EXPECT_EQ(kind.created(cron_job("1 2 3")),
            "spec.schedule: Invalid value: \"1 2 3\": expected exactly 5 fields, found 3: [1 2 3]");
}

TEST(Groups, cron_schedules) {
  EXPECT_EQ(parse_cron("*/20 3 1,15 jan-mar 1-5")->minutes, (1ULL << 0 | 1ULL << 20 | 1ULL << 40));
  EXPECT_EQ(parse_cron("*/20 3 1,15 jan-mar 1-5")->months, 0b1110U);
  EXPECT_EQ(parse_cron("0 0 * * sun")->weekdays, 1U);
  EXPECT_EQ(parse_cron("50/5 * * * *")->minutes, (1ULL << 50 | 1ULL << 55));
  EXPECT_EQ(parse_cron("@every 1h30m")->every_seconds, 5400);
  const auto why = [](std::string_view text) { return parse_cron(text).error().message; };
  EXPECT_EQ(why("60 * * * *"), "end of range (60) above maximum (59): 60");
  EXPECT_EQ(why("5-1 * * * *"), "beginning of range (5) beyond end of range (1): 5-1");
  EXPECT_EQ(why("*/0 * * * *"), "step of range should be a positive number: */0");
  EXPECT_EQ(why("a * * * *"),
            "failed to parse int from a: strconv.Atoi: parsing \"a\": invalid syntax");
  EXPECT_EQ(why("@never"), "unrecognized descriptor: @never");
}

TEST(Groups, roles_and_bindings) {
  const Kind role("rbac.authorization.k8s.io", "Role");
  EXPECT_EQ(role.created(R"({"rules":[{"verbs":["get"],"apiGroups":[""],"resources":["pods"]}]})"),
            "");
  EXPECT_EQ(role.created(R"({"rules":[{"apiGroups":[""],"resources":["pods"]}]})"),
            "rules[0].verbs: Required value: verbs must contain at least one value");
  EXPECT_EQ(role.created(R"({"rules":[{"verbs":["get"],"nonResourceURLs":["/x"]}]})"),
            "rules[0].nonResourceURLs: Invalid value: [\"/x\"]: namespaced rules cannot apply to "
            "non-resource URLs");
  const Kind binding("rbac.authorization.k8s.io", "RoleBinding");
  constexpr std::string_view good =
      R"({"roleRef":{"kind":"Role","name":"r"},"subjects":[{"kind":"User","name":"u"}]})";
  EXPECT_EQ(binding.created(good), "");
  EXPECT_EQ(
      binding.updated(good, R"({"roleRef":{"kind":"Role","name":"s"}})"),
      R"(roleRef: Invalid value: {"kind":"Role","name":"s","apiGroup":"rbac.authorization.k8s.io"}: )"
      "cannot change roleRef");
  EXPECT_EQ(binding.created(
                R"({"roleRef":{"kind":"Role","name":"r"},"subjects":[{"kind":"X","name":"u"}]})"),
            "subjects[0].kind: Unsupported value: \"X\": supported values: \"ServiceAccount\", "
            "\"User\", \"Group\"");
}

TEST(Groups, ingresses) {
  const Kind kind("networking.k8s.io", "Ingress");
  const auto ingress = [](std::string_view path) {
    return std::format(R"({{"spec":{{"rules":[{{"host":"a.b","http":{{"paths":[{}]}}}}]}}}})",
                       path);
  };
  EXPECT_EQ(
      kind.created(ingress(
          R"({"path":"/","pathType":"Prefix","backend":{"service":{"name":"s","port":{"number":80}}}})")),
      "");
  EXPECT_EQ(kind.created(
                ingress(R"({"path":"x","pathType":"Exact","backend":{"service":{"name":"s"}}})")),
            "spec.rules[0].http.paths[0].path: Invalid value: \"x\": must be an absolute path\n"
            "spec.rules[0].http.paths[0].backend: Required value: port name or number is required");
  EXPECT_EQ(kind.created(R"({"spec":{}})"),
            "spec: Invalid value: []: either `defaultBackend` or `rules` must be specified");
  constexpr std::string_view two_classes =
      R"({"metadata":{"annotations":{"kubernetes.io/ingress.class":"a"}},"spec":{)"
      R"("ingressClassName":"b","defaultBackend":{"service":{"name":"1s","port":{"number":80}}}}})";
  EXPECT_EQ(kind.created(two_classes),
            "annotations.kubernetes.io/ingress.class: Invalid value: \"a\": must match "
            "`ingressClassName` when both are specified");
  EXPECT_EQ(kind.updated(two_classes, two_classes), "");
  const Kind ingress_class("networking.k8s.io", "IngressClass");
  EXPECT_EQ(ingress_class.created(R"({"spec":{}})"), "spec.controller: Required value");
}

TEST(Groups, network_policies) {
  const Kind kind("networking.k8s.io", "NetworkPolicy");
  constexpr std::string_view open = R"({"spec":{"podSelector":{},"egress":[{}]}})";
  EXPECT_EQ(kind.created(open), "");
  EXPECT_EQ(kind.defaulted(open, {"spec", "policyTypes"}), R"(["Ingress","Egress"])");
  EXPECT_EQ(kind.created(R"({"spec":{"podSelector":{},"ingress":[{"from":[{"ipBlock":)"
                         R"({"cidr":"10.0.0.0/8","except":["10.1.0.0/16","11.0.0.0/16"]}}]}]}})"),
            "spec.ingress[0].from[0].ipBlock.except[1]: Invalid value: \"11.0.0.0/16\": must be a "
            "strict subset of `cidr`");
  EXPECT_FALSE(parse_cidr("10.0.0.0/33"));
  EXPECT_TRUE(parse_cidr("2001:db8::/32")->contains(*parse_cidr("2001:db8:1::1/128")));
  EXPECT_FALSE(parse_cidr("2001:db8::/32")->contains(*parse_cidr("2001:db9::/64")));
}

TEST(Groups, storage) {
  const Kind storage_class("storage.k8s.io", "StorageClass");
  EXPECT_EQ(storage_class.created(R"({"provisioner":"example.com/nfs"})"), "");
  EXPECT_EQ(storage_class.defaulted(R"({"provisioner":"a/b"})", {"reclaimPolicy"}), R"("Delete")");
  EXPECT_EQ(storage_class.created("{}"), "provisioner: Required value");
  EXPECT_EQ(storage_class.updated(R"({"provisioner":"a/b"})", R"({"provisioner":"a/c"})"),
            "provisioner: Forbidden: updates to provisioner are forbidden.");
  const Kind node("storage.k8s.io", "CSINode");
  EXPECT_EQ(node.created(R"({"spec":{"drivers":[]}})"), "");
  EXPECT_EQ(node.created(R"({"spec":{"drivers":[{"name":"a.b","nodeID":""}]}})"),
            "spec.drivers[0].nodeID: Required value");
  const Kind driver("storage.k8s.io", "CSIDriver");
  EXPECT_EQ(driver.created(R"({"spec":{}})"), "");
  EXPECT_EQ(driver.defaulted(R"({"spec":{}})", {"spec", "volumeLifecycleModes"}),
            R"(["Persistent"])");
}

TEST(Groups, volumes_and_claims) {
  const Kind volume("", "PersistentVolume");
  constexpr std::string_view good =
      R"({"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],)"
      R"("hostPath":{"path":"/x"}}})";
  EXPECT_EQ(volume.created(good), "");
  EXPECT_EQ(
      volume.created(R"({"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"]}})"),
      "spec: Required value: must specify a volume type");
  const Kind claim("", "PersistentVolumeClaim");
  EXPECT_EQ(
      claim.created(
          R"({"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})"),
      "");
  EXPECT_EQ(claim.created(R"({"spec":{"accessModes":["X"]}})"),
            "spec.accessModes: Unsupported value: \"X\": supported values: \"ReadOnlyMany\", "
            "\"ReadWriteMany\", \"ReadWriteOnce\", \"ReadWriteOncePod\"\n"
            "spec.resources[storage]: Required value");
}

TEST(Groups, autoscalers_and_budgets) {
  const Kind autoscaler("autoscaling", "HorizontalPodAutoscaler", "v2");
  constexpr std::string_view good =
      R"({"spec":{"maxReplicas":3,"scaleTargetRef":{"kind":"Deployment","name":"d","apiVersion":"apps/v1"}}})";
  EXPECT_EQ(autoscaler.created(good), "");
  EXPECT_EQ(autoscaler.defaulted(good, {"spec", "minReplicas"}), "1");
  EXPECT_EQ(
      autoscaler.created(
          R"({"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"d"}}})"),
      "spec.maxReplicas: Required value: must be set and greater than 0\n"
      "spec.maxReplicas: Invalid value: 0: must be greater than or equal to `minReplicas`");
  const Kind budget("policy", "PodDisruptionBudget");
  EXPECT_EQ(budget.created(R"({"spec":{"minAvailable":"50%","selector":{}}})"), "");
  EXPECT_EQ(budget.created(R"({"spec":{"minAvailable":"150%"}})"),
            "spec.minAvailable: Invalid value: \"150%\": must not be greater than 100%");
}

TEST(Groups, quotas_and_limits) {
  const Kind quota("", "ResourceQuota");
  EXPECT_EQ(
      quota.created(
          R"({"spec":{"hard":{"pods":"10","requests.cpu":"2"},"scopes":["NotTerminating"]}})"),
      "");
  EXPECT_EQ(quota.created(R"({"spec":{"hard":{"pods":"1500m","nope":"1"}}})"),
            "spec.hard[pods]: Invalid value: \"1500m\": must be an integer\n"
            "spec.hard[nope]: Invalid value: \"nope\": must be a standard resource type or fully "
            "qualified\n"
            "spec.hard[nope]: Invalid value: \"nope\": must be a standard resource for quota");
  const Kind range("", "LimitRange");
  EXPECT_EQ(range.created(R"({"spec":{"limits":[{"type":"Container","max":{"cpu":"1"}}]}})"), "");
  EXPECT_EQ(
      range.created(R"({"spec":{"limits":[{"type":"Pod","max":{"cpu":"1"},"min":{"cpu":"2"}}]}})"),
      "spec.limits[0].min[cpu]: Invalid value: \"2\": min value 2 is greater than max value 1");
}

std::string of_cluster(std::string_view group, std::string_view name, std::string_view text) {
  const schema::Type& type = schema::must_find_type(group, "v1", name);
  json::Value object = made(type, text);
  json::erase(object, {"metadata", "namespace"});
  return lines(validate({.type = type, .object = object, .namespaced = false}));
}

TEST(Groups, kinds_of_the_cluster) {
  EXPECT_EQ(of_cluster("scheduling.k8s.io", "PriorityClass", R"({"value":1000})"), "");
  EXPECT_EQ(of_cluster("scheduling.k8s.io", "PriorityClass", R"({"value":1000000001})"),
            "value: Forbidden: maximum allowed value of a user defined priority is 1000000000");
  EXPECT_EQ(of_cluster("node.k8s.io", "RuntimeClass", R"({"handler":"runc"})"), "");
  EXPECT_EQ(of_cluster("node.k8s.io", "RuntimeClass", "{}"), "handler: Required value");
  constexpr std::string_view flow = "flowcontrol.apiserver.k8s.io";
  EXPECT_EQ(
      of_cluster(flow, "FlowSchema", R"({"spec":{"priorityLevelConfiguration":{"name":"p"}}})"),
      "");
  EXPECT_EQ(
      of_cluster(
          flow, "PriorityLevelConfiguration",
          R"({"spec":{"type":"Limited","limited":{"limitResponse":{"type":"Queue","queuing":{}}}}})"),
      "");
  EXPECT_EQ(of_cluster(flow, "PriorityLevelConfiguration", R"({"spec":{"type":"Limited"}})"),
            "spec.limited: Required value: must not be empty when type is Limited");
  EXPECT_EQ(
      of_cluster(
          "apiregistration.k8s.io", "APIService",
          R"({"metadata":{"name":"v1.a.b"},"spec":{"group":"a.b","version":"v1",)"
          R"("groupPriorityMinimum":100,"versionPriority":100,"service":{"name":"s","namespace":"n"}}})"),
      "");
  EXPECT_EQ(
      of_cluster(
          "admissionregistration.k8s.io", "ValidatingWebhookConfiguration",
          R"({"webhooks":[{"name":"a.b.c","sideEffects":"None","admissionReviewVersions":["v1"],)"
          R"("clientConfig":{"service":{"name":"s","namespace":"n"}}}]})"),
      "");
  EXPECT_EQ(
      of_cluster(
          "apiextensions.k8s.io", "CustomResourceDefinition",
          R"({"metadata":{"name":"foos.a.b"},"spec":{"group":"a.b","scope":"Cluster","names":)"
          R"({"plural":"foos","kind":"Foo"},"versions":[{"name":"v1","served":true,"storage":true,)"
          R"("schema":{"openAPIV3Schema":{"type":"object"}}}]}})"),
      "");
}

}  // namespace
}  // namespace tripod::kube
