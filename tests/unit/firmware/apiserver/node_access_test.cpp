// What a kubelet may see and write.

#include <gtest/gtest.h>

#include "firmware/apiserver/auth/node_authorizer.h"
#include "platform/base/encoding/base64.h"
#include "platform/pki/authority.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

using apiserver::NodeGraph;

constexpr std::string_view references = R"({
  "imagePullSecrets": [{"name": "pull"}],
  "serviceAccountName": "robot",
  "initContainers": [{"envFrom": [{"secretRef": {"name": "all"}}, {"configMapRef": {"name": "settings"}}]}],
  "containers": [{"env": [
    {"name": "A", "valueFrom": {"secretKeyRef": {"name": "one", "key": "a"}}},
    {"name": "B", "valueFrom": {"configMapKeyRef": {"name": "setting", "key": "b"}}},
    {"name": "C", "value": "plain"}]}],
  "volumes": [
    {"name": "a", "secret": {"secretName": "mounted"}},
    {"name": "b", "configMap": {"name": "files"}},
    {"name": "c", "projected": {"sources": [{"secret": {"name": "part"}}, {"configMap": {"name": "root-ca"}}]}},
    {"name": "d", "persistentVolumeClaim": {"claimName": "disk"}},
    {"name": "e", "ephemeral": {"volumeClaimTemplate": {}}},
    {"name": "f", "csi": {"driver": "x", "nodePublishSecretRef": {"name": "driver"}}}]
})";

json::Value pod(std::string_view name, std::string_view node, std::string_view spec = references) {
  json::Value object = json::Object();
  json::set(object, {"metadata"}, json::Object{{"name", name}, {"namespace", "default"}});
  json::set(object, {"spec"}, *json::parse(spec));
  json::set(object, {"spec", "nodeName"}, json::Value(json::String(node)));
  return object;
}

TEST(NodeGraph, relates_a_node_to_all_that_its_pods_name_and_to_nothing_else) {
  NodeGraph graph;
  graph.put(pod("web", "n1"));
  for (std::string_view name : {"pull", "all", "one", "mounted", "part", "driver"}) {
    EXPECT_TRUE(graph.relates("n1", "secrets", "default", name)) << name;
    EXPECT_FALSE(graph.relates("n2", "secrets", "default", name)) << name;
    EXPECT_FALSE(graph.relates("n1", "secrets", "kube-system", name)) << name;
    EXPECT_FALSE(graph.relates("n1", "configmaps", "default", name)) << name;
  }
  for (std::string_view name : {"settings", "setting", "files", "root-ca"}) {
    EXPECT_TRUE(graph.relates("n1", "configmaps", "default", name)) << name;
  }
  EXPECT_TRUE(graph.relates("n1", "persistentvolumeclaims", "default", "disk"));
  EXPECT_TRUE(graph.relates("n1", "persistentvolumeclaims", "default", "web-e"));
  EXPECT_TRUE(graph.relates("n1", "serviceaccounts", "default", "robot"));
  EXPECT_TRUE(graph.relates("n1", "pods", "default", "web"));
  EXPECT_FALSE(graph.relates("n2", "pods", "default", "web"));
  EXPECT_FALSE(graph.relates("n1", "secrets", "default", "other"));
}

TEST(NodeGraph, forgets_with_the_last_pod) {
  NodeGraph graph;
  graph.put(pod("a", "n1"));
  graph.put(pod("b", "n1"));
  graph.put(pod("c", "n2"));
  graph.remove("default", "a");
  EXPECT_TRUE(graph.relates("n1", "secrets", "default", "one"));
  graph.put(pod("b", "n2"));  // another pod of that name
  EXPECT_FALSE(graph.relates("n1", "secrets", "default", "one"));
  EXPECT_TRUE(graph.relates("n2", "secrets", "default", "one"));
  graph.remove("default", "b");
  graph.remove("default", "c");
  graph.remove("default", "never");
  EXPECT_EQ(graph.pods(), 0U);
  EXPECT_EQ(graph.objects(), 0U);
}

TEST(NodeGraph, gives_nothing_to_mirror_pods_and_pods_without_a_node) {
  NodeGraph graph;
  json::Value mirror = pod("mirror", "n1");
  json::set(mirror, {"metadata", "annotations", "kubernetes.io/config.mirror"}, "x");
  graph.put(mirror);
  graph.put(pod("waiting", ""));
  EXPECT_EQ(graph.objects(), 0U);
  EXPECT_TRUE(graph.relates("n1", "pods", "default", "mirror"));
  EXPECT_EQ(graph.pods(), 1U);
}

bool may(const NodeGraph& graph, std::string_view method, std::string_view path,
         std::string_view query = {}) {
  const auto info = apiserver::parse_request(method, path, query);
  return info && apiserver::may_node("n1", *info, graph);
}

TEST(NodeAuthorizer, gives_what_the_pods_of_the_node_use_by_name_alone) {
  NodeGraph graph;
  graph.put(pod("web", "n1"));
  json::Value system =
      pod("dns", "n1", R"({"volumes":[{"secret":{"secretName":"bootstrap-token-abcdef"}}]})");
  json::set(system, {"metadata", "namespace"}, "kube-system");
  graph.put(system);
  const std::string secrets = "/api/v1/namespaces/default/secrets";
  EXPECT_TRUE(may(graph, "GET", secrets + "/one"));
  EXPECT_TRUE(may(graph, "GET", secrets, "fieldSelector=metadata.name%3Done"));
  EXPECT_TRUE(may(graph, "GET", secrets, "watch=true&fieldSelector=metadata.name%3Done"));
  EXPECT_FALSE(may(graph, "GET", secrets + "/other"));
  EXPECT_FALSE(may(graph, "GET", secrets));
  EXPECT_FALSE(may(graph, "GET", secrets, "fieldSelector=metadata.name%21%3Dx"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/secrets", "fieldSelector=metadata.name%3Done"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/secrets",
                   "fieldSelector=metadata.name%3Done,metadata.namespace%3Ddefault"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/namespaces/kube-system/secrets/bootstrap-token-abcdef"));
  EXPECT_FALSE(may(graph, "PUT", secrets + "/one"));
  EXPECT_TRUE(may(graph, "POST", "/api/v1/namespaces/default/serviceaccounts/robot/token"));
  EXPECT_FALSE(may(graph, "POST", "/api/v1/namespaces/default/serviceaccounts/admin/token"));
}

TEST(NodeAuthorizer, says_why_not) {
  const NodeGraph graph;
  const auto why = [&](std::string_view path) {
    std::string reason;
    EXPECT_FALSE(
        apiserver::may_node("n1", *apiserver::parse_request("GET", path, ""), graph, &reason));
    return reason;
  };
  EXPECT_EQ(why("/api/v1/namespaces/default/secrets/s"),
            "no relationship found between node 'n1' and this object");
  EXPECT_EQ(why("/api/v1/nodes/n2"), "node 'n1' cannot read 'n2', only its own Node object");
  EXPECT_EQ(why("/api/v1/pods"), "can only list/watch pods with spec.nodeName field selector");
  EXPECT_EQ(why("/apis/apps/v1/deployments"), "");
}

TEST(NodeAuthorizer, keeps_a_kubelet_to_its_own_node_lease_and_pods) {
  NodeGraph graph;
  graph.put(pod("web", "n1"));
  graph.put(pod("far", "n2"));
  EXPECT_TRUE(may(graph, "PATCH", "/api/v1/nodes/n1/status"));
  EXPECT_FALSE(may(graph, "PATCH", "/api/v1/nodes/n2/status"));
  EXPECT_TRUE(may(graph, "GET", "/api/v1/nodes", "fieldSelector=metadata.name%3Dn1"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/nodes"));
  EXPECT_FALSE(may(graph, "DELETE", "/api/v1/nodes/n1"));
  const std::string leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
  EXPECT_TRUE(may(graph, "POST", leases));
  EXPECT_TRUE(may(graph, "PUT", leases + "/n1"));
  EXPECT_FALSE(may(graph, "PUT", leases + "/n2"));
  EXPECT_FALSE(may(graph, "GET", leases));
  for (const char* method : {"GET", "PUT", "PATCH", "DELETE"}) {
    EXPECT_FALSE(may(graph, method,
                     "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler"));
    EXPECT_FALSE(
        may(graph, method, "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/n1"));
  }
  const std::string csi_nodes = "/apis/storage.k8s.io/v1/csinodes";
  EXPECT_TRUE(may(graph, "POST", csi_nodes));
  EXPECT_TRUE(may(graph, "GET", csi_nodes + "/n1"));
  EXPECT_FALSE(may(graph, "GET", csi_nodes + "/n2"));
  EXPECT_TRUE(may(graph, "GET", "/api/v1/pods", "watch=1&fieldSelector=spec.nodeName%3Dn1"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/pods", "fieldSelector=spec.nodeName%3Dn2"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/pods"));
  EXPECT_TRUE(may(graph, "GET", "/api/v1/namespaces/default/pods/web"));
  EXPECT_FALSE(may(graph, "GET", "/api/v1/namespaces/default/pods/far"));
}

class KubeletTest : public ApiServerTest {
 protected:
  KubeletTest() : kubelet_(loop_, server_, "system:node:n1", {"system:nodes"}) {}
  void TearDown() override {
    run(kubelet_.drain());
    ApiServerTest::TearDown();
  }
  Answer ask(std::string method, std::string path, std::string body = {},
             std::string type = "json") {
    return send_as(kubelet_, {.method = std::move(method),
                              .path = std::move(path),
                              .body = std::move(body),
                              .content_type = "application/" + type});
  }
  Answer merge(std::string path, std::string body) {
    return ask("PATCH", std::move(path), std::move(body), "merge-patch+json");
  }
  /// Creates an object as an administrator, and returns its uid.
  std::string make(std::string path, std::string body) {
    const Answer made = post(std::move(path), std::move(body));
    EXPECT_EQ(made.code, 201) << made.text;
    return std::string(json::get_string(made.body, "metadata", "uid"));
  }
  /// `spec` continues the pod's spec: R"(,"key":value)".
  std::string make_pod(std::string_view name, std::string_view node, std::string_view spec = {}) {
    return make("/api/v1/namespaces/default/pods",
                std::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"nodeName":"{}",
                                "containers":[{{"name":"c","image":"i"}}]{}}}}})",
                            name, node, spec));
  }
  /// Lets the kubelet past the authorizer, so that only admission refuses.
  void grant_everything() {
    make("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
         R"({"metadata":{"name":"n1"},"subjects":[{"kind":"User","name":"system:node:n1"}],
             "roleRef":{"kind":"ClusterRole","name":"cluster-admin"}})");
    settle();
  }

  http::InProcessTransport kubelet_;
};

constexpr const char* secrets = "/api/v1/namespaces/default/secrets";
constexpr const char* pods = "/api/v1/namespaces/default/pods";
constexpr std::string_view pod_with_secret =
    R"({"metadata":{"name":"web"},"spec":{"nodeName":"n1","containers":[{"name":"c","image":"i"}],
        "volumes":[{"name":"v","secret":{"secretName":"used"}}]}})";

TEST_F(KubeletTest, sees_a_secret_as_soon_as_a_pod_needs_it) {
  for (std::string_view name : {"used", "other"}) {
    ASSERT_EQ(post(secrets, std::format(R"({{"metadata":{{"name":"{}"}}}})", name)).code, 201);
  }
  const std::string used = std::string(secrets) + "/used";
  EXPECT_EQ(ask("GET", used).code, 403);
  etcd_.hold_watches(true);  // the pod is there, and this server has not heard of it
  ASSERT_EQ(post(pods, std::string(pod_with_secret)).code, 201);
  const auto release = loop_.call_at(loop_.now() + std::chrono::milliseconds(300),
                                     [&] { etcd_.hold_watches(false); });
  EXPECT_EQ(ask("GET", used).code, 200);
  EXPECT_EQ(ask("GET", std::string(secrets) + "?fieldSelector=metadata.name%3Dused").code, 200);
  EXPECT_EQ(ask("GET", std::string(secrets) + "/other").code, 403);
  EXPECT_EQ(remove(std::string(pods) + "/web", R"({"gracePeriodSeconds":0})").code, 200);
  settle();
  EXPECT_EQ(ask("GET", used).code, 403);
}

TEST_F(KubeletTest, sees_the_volumes_of_its_pods_and_the_secrets_that_open_them) {
  const std::string volumes = "/api/v1/persistentvolumes";
  const std::string system_secrets = "/api/v1/namespaces/kube-system/secrets";
  for (std::string_view name : {"disk", "other"}) {
    ASSERT_EQ(post(system_secrets, std::format(R"({{"metadata":{{"name":"{}"}}}})", name)).code,
              201);
    const Answer made = post(volumes, std::format(R"({{"metadata":{{"name":"{}"}},"spec":{{
            "capacity":{{"storage":"1Gi"}},"accessModes":["ReadWriteOnce"],
            "claimRef":{{"namespace":"default","name":"{}"}},
            "csi":{{"driver":"example.com","volumeHandle":"h",
                    "nodeStageSecretRef":{{"namespace":"kube-system","name":"{}"}}}}}}}})",
                                                  name, name, name));
    ASSERT_EQ(made.code, 201) << made.text;
  }
  EXPECT_EQ(ask("GET", volumes + "/disk").code, 403);
  EXPECT_EQ(ask("GET", system_secrets + "/disk").code, 403);
  ASSERT_EQ(post(pods, R"({"metadata":{"name":"web"},"spec":{"nodeName":"n1",
      "containers":[{"name":"c","image":"i"}],
      "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"disk"}}]}})")
                .code,
            201);
  EXPECT_EQ(ask("GET", volumes + "/disk").code, 200);
  EXPECT_EQ(ask("GET", system_secrets + "/disk").code, 200);
  EXPECT_EQ(ask("GET", volumes + "/other").code, 403);
  EXPECT_EQ(ask("GET", system_secrets + "/other").code, 403);
  ASSERT_EQ(remove(std::string(pods) + "/web", R"({"gracePeriodSeconds":0})").code, 200);
  settle();
  EXPECT_EQ(ask("GET", system_secrets + "/disk").code, 403);
}

TEST_F(KubeletTest, writes_its_own_lease_alone) {
  const std::string leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
  EXPECT_EQ(ask("POST", leases, R"({"metadata":{"name":"n1"}})").code, 201);
  EXPECT_EQ(ask("POST", leases, R"({"metadata":{"name":"n2"}})").code, 403);
  EXPECT_EQ(ask("POST", leases, R"({"metadata":{"generateName":"n"}})").code, 403);
  EXPECT_EQ(
      ask("PATCH", leases + "/n1", R"({"spec":{"holderIdentity":"n1"}})", "merge-patch+json").code,
      200);
  const std::string system = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
  EXPECT_EQ(ask("POST", system, R"({"metadata":{"name":"n1"}})").code, 403);
}

TEST_F(KubeletTest, moves_addresses_of_load_balancers_but_makes_none) {
  const std::string system = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
  const auto take = [&](const std::string& name) {
    json::Value lease = json::Object{{"metadata", json::Object{{"name", name}}}};
    EXPECT_EQ(ask("POST", system, json::serialize(lease)).code, 403);
    lease = post(system, json::serialize(lease)).body;
    json::set(lease, {"spec", "holderIdentity"}, json::Value("n1"));
    EXPECT_EQ(ask("DELETE", system + "/" + name).code, 403);
    return ask("PUT", system + "/" + name, json::serialize(lease)).code;
  };
  EXPECT_EQ(take("load-balancer-192.168.1.200"), 200);
  EXPECT_EQ(take("kube-scheduler"), 403);
  EXPECT_EQ(ask("GET", system + "?labelSelector=tripod.dev%2Fload-balancer").code, 200);
  EXPECT_EQ(ask("GET", system).code, 403);
}

TEST_F(KubeletTest, registers_its_own_csi_node_alone) {
  const std::string nodes = "/apis/storage.k8s.io/v1/csinodes";
  EXPECT_EQ(ask("GET", nodes + "/n1").code, 404);
  EXPECT_EQ(ask("POST", nodes, R"({"metadata":{"name":"n1"},"spec":{"drivers":[]}})").code, 201);
  EXPECT_EQ(ask("POST", nodes, R"({"metadata":{"name":"n2"},"spec":{"drivers":[]}})").code, 403);
  EXPECT_EQ(ask("GET", nodes + "/n1").code, 200);
  EXPECT_EQ(ask("GET", nodes + "/n2").code, 403);
  EXPECT_EQ(ask("GET", nodes).code, 403);
}

TEST_F(KubeletTest, makes_mirror_pods_on_itself_that_use_nothing) {
  const auto owned = [](std::string_view uid, std::string_view more = R"(,"controller":true)") {
    return std::format(R"({{"apiVersion":"v1","kind":"Node","name":"n1","uid":"{}"{}}})", uid,
                       more);
  };
  std::string owner = owned("u");
  const auto create = [&](std::string_view annotations, std::string_view node,
                          std::string_view extra = {}) {
    return ask("POST", std::string(pods) + "?dryRun=All",
               std::format(
                   R"({{"metadata":{{"name":"m","annotations":{{{}}},"ownerReferences":[{}]}},
                        "spec":{{"nodeName":"{}","containers":[{{"name":"c","image":"i"}}]{}}}}})",
                   annotations, owner, node, extra))
        .code;
  };
  constexpr std::string_view mirror = R"("kubernetes.io/config.mirror":"x")";
  EXPECT_EQ(create(mirror, "n1"), 404);
  const std::string uid = make("/api/v1/nodes", R"({"metadata":{"name":"n1"}})");
  // Without an owner a ReplicaSet might adopt it.
  for (const std::string& wrong : {std::string(), owned("u"), owned(uid, ""),
                                   owned(uid, R"(,"controller":true,"blockOwnerDeletion":true)")}) {
    owner = wrong;
    EXPECT_EQ(create(mirror, "n1"), 403) << wrong;
  }
  owner = owned(uid);
  EXPECT_EQ(create("", "n1"), 403);
  EXPECT_EQ(create(mirror, "n2"), 403);
  for (
      const std::string_view reference :
      {R"(,"serviceAccountName":"admin")",
       R"(,"resourceClaims":[{"name":"a","resourceClaimTemplateName":"r"}])",
       R"(,"volumes":[{"name":"v","secret":{"secretName":"s"}}])",
       R"(,"volumes":[{"name":"v","csi":{"driver":"d"}}])",
       R"(,"volumes":[{"name":"v","glusterfs":{"endpoints":"e","path":"p"}}])",
       R"(,"volumes":[{"name":"v","projected":{"sources":[{"serviceAccountToken":{"path":"t"}}]}}])"})
    EXPECT_EQ(create(mirror, "n1", reference), 403) << reference;
  EXPECT_EQ(create(mirror, "n1", R"(,"volumes":[{"name":"v","hostPath":{"path":"/a"}}])"), 201);
}

TEST_F(KubeletTest, gets_tokens_only_for_audiences_that_its_pod_uses) {
  make("/apis/storage.k8s.io/v1/csidrivers",
       R"({"metadata":{"name":"d"},"spec":{"tokenRequests":[{"audience":"driver"}]}})");
  make("/api/v1/persistentvolumes", R"({"metadata":{"name":"disk"},"spec":{
      "capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],
      "csi":{"driver":"d","volumeHandle":"h"}}})");
  for (const std::string_view volume : {"disk", ""}) {
    make("/api/v1/namespaces/default/persistentvolumeclaims",
         std::format(R"({{"metadata":{{"name":"c{0}"}},"spec":{{"volumeName":"{0}",
             "accessModes":["ReadWriteOnce"],"resources":{{"requests":{{"storage":"1"}}}}}}}})",
                     volume));
  }
  const std::string uid = make_pod("web", "n1", R"(,"volumes":[
      {"name":"a","projected":{"sources":[{"serviceAccountToken":{"path":"t","audience":"own"}}]}},
      {"name":"b","persistentVolumeClaim":{"claimName":"c"}},
      {"name":"c","persistentVolumeClaim":{"claimName":"cdisk"}}])");
  const auto token = [&](std::string_view name, std::string_view id, std::string_view audiences) {
    return ask("POST", "/api/v1/namespaces/default/serviceaccounts/default/token",
               std::format(R"({{"spec":{{"audiences":[{}],"boundObjectRef":{{"apiVersion":"v1",
                               "kind":"Pod","name":"{}","uid":"{}"}}}}}})",
                           audiences, name, id))
        .code;
  };
  for (const std::string_view used : {"", R"("own")", R"("driver")"})
    EXPECT_EQ(token("web", uid, used), 201) << used;
  EXPECT_EQ(token("web", uid, R"("vault")"), 403);
  EXPECT_EQ(token("web", uid, R"("own","driver")"), 403);
  EXPECT_EQ(token("web", "other", ""), 403);
  EXPECT_EQ(token("far", make_pod("far", "n2"), ""), 403);
  EXPECT_EQ(token("bare", make_pod("bare", "n1", R"(,"automountServiceAccountToken":false)"), ""),
            403);

  const std::string rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
  make(rbac + "/roles", R"({"metadata":{"name":"r"},"rules":[{"apiGroups":[""],
      "verbs":["request-serviceaccounts-token-audience"],"resources":["vault"],
      "resourceNames":["default"]}]})");
  make(rbac + "/rolebindings", R"({"metadata":{"name":"r"},"roleRef":{"kind":"Role","name":"r"},
      "subjects":[{"kind":"Group","name":"system:nodes"}]})");
  settle();
  EXPECT_EQ(token("web", uid, R"("vault")"), 201);
  EXPECT_EQ(token("web", uid, R"("other")"), 403);

  etcd_.hold_watches(true);  // the cache keeps the first pod of that name
  ASSERT_EQ(remove(std::string(pods) + "/web", R"({"gracePeriodSeconds":0})").code, 200);
  EXPECT_EQ(token("web", make_pod("web", "n1"), ""), 201);
  etcd_.hold_watches(false);
}

TEST_F(KubeletTest, changes_only_the_size_and_conditions_of_a_claim) {
  const std::string claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  make(claims, R"({"metadata":{"name":"c"},"spec":{"accessModes":["ReadWriteOnce"],
      "resources":{"requests":{"storage":"1Gi"}}}})");
  make_pod("web", "n1", R"(,"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"c"}}])");
  const std::string status = claims + "/c/status";
  EXPECT_EQ(merge(status, R"({"status":{"capacity":{"storage":"2Gi"},
      "conditions":[{"type":"Resizing","status":"True"}],
      "allocatedResourceStatuses":{"storage":"NodeResizeInProgress"}}})")
                .code,
            200);
  for (const char* change :
       {R"({"status":{"phase":"Bound"}})", R"({"metadata":{"finalizers":null}})",
        R"({"metadata":{"labels":{"a":"b"}}})"})
    EXPECT_EQ(merge(status, change).code, 403) << change;
  grant_everything();
  EXPECT_EQ(merge(claims + "/c", R"({"metadata":{"labels":{"a":"b"}}})").code, 403);
  EXPECT_EQ(ask("DELETE", claims + "/c").code, 403);
}

TEST_F(KubeletTest, sees_what_a_running_pod_comes_to_use) {
  const std::string claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims/";
  const std::string web = std::string(pods) + "/web";
  make_pod("web", "n1", R"(,"resourceClaims":[{"name":"a","resourceClaimName":"named"},
                                              {"name":"b","resourceClaimTemplateName":"t"}])");
  // None of them exists: 404 is the answer to a request that is allowed.
  EXPECT_EQ(ask("GET", claims + "named").code, 404);
  EXPECT_EQ(ask("GET", claims + "generated").code, 403);
  const std::string generated =
      R"({"status":{"resourceClaimStatuses":[{"name":"b","resourceClaimName":"generated"}]}})";
  EXPECT_EQ(merge(web + "/status", generated).code, 403);
  ASSERT_EQ(patch(web + "/status", "merge-patch", generated).code, 200);
  EXPECT_EQ(ask("GET", claims + "generated").code, 404);
  EXPECT_EQ(merge(web + "/status", R"({"status":{"phase":"Running"}})").code, 200);

  make_pod("plain", "n1");
  EXPECT_EQ(ask("GET", std::string(secrets) + "/debug").code, 403);
  ASSERT_EQ(patch(std::string(pods) + "/plain/ephemeralcontainers", "merge-patch",
                  R"({"spec":{"ephemeralContainers":[{"name":"d","image":"i",
                      "envFrom":[{"secretRef":{"name":"debug"}}]}]}})")
                .code,
            200);
  EXPECT_EQ(ask("GET", std::string(secrets) + "/debug").code, 404);
}

TEST_F(KubeletTest, has_only_the_attachments_and_slices_of_its_node) {
  const std::string attachments = "/apis/storage.k8s.io/v1/volumeattachments";
  const std::string slices = "/apis/resource.k8s.io/v1/resourceslices";
  const auto slice = [](std::string_view node) {
    return std::format(R"({{"metadata":{{"name":"{0}"}},"spec":{{"nodeName":"{0}","driver":"d.io",
        "pool":{{"name":"p","generation":1,"resourceSliceCount":1}}}}}})",
                       node);
  };
  for (const std::string_view node : {"n1", "n2"}) {
    make(attachments, std::format(R"({{"metadata":{{"name":"{0}"}},"spec":{{"nodeName":"{0}",
        "attacher":"a","source":{{"persistentVolumeName":"v"}}}}}})",
                                  node));
  }
  EXPECT_EQ(ask("GET", attachments + "/n1").code, 200);
  EXPECT_EQ(ask("GET", attachments + "/n2").code, 403);
  ASSERT_EQ(remove(attachments + "/n1").code, 200);
  settle();
  EXPECT_EQ(ask("GET", attachments + "/n1").code, 403);

  EXPECT_EQ(ask("POST", slices, slice("n1")).code, 201);
  EXPECT_EQ(ask("POST", slices, slice("n2")).code, 403);
  make(slices, slice("n2"));
  EXPECT_EQ(ask("GET", slices + "/n1").code, 200);
  EXPECT_EQ(ask("GET", slices + "/n2").code, 403);
  EXPECT_EQ(ask("GET", slices).code, 403);
  EXPECT_EQ(ask("GET", slices + "?fieldSelector=spec.nodeName%3Dn1").code, 200);
  EXPECT_EQ(ask("DELETE", slices + "?fieldSelector=spec.nodeName%3Dn1").code, 200);
  grant_everything();
  EXPECT_EQ(ask("DELETE", slices + "/n2").code, 403);
}

TEST_F(KubeletTest, asks_for_certificates_in_its_own_name) {
  const std::string key = pki::make_key(world_.world.entropy).value();
  const auto request = [&](const std::string& name, std::string_view signer) {
    return ask("POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests?dryRun=All",
               std::format(R"({{"metadata":{{"name":"r"}},"spec":{{"request":"{}",
                               "signerName":"{}","usages":["digital signature"]}}}})",
                           to_base64(pki::make_request(key, name, world_.world.entropy).value()),
                           signer))
        .code;
  };
  EXPECT_EQ(request("system:node:n1", "kubernetes.io/kubelet-serving"), 201);
  EXPECT_EQ(request("system:node:n2", "kubernetes.io/kubelet-serving"), 403);
  EXPECT_EQ(request("system:node:n2", "kubernetes.io/kube-apiserver-client-kubelet"), 403);
  EXPECT_EQ(request("system:node:n2", "example.com/other"), 201);
}

TEST_F(KubeletTest, only_deletes_and_evicts_its_pods_whatever_its_roles) {
  grant_everything();
  make_pod("web", "n1");
  make_pod("far", "n2");
  const std::string web = std::string(pods) + "/web";
  EXPECT_EQ(merge(web, R"({"metadata":{"annotations":{"a":"b"}}})").code, 403);
  EXPECT_EQ(merge(web + "/resize", "{}").code, 403);
  EXPECT_EQ(merge(web + "/ephemeralcontainers", "{}").code, 403);
  EXPECT_EQ(
      ask("POST", web + "/binding", R"({"metadata":{"name":"web"},"target":{"name":"n1"}})").code,
      403);
  EXPECT_EQ(ask("POST", std::string(pods) + "/far/eviction", R"({"metadata":{"name":"far"}})").code,
            403);
  EXPECT_EQ(ask("POST", web + "/eviction", R"({"metadata":{"name":"web"}})").code, 201);
}

TEST_F(KubeletTest, sets_neither_taints_nor_the_labels_of_others) {
  const std::string nodes = "/api/v1/nodes";
  EXPECT_EQ(
      ask("POST", nodes,
          R"({"metadata":{"name":"n1","labels":{"node-restriction.kubernetes.io/pci":"yes"}}})")
          .code,
      403);
  EXPECT_EQ(ask("POST", nodes, R"({"metadata":{"name":"n2"}})").code, 403);
  EXPECT_EQ(ask("POST", nodes,
                R"({"metadata":{"name":"n1","labels":{"kubernetes.io/hostname":"n1","zone":"a"}}})")
                .code,
            201);
  const std::string own = nodes + "/n1";
  const auto patch = [&](std::string body) {
    return ask("PATCH", own, std::move(body), "merge-patch+json");
  };
  EXPECT_EQ(patch(R"({"spec":{"taints":[{"key":"a","effect":"NoSchedule"}]}})").code, 403);
  EXPECT_EQ(patch(R"({"metadata":{"ownerReferences":[
                      {"apiVersion":"v1","kind":"Node","name":"gone","uid":"u"}]}})")
                .code,
            403);
  const Answer refused =
      patch(R"({"metadata":{"labels":{"node-role.kubernetes.io/control-plane":""}}})");
  EXPECT_EQ(refused.message(),
            "nodes \"n1\" is forbidden: is not allowed to modify labels: "
            "node-role.kubernetes.io/control-plane");
  EXPECT_EQ(patch(R"({"metadata":{"labels":{"node.kubernetes.io/size":"big"}}})").code, 200);
}

TEST_F(KubeletTest, sees_the_secrets_for_publishing_and_expanding_its_volumes) {
  const std::string system_secrets = "/api/v1/namespaces/kube-system/secrets";
  const Answer made = post("/api/v1/persistentvolumes", R"({"metadata":{"name":"disk"},"spec":{
    "capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],
    "claimRef":{"namespace":"default","name":"disk"},
    "csi":{"driver":"example.com","volumeHandle":"h",
      "nodePublishSecretRef":{"namespace":"kube-system","name":"publish"},
      "nodeExpandSecretRef":{"namespace":"kube-system","name":"expand"},
      "controllerExpandSecretRef":{"namespace":"kube-system","name":"controller"}}}})");
  ASSERT_EQ(made.code, 201) << made.text;
  const Answer user = post(pods, R"({"metadata":{"name":"web"},"spec":{"nodeName":"n1",
    "containers":[{"name":"c","image":"i"}],
    "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"disk"}}]}})");
  ASSERT_EQ(user.code, 201) << user.text;
  for (const std::string_view name : {"publish", "expand", "controller"}) {
    ASSERT_EQ(post(system_secrets, std::format(R"({{"metadata":{{"name":"{}"}}}})", name)).code,
              201);
    EXPECT_EQ(ask("GET", std::format("{}/{}", system_secrets, name)).code,
              name == "controller" ? 403 : 200);
  }
}

}  // namespace
}  // namespace tripod::test
