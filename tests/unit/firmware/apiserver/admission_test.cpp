// Admission: for each plugin what it fills in or lets pass, and what it refuses.

#include "firmware/apiserver/admission/admission.h"

#include <algorithm>

#include "tests/unit/firmware/apiserver/fixture.h"
#include "tests/unit/firmware/apiserver/memory_storage.h"

namespace tripod::test {
namespace {

constexpr const char* pods = "/api/v1/namespaces/default/pods";
constexpr const char* requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

/// `spec` continues the pod's spec, `container` its container: R"(,"key":value)".
std::string pod(std::string_view name, std::string_view spec = {},
                std::string_view container = {}) {
  return std::format(
      R"({{"metadata":{{"name":"{}"}},"spec":{{"containers":[{{"name":"c","image":"i"{}}}]{}}}}})",
      name, container, spec);
}

std::string named(std::string_view name, std::string_view rest = {}) {
  return std::format(R"({{"metadata":{{"name":"{}"}}{}}})", name, rest);
}

std::string_view first_container(const Answer& answer, std::string_view a, std::string_view b,
                                 std::string_view c) {
  const json::Array* containers = json::get_array(answer.body, "spec", "containers");
  return containers ? json::get_string(containers->front(), a, b, c) : std::string_view();
}

class AdmissionTest : public ApiServerTest {
 protected:
  using ApiServerTest::ApiServerTest;

  void make(std::string path, std::string body) {
    const Answer made = post(std::move(path), std::move(body));
    ASSERT_EQ(made.code, 201) << made.text;
    settle();
  }
  void refused(const Answer& answer, std::string_view text) {
    EXPECT_EQ(answer.code, 403) << answer.text;
    EXPECT_EQ(answer.message(), text);
  }
};

TEST_F(AdmissionTest, namespaces_must_be_there) {
  const Answer missing = post("/api/v1/namespaces/none/configmaps", named("a"));
  EXPECT_EQ(missing.code, 404);
  EXPECT_EQ(missing.message(), "namespaces \"none\" not found");
}

TEST_F(AdmissionTest, a_terminating_namespace_takes_no_tokens_bindings_or_evictions) {
  const std::string home = "/api/v1/namespaces/ending";
  make("/api/v1/namespaces", named("ending"));
  make(home + "/pods", pod("a"));
  ASSERT_EQ(remove(home).code, 200);
  settle();
  EXPECT_EQ(post(home + "/serviceaccounts/default/token", R"({"spec":{}})").code, 403);
  EXPECT_EQ(post(home + "/pods/a/binding", named("a", R"(,"target":{"name":"n"})")).code, 403);
  EXPECT_EQ(post(home + "/pods/a/eviction", named("a")).code, 403);
  EXPECT_EQ(remove(home + "/pods/a").code, 200);
}

TEST_F(AdmissionTest, a_rolling_update_on_one_volume_is_warned_of_in_either_order) {
  const auto deploy = [&](std::string_view name, std::string_view spec) {
    return post("/apis/apps/v1/namespaces/default/deployments",
                named(name, std::format(R"(,"spec":{{{}"selector":{{"matchLabels":{{"a":"b"}}}},
        "template":{{"metadata":{{"labels":{{"a":"b"}}}},"spec":{{
        "containers":[{{"name":"c","image":"i","volumeMounts":[{{"name":"d","mountPath":"/d"}}]}}],
        "volumes":[{{"name":"d","persistentVolumeClaim":{{"claimName":"data"}}}}]}}}}}})",
                                        spec)));
  };
  make("/apis/storage.k8s.io/v1/storageclasses",
       named("replicated", R"(,"provisioner":"replicated.tripod.dev")"));
  EXPECT_FALSE(deploy("early", "").headers.has("warning"));
  settle();
  const Answer claim = post("/api/v1/namespaces/default/persistentvolumeclaims",
                            named("data", R"(,"spec":{"storageClassName":"replicated",
      "accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}})"));
  EXPECT_TRUE(claim.headers.get("warning").contains("Deployment early")) << claim.text;
  EXPECT_TRUE(deploy("late", "").headers.get("warning").contains("{type: Recreate}"));
  for (const auto& [name, spec] :
       {std::pair("safe", R"("strategy":{"type":"Recreate"},)"), {"shared", R"("replicas":2,)"}}) {
    const Answer made = deploy(name, spec);
    EXPECT_EQ(made.code, 201) << made.text;
    EXPECT_FALSE(made.headers.has("warning")) << name;
  }
}

TEST_F(AdmissionTest, limit_ranges_fill_in_and_bound) {
  make("/api/v1/namespaces/default/limitranges",
       named("l", R"(,"spec":{"limits":[{"type":"Container","default":{"cpu":"500m"},
              "defaultRequest":{"cpu":"100m"},"max":{"cpu":"1"}},
             {"type":"PersistentVolumeClaim","max":{"storage":"1Gi"}}]})"));
  const Answer filled = post(pods, pod("a"));
  ASSERT_EQ(filled.code, 201) << filled.text;
  EXPECT_EQ(first_container(filled, "resources", "limits", "cpu"), "500m");
  EXPECT_EQ(first_container(filled, "resources", "requests", "cpu"), "100m");
  EXPECT_EQ(json::get_string(filled.body, "metadata", "annotations", "kubernetes.io/limit-ranger"),
            "LimitRanger plugin set: cpu request for container c; cpu limit for container c");
  refused(post(pods, pod("b", {}, R"(,"resources":{"limits":{"cpu":"2"}})")),
          "pods \"b\" is forbidden: maximum cpu usage per Container is 1, but limit is 2");
  const Answer claim = post("/api/v1/namespaces/default/persistentvolumeclaims",
                            named("c", R"(,"spec":{"accessModes":["ReadWriteOnce"],
                          "resources":{"requests":{"storage":"2Gi"}}})"));
  refused(claim,
          "persistentvolumeclaims \"c\" is forbidden: maximum storage usage per "
          "PersistentVolumeClaim is 1Gi, but request is 2Gi");
}

TEST_F(AdmissionTest, a_pod_gets_its_account_with_a_token) {
  const std::string accounts = "/api/v1/namespaces/default/serviceaccounts";
  make(accounts, named("robot", R"(,"imagePullSecrets":[{"name":"pull"}])"));
  const Answer made = post(pods, pod("a", R"(,"serviceAccountName":"robot")"));
  ASSERT_EQ(made.code, 201) << made.text;
  const json::Array* volumes = json::get_array(made.body, "spec", "volumes");
  ASSERT_TRUE(volumes);
  const std::string_view name = json::get_string(volumes->front(), "name");
  EXPECT_TRUE(name.starts_with("kube-api-access-")) << name;
  const json::Array* sources = json::get_array(volumes->front(), "projected", "sources");
  ASSERT_EQ(sources->size(), 3U);
  EXPECT_EQ(json::get_int((*sources)[0], "serviceAccountToken", "expirationSeconds"), 3607);
  EXPECT_EQ(json::get_string((*sources)[1], "configMap", "name"), "kube-root-ca.crt");
  const json::Array& mounts =
      *json::get_array(json::get_array(made.body, "spec", "containers")->front(), "volumeMounts");
  EXPECT_EQ(json::get_string(mounts.front(), "name"), name);
  EXPECT_EQ(json::serialize(*json::find(made.body, "spec", "imagePullSecrets")),
            R"([{"name":"pull"}])");

  const Answer plain = post(pods, pod("b", R"(,"automountServiceAccountToken":false)"));
  EXPECT_EQ(json::get_string(plain.body, "spec", "serviceAccountName"), "default");
  EXPECT_EQ(json::find(plain.body, "spec", "volumes"), nullptr);
  refused(
      post(pods, pod("c", R"(,"serviceAccountName":"nobody")")),
      "pods \"c\" is forbidden: error looking up service account default/nobody: serviceaccount "
      "\"nobody\" not found");
}

TEST_F(AdmissionTest, a_pod_waits_a_moment_for_the_account_of_a_new_namespace) {
  make("/api/v1/namespaces", named("fresh"));
  ASSERT_EQ(remove("/api/v1/namespaces/fresh/serviceaccounts/default").code, 200);
  settle();
  const auto account = loop_.call_at(loop_.now() + std::chrono::milliseconds(400), [this] {
    etcd::PutRequest put;
    put.key = "/registry/serviceaccounts/fresh/default";
    put.value =
        R"({"kind":"ServiceAccount","apiVersion":"v1","metadata":{"name":"default","namespace":"fresh","uid":"u"}})";
    scope_.spawn([](MemoryEtcd* etcd, etcd::PutRequest request) -> Task<void> {
      co_await etcd->put(std::move(request));
    }(&etcd_, std::move(put)));
  });
  EXPECT_EQ(post("/api/v1/namespaces/fresh/pods", pod("a")).code, 201);
}

TEST_F(AdmissionTest, priorities_come_from_their_classes) {
  const Answer critical = post(pods, pod("a", R"(,"priorityClassName":"system-node-critical")"));
  ASSERT_EQ(critical.code, 201) << critical.text;
  EXPECT_EQ(json::get_int(critical.body, "spec", "priority"), 2'000'001'000);
  EXPECT_EQ(json::get_int(post(pods, pod("b")).body, "spec", "priority"), 0);
  refused(post(pods, pod("c", R"(,"priorityClassName":"none")")),
          "pods \"c\" is forbidden: no PriorityClass with name none was found");
  refused(post(pods, pod("d", R"(,"priority":7)")),
          "pods \"d\" is forbidden: the integer value of priority (7) must not be provided in pod "
          "spec; priority admission controller computed 0 from the given PriorityClass name");
  const std::string classes = "/apis/scheduling.k8s.io/v1/priorityclasses";
  make(classes, named("usual", R"(,"value":5,"globalDefault":true,"preemptionPolicy":"Never")"));
  const Answer usual = post(pods, pod("e"));
  EXPECT_EQ(json::get_string(usual.body, "spec", "priorityClassName"), "usual");
  EXPECT_EQ(json::get_string(usual.body, "spec", "preemptionPolicy"), "Never");
  refused(
      post(classes, named("other", R"(,"value":6,"globalDefault":true)")),
      "priorityclasses.scheduling.k8s.io \"other\" is forbidden: PriorityClass usual is already "
      "marked as default. Only one default can exist");
  refused(remove(classes + "/system-node-critical"),
          "priorityclasses.scheduling.k8s.io \"system-node-critical\" is forbidden: this is a "
          "system priority class and cannot be deleted");
}

TEST_F(AdmissionTest, new_nodes_are_not_ready) {
  const Answer node = post("/api/v1/nodes", named("n"));
  const json::Array* taints = json::get_array(node.body, "spec", "taints");
  ASSERT_TRUE(taints && taints->size() == 1) << node.text;
  EXPECT_EQ(json::get_string(taints->front(), "key"), "node.kubernetes.io/not-ready");
}

TEST_F(AdmissionTest, pods_carry_the_zone_and_region_of_their_node) {
  make("/api/v1/nodes", R"({"metadata":{"name":"n","labels":{"topology.kubernetes.io/zone":"z1",
      "topology.kubernetes.io/region":"r1","other":"o"}}})");
  const json::Value expected =
      *json::parse(R"({"topology.kubernetes.io/zone":"z1","topology.kubernetes.io/region":"r1"})");
  const Answer placed = post(pods, pod("placed", R"(,"nodeName":"n")"));
  ASSERT_EQ(placed.code, 201) << placed.text;
  EXPECT_TRUE(json::equal(*json::find(placed.body, "metadata", "labels"), expected)) << placed.text;

  make(pods, pod("bound"));
  ASSERT_EQ(post(std::format("{}/bound/binding", pods),
                 R"({"metadata":{"name":"bound"},"target":{"kind":"Node","name":"n"}})")
                .code,
            201);
  const Answer bound = get(std::format("{}/bound", pods));
  EXPECT_TRUE(json::equal(*json::find(bound.body, "metadata", "labels"), expected)) << bound.text;
}

TEST_F(AdmissionTest, runtime_classes_add_what_they_cost) {
  make("/apis/node.k8s.io/v1/runtimeclasses",
       named("vm", R"(,"handler":"kata","overhead":{"podFixed":{"cpu":"250m"}},
              "scheduling":{"nodeSelector":{"vm":"yes"}})"));
  const Answer made = post(pods, pod("a", R"(,"runtimeClassName":"vm")"));
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_EQ(json::get_string(made.body, "spec", "overhead", "cpu"), "250m");
  EXPECT_EQ(json::get_string(made.body, "spec", "nodeSelector", "vm"), "yes");
  refused(post(pods, pod("b", R"(,"runtimeClassName":"vm","nodeSelector":{"vm":"no"})")),
          "pods \"b\" is forbidden: conflict: runtimeClass.scheduling.nodeSelector[vm] = yes; "
          "pod.spec.nodeSelector[vm] = no");
  refused(post(pods, pod("c", R"(,"runtimeClassName":"none")")),
          "pods \"c\" is forbidden: pod rejected: RuntimeClass \"none\" not found");
  refused(post(pods, pod("d", R"(,"overhead":{"cpu":"1"})")),
          "pods \"d\" is forbidden: pod rejected: Pod Overhead set without corresponding "
          "RuntimeClass defined Overhead");
}

TEST_F(AdmissionTest, pod_security_enforces_and_warns_by_label) {
  make("/api/v1/namespaces",
       R"({"metadata":{"name":"strict","labels":{"pod-security.kubernetes.io/enforce":"baseline",
           "pod-security.kubernetes.io/warn":"restricted"}}})");
  const std::string strict = "/api/v1/namespaces/strict/pods";
  refused(
      post(strict, pod("a", R"(,"hostNetwork":true)", R"(,"securityContext":{"privileged":true})")),
      "pods \"a\" is forbidden: violates PodSecurity \"baseline:latest\": host namespaces "
      "(hostNetwork=true), privileged (container \"c\" must not set "
      "securityContext.privileged=true)");
  const Answer warned = post(strict, pod("b"));
  EXPECT_EQ(warned.code, 201);
  EXPECT_EQ(
      warned.headers.get("warning"),
      R"x(299 - "would violate PodSecurity \"restricted:latest\": allowPrivilegeEscalation != )x"
      R"x(false (container \"c\" must set securityContext.allowPrivilegeEscalation=false), )x"
      R"x(unrestricted capabilities (container \"c\" must set )x"
      R"x(securityContext.capabilities.drop=[\"ALL\"]), runAsNonRoot != true (pod or container )x"
      R"x(\"c\" must set securityContext.runAsNonRoot=true), seccompProfile (pod or container )x"
      R"x(\"c\" must set securityContext.seccompProfile.type to \"RuntimeDefault\" or )x"
      R"x(\"Localhost\")")x");
  const Answer fine = post(
      strict,
      pod("c",
          R"(,"securityContext":{"runAsNonRoot":true,"seccompProfile":{"type":"RuntimeDefault"}})",
          R"(,"securityContext":{"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]}})"));
  EXPECT_EQ(fine.code, 201);
  EXPECT_FALSE(fine.headers.has("warning"));
  EXPECT_EQ(
      post("/api/v1/namespaces",
           R"({"metadata":{"name":"typo","labels":{"pod-security.kubernetes.io/enforce":"high"}}})")
          .message(),
      "Namespace \"typo\" is invalid: metadata.labels[pod-security.kubernetes.io/enforce]: "
      "Invalid value: \"high\": must be one of privileged, baseline, restricted");
  const Answer raised =
      patch("/api/v1/namespaces/strict", "merge-patch",
            R"({"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}})");
  EXPECT_EQ(raised.code, 200);
  EXPECT_TRUE(raised.headers.has("warning"));
}

TEST_F(AdmissionTest, classes_are_chosen_and_storage_protected) {
  make(
      "/apis/storage.k8s.io/v1/storageclasses",
      R"({"metadata":{"name":"disk","annotations":{"storageclass.kubernetes.io/is-default-class":"true"}},
           "provisioner":"example.com/disk"})");
  const std::string claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  constexpr std::string_view spec =
      R"(,"spec":{{"accessModes":["ReadWriteOnce"],"resources":{{"requests":{{"storage":"1Gi"}}}}{}}})";
  const Answer claim = post(claims, named("a", std::format(spec, "")));
  ASSERT_EQ(claim.code, 201) << claim.text;
  EXPECT_EQ(json::get_string(claim.body, "spec", "storageClassName"), "disk");
  EXPECT_EQ(json::serialize(*json::find(claim.body, "metadata", "finalizers")),
            R"(["kubernetes.io/pvc-protection"])");
  const Answer attributes =
      post("/apis/storage.k8s.io/v1/volumeattributesclasses",
           R"({"metadata":{"name":"fast"},"driverName":"example.com","parameters":{"iops":"9"}})");
  EXPECT_TRUE(attributes.text.contains("kubernetes.io/vac-protection")) << attributes.text;
  const Answer none = post(claims, named("b", std::format(spec, R"(,"storageClassName":"")")));
  EXPECT_EQ(json::get_string(none.body, "spec", "storageClassName"), "");
  const auto bind = [&](const std::string& name) {
    return patch(claims + "/" + name + "/status", "merge-patch", R"({"status":{"phase":"Bound"}})");
  };
  constexpr const char* grow = R"({"spec":{"resources":{"requests":{"storage":"2Gi"}}}})";
  EXPECT_EQ(bind("a").code, 200);
  refused(
      patch(claims + "/a", "merge-patch", grow),
      "persistentvolumeclaims \"a\" is forbidden: only dynamically provisioned pvc can be resized "
      "and the storageclass that provisions the pvc must support resize");
  EXPECT_EQ(patch("/apis/storage.k8s.io/v1/storageclasses/disk", "merge-patch",
                  R"({"allowVolumeExpansion":true})")
                .code,
            200);
  settle();
  EXPECT_EQ(patch(claims + "/a", "merge-patch", grow).code, 200);

  make(
      "/apis/networking.k8s.io/v1/ingressclasses",
      R"({"metadata":{"name":"web","annotations":{"ingressclass.kubernetes.io/is-default-class":"true"}},
           "spec":{"controller":"example.com/web"}})");
  const Answer ingress = post(
      "/apis/networking.k8s.io/v1/namespaces/default/ingresses",
      named("i", R"(,"spec":{"defaultBackend":{"service":{"name":"s","port":{"number":80}}}})"));
  EXPECT_EQ(json::get_string(ingress.body, "spec", "ingressClassName"), "web") << ingress.text;
}

TEST_F(AdmissionTest, no_request_for_a_certificate_asks_for_all_rights) {
  // openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes
  //     -subj /O=system:masters/CN=x
  constexpr const char* masters =
      "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIaE1JR0hBZ0VBTUNVeEZ6QVZCZ05WQkFvTURu"
      "TjVjM1JsYlRwdFlYTjBaWEp6TVFvd0NBWURWUVFEREFGNApNRmt3RXdZSEtvWkl6ajBDQVFZSUtvWkl6ajBEQVFj"
      "RFFnQUVHQktmbnNCTVdXaHN5Q2lnWHFaTU9OV1RnVHdFCnlmTHpScUh6VkRmcmVndjFMV3IwcDdIZzFYUDNKQW5S"
      "RlZBdU0wZC95aXlXL3FQSzdjQmNqYnlMYWFBQU1Bb0cKQ0NxR1NNNDlCQU1DQTBrQU1FWUNJUUNWdXpmRW85YVZa"
      "eFBPTUxOc2NpTUNiS1drUmlTcmxqWGg3eVBxQlFoQwpkUUloQUwyNXVxaHN4eWx0R0FmeG9KWkpGLzMzSkY4SWVw"
      "cmhxYmx4VnR1L3g1eE8KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==";
  const auto ask = [&](std::string_view signer, std::string_view request) {
    return post(requests, named("a", std::format(R"(,"spec":{{"signerName":"{}",
                                     "usages":["client auth"],"request":"{}"}})",
                                                 signer, request)));
  };
  constexpr std::string_view for_clients = "kubernetes.io/kube-apiserver-client";
  refused(ask(for_clients, masters),
          "certificatesigningrequests.certificates.k8s.io \"a\" is forbidden: use of "
          "kubernetes.io/kube-apiserver-client signer with system:masters group is not allowed");
  EXPECT_EQ(ask("example.com/other", masters).code, 201);
}

constexpr const char* limit_ranges = "/api/v1/namespaces/default/limitranges";
constexpr const char* claims = "/api/v1/namespaces/default/persistentvolumeclaims";

/// A strategic merge patch that gives container "c" that much CPU.
std::string with_cpu(std::string_view amount) {
  return std::format(R"({{"spec":{{"containers":[{{"name":"c","resources":{{
      "requests":{{"cpu":"{0}"}},"limits":{{"cpu":"{0}"}}}}}}]}}}})",
                     amount);
}

/// The texts of item(0) to item(count - 1), with commas between them.
template <typename Item>
std::string repeated(int count, const Item& item) {
  std::string text;
  for (int i = 0; i < count; ++i) text += (i == 0 ? "" : ",") + item(i);
  return text;
}

TEST_F(AdmissionTest, admin_access_to_devices_needs_the_label) {
  const std::string path = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
  const std::string claim = named("a", R"(,"spec":{"devices":{"requests":[
      {"name":"r","exactly":{"deviceClassName":"gpu","adminAccess":true}}]}})");
  EXPECT_EQ(post(path, claim).code, 403);
  patch("/api/v1/namespaces/default", "merge-patch",
        R"({"metadata":{"labels":{"resource.kubernetes.io/admin-access":"true"}}})");
  settle();
  EXPECT_EQ(post(path, claim).code, 201);
}

TEST_F(AdmissionTest, a_token_is_for_the_account_of_that_uid) {
  const std::string accounts = "/api/v1/namespaces/default/serviceaccounts";
  const Answer account = post(accounts, named("robot"));
  const auto ask = [&](std::string_view uid) {
    return post(accounts + "/robot/token", std::format(R"({{"metadata":{{"uid":"{}"}}}})", uid))
        .code;
  };
  EXPECT_EQ(ask("earlier"), 409);
  EXPECT_EQ(ask(json::get_string(account.body, "metadata", "uid")), 201);
}

TEST_F(AdmissionTest, limit_ranges_bound_a_resize) {
  make(limit_ranges, named("l", R"(,"spec":{"limits":[{"type":"Container","max":{"cpu":"1"}}]})"));
  make(pods, pod("a"));
  const std::string resize = std::string(pods) + "/a/resize";
  refused(patch(resize, "strategic-merge-patch", with_cpu("2")),
          "pods \"a\" is forbidden: maximum cpu usage per Container is 1, but limit is 2");
  EXPECT_EQ(patch(resize, "strategic-merge-patch", with_cpu("500m")).code, 200);
}

TEST_F(AdmissionTest, a_limit_range_does_not_keep_an_older_claim_from_being_deleted) {
  make(claims, named("c", R"(,"spec":{"accessModes":["ReadWriteOnce"],
                             "resources":{"requests":{"storage":"2Gi"}}})"));
  make(limit_ranges,
       named("l",
             R"(,"spec":{"limits":[{"type":"PersistentVolumeClaim","max":{"storage":"1Gi"}}]})"));
  const std::string claim = std::string(claims) + "/c";
  ASSERT_EQ(remove(claim).code, 200);
  EXPECT_EQ(patch(claim, "merge-patch", R"({"metadata":{"finalizers":null}})").code, 200);
  EXPECT_EQ(get(claim).code, 404);
}

TEST_F(AdmissionTest, limit_ranges_cost_no_product_of_containers_and_resources) {
  const std::string amounts = repeated(
      100, [](int i) { return std::format(R"("{}.io/r{}":"1")", std::string(40, 'a'), i); });
  const std::string crowded =
      named("a", std::format(R"(,"spec":{{"containers":[{}]}})", repeated(100, [](int i) {
                               return std::format(R"({{"name":"c{}","image":"i"}})", i);
                             })));
  const auto range = [&](std::string_view type) {
    return named(
        "l", std::format(R"(,"spec":{{"limits":[{{"type":"{}","max":{{{}}}}}]}})", type, amounts));
  };
  make(limit_ranges, range("Container"));  // a maximum is also the default
  refused(post(pods, crowded),
          "pods \"a\" is forbidden: the LimitRanges of the namespace have too many defaults for "
          "its containers");
  ASSERT_EQ(put(std::string(limit_ranges) + "/l", range("Pod")).code, 200);
  settle();
  const Answer unlimited = post(pods, crowded);
  EXPECT_EQ(unlimited.code, 403);
  EXPECT_EQ(std::ranges::count(unlimited.message(), ','), 63);
}

TEST_F(AdmissionTest, an_account_limits_the_secrets_of_all_containers) {
  make(
      "/api/v1/namespaces/default/serviceaccounts",
      R"({"metadata":{"name":"robot","annotations":{"kubernetes.io/enforce-mountable-secrets":"True"}},
           "secrets":[{"name":"listed"}]})");
  constexpr std::string_view robot = R"(,"serviceAccountName":"robot")";
  refused(
      post(pods, pod("a", robot, R"(,"envFrom":[{"secretRef":{"name":"other"}}])")),
      "pods \"a\" is forbidden: container c with envFrom referencing secret.secretName=\"other\" "
      "is not allowed because service account robot does not reference that secret");
  make(pods, pod("a", robot, R"(,"envFrom":[{"secretRef":{"name":"listed"}}])"));
  const auto debug = [&](std::string_view secret) {
    return patch(std::string(pods) + "/a/ephemeralcontainers", "merge-patch",
                 std::format(R"({{"spec":{{"ephemeralContainers":[{{"name":"d","image":"i",
                                 "envFrom":[{{"secretRef":{{"name":"{}"}}}}]}}]}}}})",
                             secret));
  };
  EXPECT_EQ(debug("other").code, 403);
  EXPECT_EQ(debug("listed").code, 200);
}

TEST_F(AdmissionTest, nobody_makes_a_mirror_pod_with_secrets) {
  refused(post(pods, R"({"metadata":{"name":"a","annotations":{"kubernetes.io/config.mirror":""}},
      "spec":{"nodeName":"n","imagePullSecrets":[{"name":"s"}],
              "containers":[{"name":"c","image":"i"}]}})"),
          "pods \"a\" is forbidden: a mirror pod may not reference secrets");
}

TEST_F(AdmissionTest, a_runtime_class_drops_the_tolerations_that_others_cover) {
  make("/apis/node.k8s.io/v1/runtimeclasses", named("vm", R"(,"handler":"kata","scheduling":{
      "tolerations":[{"key":"a","operator":"Exists"},{"operator":"Exists","effect":"NoExecute",
                      "tolerationSeconds":400}]})"));
  const Answer made = post(pods, pod("a", R"(,"runtimeClassName":"vm","tolerations":[
      {"key":"a","operator":"Equal","value":"1","effect":"NoSchedule"},
      {"key":"b","operator":"Exists","effect":"NoExecute","tolerationSeconds":500},
      {"key":"b","operator":"Exists","effect":"NoExecute","tolerationSeconds":600},
      {"key":"c","operator":"Equal","value":"1"},{"key":"c","operator":"Equal","value":"1"},
      {"key":"c","operator":"Equal","value":"1","effect":"NoSchedule"},
      {"key":"c","operator":"Equal","value":"2"}])"));
  ASSERT_EQ(made.code, 201) << made.text;
  std::string left;
  for (const json::Value& each : *json::get_array(made.body, "spec", "tolerations")) {
    left += std::format("{}{}:{} ", json::get_string(each, "key"), json::get_string(each, "value"),
                        json::get_int(each, "tolerationSeconds").value_or(0));
  }
  EXPECT_EQ(left, "b:600 c1:0 c2:0 a:0 :400 ");
}

class AlwaysPullTest : public AdmissionTest {
 protected:
  static apiserver::Options pulling() {
    apiserver::Options options = default_options();
    options.admission.enable_admission_plugins = {"AlwaysPullImages"};
    return options;
  }
  AlwaysPullTest() : AdmissionTest(pulling()) {}
};

TEST_F(AlwaysPullTest, sets_the_policy_of_image_volumes_and_ephemeral_containers) {
  make(pods, pod("a", R"(,"volumes":[{"name":"v","image":{"reference":"i:1"}}])"));
  const Answer changed = patch(std::string(pods) + "/a/ephemeralcontainers", "merge-patch",
                               R"({"spec":{"ephemeralContainers":[{"name":"d","image":"i:1"}]}})");
  ASSERT_EQ(changed.code, 200) << changed.text;
  for (const char* policy :
       {"/spec/volumes/0/image/pullPolicy", "/spec/ephemeralContainers/0/imagePullPolicy"})
    EXPECT_EQ(json::as_string(*json::find_pointer(changed.body, policy)), "Always") << policy;
}

TEST_F(AlwaysPullTest, lets_a_pod_from_before_the_plugin_be_updated) {
  json::Value older = post(std::string(pods) + "?dryRun=All", pod("a")).body;
  json::set(json::ensure_array(older, {"spec", "containers"})[0], {"imagePullPolicy"}, "Never");
  const auto store = [](MemoryEtcd* etcd, std::string text) -> Task<void> {
    etcd::PutRequest request;
    request.key = "/registry/pods/default/a";
    request.value = std::move(text);
    EXPECT_TRUE(co_await etcd->put(std::move(request)));
  };
  run(store(&etcd_, json::serialize(older)));
  settle();
  const Answer labelled =
      patch(std::string(pods) + "/a", "merge-patch", R"({"metadata":{"labels":{"a":"b"}}})");
  EXPECT_EQ(labelled.code, 200) << labelled.text;
}

/// With what an AdmissionConfiguration may say.
class ConfiguredTest : public AdmissionTest {
 protected:
  static apiserver::Options configured() {
    apiserver::Options options = default_options();
    options.admission = {
        .enable_admission_plugins = {"EventRateLimit"},
        .disable_admission_plugins = {},
        .pod_security_exemptions = {.namespaces = {"free"},
                                    .usernames = {},
                                    .runtime_classes = {},
                                    .defaults = json::Object{{"enforce", "baseline"}}},
        .event_limits = {{.type = "SourceAndObject", .qps = 1, .burst = 2}}};
    return options;
  }
  ConfiguredTest() : AdmissionTest(configured()) {}
};

TEST_F(ConfiguredTest, pod_security_has_defaults_and_exemptions) {
  constexpr std::string_view host = R"(,"hostNetwork":true)";
  refused(post(pods, pod("a", host)),
          "pods \"a\" is forbidden: violates PodSecurity \"baseline:latest\": host namespaces "
          "(hostNetwork=true)");
  make("/api/v1/namespaces", named("free"));
  EXPECT_EQ(post("/api/v1/namespaces/free/pods", pod("a", host)).code, 201);
  make(
      "/api/v1/namespaces",
      R"({"metadata":{"name":"own","labels":{"pod-security.kubernetes.io/enforce":"privileged"}}})");
  EXPECT_EQ(post("/api/v1/namespaces/own/pods", pod("a", host)).code, 201);
}

TEST_F(ConfiguredTest, events_of_one_source_and_object_are_limited) {
  const auto tell = [&](std::string_view name, std::string_view about, std::string_view query) {
    return post(std::format("/api/v1/namespaces/default/events{}", query),
                named(name, std::format(R"(,"involvedObject":{{"kind":"Pod","namespace":"default",
                                            "name":"{}"}},"source":{{"component":"me"}})",
                                        about)));
  };
  EXPECT_EQ(tell("a", "x", "").code, 201);
  EXPECT_EQ(tell("b", "x", "").code, 201);
  const Answer many = tell("c", "x", "");
  EXPECT_EQ(many.code, 429);
  EXPECT_EQ(many.message(),
            "Too many requests: limit reached on type SourceAndObject for key mePoddefaultx");
  EXPECT_EQ(tell("c", "x", "?dryRun=All").code, 201);
  EXPECT_EQ(tell("d", "y", "").code, 201);
  loop_.run_for(std::chrono::seconds(1));
  EXPECT_EQ(tell("c", "x", "").code, 201);
}

TEST(EventLimits, survive_a_clock_that_is_set_back) {
  const json::Value event = json::Object{{"metadata", json::Object{{"namespace", "a"}}}};
  const std::vector<apiserver::admission::EventLimit> one{
      {.type = "Namespace", .qps = 1, .burst = 1}};
  apiserver::admission::EventLimits limits(one);
  const WallTime now(std::chrono::hours(10));
  EXPECT_EQ(limits.count(event, "eve", now), "");
  EXPECT_EQ(limits.count(event, "eve", now), "limit reached on type Namespace for key a");
  EXPECT_EQ(limits.count(event, "eve", now - std::chrono::hours(1)), "");
}

TEST(AdmissionConfiguration, is_read_as_upstream_writes_it) {
  constexpr const char* whole = R"(
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration:
    apiVersion: pod-security.admission.config.k8s.io/v1
    kind: PodSecurityConfiguration
    defaults: {enforce: LEVEL, enforce-version: v1.30}
    exemptions: {usernames: [ann], runtimeClasses: [], namespaces: [kube-system]}
- name: EventRateLimit
  path: events.yaml
)";
  constexpr const char* events = R"(
apiVersion: eventratelimit.admission.k8s.io/v1alpha1
kind: Configuration
limits:
- {type: Namespace, qps: 50, burst: 100, cacheSize: 2000}
- {type: User, qps: 10, burst: 50}
)";
  const auto read = [&](std::string_view level, apiserver::admission::Options& options) {
    std::string text = whole;
    text.replace(text.find("LEVEL"), 5, level);
    MemoryStorage storage;
    storage.files["/etc/admission.yaml"] = std::make_shared<Bytes>(text);
    storage.files["/etc/events.yaml"] = std::make_shared<Bytes>(events);
    return read_configuration(storage, "/etc/admission.yaml", options);
  };
  apiserver::admission::Options options;
  ASSERT_TRUE(read("baseline", options));
  EXPECT_EQ(json::get_string(options.pod_security_exemptions.defaults, "enforce-version"), "v1.30");
  EXPECT_EQ(options.pod_security_exemptions.usernames, std::vector<std::string>{"ann"});
  EXPECT_EQ(options.pod_security_exemptions.namespaces, std::vector<std::string>{"kube-system"});
  ASSERT_EQ(options.event_limits.size(), 2U);
  EXPECT_EQ(options.event_limits[0].cache_size, 2000U);
  EXPECT_EQ(options.event_limits[1].cache_size, 4096U);
  const auto wrong = read("high", options);
  ASSERT_FALSE(wrong);
  EXPECT_TRUE(wrong.error().message.contains("must be one of privileged, baseline, restricted"))
      << wrong.error().message;
}

class QuotaTest : public AdmissionTest {
 protected:
  static constexpr const char* quotas = "/api/v1/namespaces/default/resourcequotas";

  void limit(std::string_view hard, std::string_view used) {
    make(quotas, named("q", std::format(R"(,"spec":{{"hard":{}}})", hard)));
    const Answer counted =
        patch(std::string(quotas) + "/q/status", "merge-patch",
              std::format(R"({{"status":{{"hard":{},"used":{}}}}})", hard, used));
    ASSERT_EQ(counted.code, 200) << counted.text;
    settle();
  }
  std::string used() {
    return json::serialize(*json::find(get(std::string(quotas) + "/q").body, "status", "used"));
  }
};

TEST_F(QuotaTest, charges_in_the_transaction_of_the_object) {
  limit(R"({"pods":"2","requests.cpu":"1","count/configmaps":"1"})",
        R"({"pods":"0","requests.cpu":"0","count/configmaps":"0"})");
  refused(post(pods, pod("a")),
          "pods \"a\" is forbidden: failed quota: q: must specify requests.cpu for: c");
  constexpr std::string_view half = R"(,"resources":{"requests":{"cpu":"600m"}})";
  EXPECT_EQ(post(pods, pod("a", {}, half)).code, 201);
  EXPECT_EQ(used(), R"({"count/configmaps":"0","pods":"1","requests.cpu":"600m"})");
  refused(post(pods, pod("b", {}, half)),
          "pods \"b\" is forbidden: exceeded quota: q, requested: requests.cpu=600m, used: "
          "requests.cpu=600m, limited: requests.cpu=1");
  const std::string maps = "/api/v1/namespaces/default/configmaps";
  EXPECT_EQ(post(maps + "?dryRun=All", named("m")).code, 201);
  EXPECT_EQ(post(maps, named("m")).code, 201);
  EXPECT_EQ(post(maps, named("m2")).code, 403);
}

TEST_F(QuotaTest, is_exact_when_the_cache_lags_behind) {
  limit(R"({"count/configmaps":"3"})", R"({"count/configmaps":"0"})");
  etcd_.hold_watches(true);  // this server hears nothing of its own writes
  const std::string maps = "/api/v1/namespaces/default/configmaps";
  int made = 0;
  for (int i = 0; i < 5; ++i) made += post(maps, named(std::format("m{}", i))).code == 201 ? 1 : 0;
  EXPECT_EQ(made, 3);
  // The controller gave one back, which only etcd knows.
  EXPECT_EQ(patch(std::string(quotas) + "/q/status", "merge-patch",
                  R"({"status":{"used":{"count/configmaps":"2"}}})")
                .code,
            200);
  EXPECT_EQ(post(maps, named("again")).code, 201);
  etcd_.hold_watches(false);
  EXPECT_EQ(used(), R"({"count/configmaps":"3"})");
}

TEST_F(QuotaTest, counts_what_its_scopes_select) {
  make(quotas, named("q", R"(,"spec":{"hard":{"pods":"0"},"scopes":["BestEffort"]})"));
  patch(std::string(quotas) + "/q/status", "merge-patch",
        R"({"status":{"hard":{"pods":"0"},"used":{"pods":"0"}}})");
  settle();
  EXPECT_EQ(post(pods, pod("a")).code, 403);
  EXPECT_EQ(post(pods, pod("b", {}, R"(,"resources":{"requests":{"cpu":"1"}})")).code, 201);
}

TEST_F(QuotaTest, charges_a_pod_that_an_update_moves_into_its_scope) {
  make(pods, pod("a"));
  make(pods, pod("b"));
  make(quotas, named("q", R"(,"spec":{"hard":{"pods":"1"},"scopes":["Terminating"]})"));
  patch(std::string(quotas) + "/q/status", "merge-patch",
        R"({"status":{"hard":{"pods":"1"},"used":{"pods":"0"}}})");
  settle();
  const auto deadline = [&](std::string_view name, int seconds) {
    return patch(std::format("{}/{}", pods, name), "merge-patch",
                 std::format(R"({{"spec":{{"activeDeadlineSeconds":{}}}}})", seconds));
  };
  EXPECT_EQ(deadline("a", 100).code, 200);
  EXPECT_EQ(deadline("a", 50).code, 200);
  EXPECT_EQ(used(), R"({"pods":"1"})");
  refused(deadline("b", 100),
          "pods \"b\" is forbidden: exceeded quota: q, requested: pods=1, used: pods=1, limited: "
          "pods=1");
}

TEST_F(QuotaTest, a_resized_pod_must_specify_what_the_quota_limits) {
  make(pods, pod("a", {}, R"(,"resources":{"requests":{"cpu":"1"}})"));
  limit(R"({"requests.memory":"1Gi"})", R"({"requests.memory":"0"})");
  EXPECT_EQ(
      patch(std::string(pods) + "/a", "merge-patch", R"({"metadata":{"labels":{"a":"b"}}})").code,
      200);
  refused(patch(std::string(pods) + "/a/resize", "strategic-merge-patch", with_cpu("2")),
          "pods \"a\" is forbidden: failed quota: q: must specify requests.memory for: c");
}

TEST(AdmissionPlugins, are_chosen_by_name) {
  using apiserver::admission::Plugins;
  const auto chosen = Plugins::choose({.enable_admission_plugins = {"AlwaysPullImages"},
                                       .disable_admission_plugins = {"NamespaceLifecycle"}});
  ASSERT_TRUE(chosen);
  EXPECT_FALSE(chosen->has(0));
  EXPECT_TRUE(chosen->has(5));
  EXPECT_FALSE(Plugins::choose({})->has(5));
  const auto unknown =
      Plugins::choose({.enable_admission_plugins = {"Typo"}, .disable_admission_plugins = {}});
  ASSERT_FALSE(unknown);
  EXPECT_TRUE(unknown.error().message.starts_with(
      "enable-admission-plugins: there is no admission plugin Typo: expected NamespaceLifecycle, "))
      << unknown.error().message;
  EXPECT_FALSE(Plugins::choose(
      {.enable_admission_plugins = {}, .disable_admission_plugins = {"PodCertificateSigning"}}));
}

}  // namespace
}  // namespace tripod::test
