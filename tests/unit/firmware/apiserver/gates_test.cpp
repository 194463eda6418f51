// What the feature gates of Kubernetes 1.36 turn on, where no other test shows it.
// firmware/kube/schema/support/gates.support names these tests.

#include "firmware/apiserver/fairness/fairness.h"
#include "firmware/apiserver/identity_lease.h"
#include "firmware/apiserver/watch_cache/caches.h"
#include "firmware/kube/object.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

class FeatureGates : public ApiServerTest {
 protected:
  void SetUp() override {
    ApiServerTest::SetUp();
    EXPECT_EQ(post(core_ + "serviceaccounts", R"({"metadata":{"name":"robot"}})").code, 201);
    const Answer made = post("/api/v1/nodes", R"({"metadata":{"name":"board"}})");
    EXPECT_EQ(made.code, 201) << made.text;
    node_uid_ = kube::uid_of(made.body);
    settle();
  }
  /// `fields` are those of its container.
  Answer create_pod(std::string_view fields) {
    return post(core_ + "pods", std::format(R"({{"metadata":{{"name":"web"}},"spec":{{
        "serviceAccountName":"robot","nodeName":"board",
        "containers":[{{"name":"c","image":"i",{}}}]}}}})",
                                            fields));
  }
  std::string token_bound_to(std::string_view kind, std::string_view name) {
    const std::string text = std::format(
        R"({{"spec":{{"boundObjectRef":{{"apiVersion":"v1","kind":"{}","name":"{}"}}}}}})", kind,
        name);
    const Answer made = post(core_ + "serviceaccounts/robot/token", text);
    EXPECT_EQ(made.code, 201) << made.text;
    return std::string(json::get_string(made.body, "status", "token"));
  }
  Answer review_token(std::string_view token) {
    return post("/apis/authentication.k8s.io/v1/tokenreviews",
                std::format(R"({{"spec":{{"token":"{}"}}}})", token));
  }
  /// The value of authentication.kubernetes.io/`key` that the token's user has, or "".
  std::string extra_of(std::string_view token, std::string_view key) {
    const Answer reviewed = review_token(token);
    const std::string name = std::format("authentication.kubernetes.io/{}", key);
    const json::Array* values = json::get_array(reviewed.body, "status", "user", "extra", name);
    return values == nullptr ? "" : std::string(json::as_string(values->front()));
  }

  const std::string core_ = "/api/v1/namespaces/default/";
  std::string node_uid_;
};

TEST_F(FeatureGates, aggregated_discovery_has_no_beta_version) {
  const auto kind_for = [&](std::string_view version) {
    const std::string wanted = std::format(
        "application/json;g=apidiscovery.k8s.io;v={};as=APIGroupDiscoveryList", version);
    const Answer groups = send({.path = "/apis", .accept = wanted + ",application/json"});
    return std::string(json::get_string(groups.body, "kind"));
  };
  EXPECT_EQ(kind_for("v2"), "APIGroupDiscoveryList");
  EXPECT_EQ(kind_for("v2beta1"), "APIGroupList");
}

TEST_F(FeatureGates, discovery_has_the_hash_of_the_storage_version) {
  const Answer listed = get("/api/v1");
  std::string_view hash;
  for (const json::Value& each : *json::get_array(listed.body, "resources")) {
    if (json::get_string(each, "name") == "configmaps")
      hash = json::get_string(each, "storageVersionHash");
  }
  EXPECT_EQ(hash, "qFsyl6wFWjQ=");  // the first 8 bytes of the SHA-256 of "/v1/ConfigMap"
}

TEST_F(FeatureGates, each_token_has_its_own_id) {
  const std::string id = extra_of(token_bound_to("Node", "board"), "credential-id");
  EXPECT_TRUE(id.starts_with("JTI=")) << id;
  EXPECT_NE(extra_of(token_bound_to("Node", "board"), "credential-id"), id);
}

TEST_F(FeatureGates, a_token_ends_with_the_node_that_it_is_bound_to) {
  const std::string token = token_bound_to("Node", "board");
  EXPECT_EQ(extra_of(token, "node-uid"), node_uid_);
  ASSERT_EQ(remove("/api/v1/nodes/board").code, 200);
  settle();
  EXPECT_FALSE(json::get_bool(review_token(token).body, "status", "authenticated"));
}

TEST_F(FeatureGates, the_token_of_a_pod_names_its_node) {
  ASSERT_EQ(create_pod(R"("args":["a"])").code, 201);
  const std::string token = token_bound_to("Pod", "web");
  EXPECT_EQ(extra_of(token, "node-name"), "board");
  EXPECT_EQ(extra_of(token, "node-uid"), node_uid_);
}

TEST_F(FeatureGates, a_hook_may_sleep_for_zero_seconds) {
  EXPECT_EQ(create_pod(R"("lifecycle":{"preStop":{"sleep":{"seconds":-1}}})").code, 422);
  EXPECT_EQ(create_pod(R"("lifecycle":{"preStop":{"sleep":{"seconds":0}}})").code, 201);
}

TEST_F(FeatureGates, the_name_of_a_variable_is_any_printable_text_without_an_equals_sign) {
  EXPECT_EQ(create_pod(R"("env":[{"name":"a=b","value":"x"}])").code, 422);
  EXPECT_EQ(create_pod(R"("env":[{"name":"1 Logging:Level/~","value":"x"}])").code, 201);
}

TEST_F(FeatureGates, only_a_suspended_job_takes_other_resources) {
  const auto resize = [&](bool is_suspended) {
    const std::string folder = "/apis/batch/v1/namespaces/default/jobs";
    const Answer made = post(folder, std::format(R"({{"metadata":{{"generateName":"j"}},"spec":{{
        "suspend":{},"template":{{"spec":{{"restartPolicy":"Never",
        "containers":[{{"name":"c","image":"i"}}]}}}}}}}})",
                                                 is_suspended));
    EXPECT_EQ(made.code, 201) << made.text;
    return patch(std::format("{}/{}", folder, kube::name_of(made.body)), "strategic-merge-patch",
                 R"({"spec":{"template":{"spec":{
                     "containers":[{"name":"c","resources":{"requests":{"cpu":"2"}}}]}}}})");
  };
  EXPECT_EQ(resize(true).code, 200);
  EXPECT_EQ(resize(false).code, 422);
}

TEST_F(FeatureGates, a_claim_may_ask_for_less_while_that_is_more_than_it_has) {
  const std::string path = core_ + "persistentvolumeclaims/data";
  const Answer made = post(core_ + "persistentvolumeclaims", R"({"metadata":{"name":"data"},
      "spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"10Gi"}}}})");
  ASSERT_EQ(made.code, 201) << made.text;
  const Answer bound = patch(path + "/status", "merge-patch",
                             R"({"status":{"phase":"Bound","capacity":{"storage":"1Gi"}}})");
  ASSERT_EQ(bound.code, 200) << bound.text;
  const auto ask_for = [&](std::string_view size) {
    return patch(
        path, "merge-patch",
        std::format(R"({{"spec":{{"resources":{{"requests":{{"storage":"{}"}}}}}}}})", size));
  };
  EXPECT_EQ(ask_for("5Gi").code, 200);
  EXPECT_EQ(ask_for("1Gi").code, 422);
}

TEST_F(FeatureGates, a_source_that_is_dropped_gets_a_warning) {
  const auto warning_for = [&](std::string_view group) {
    const Answer made =
        post(core_ + "persistentvolumeclaims", std::format(R"({{"metadata":{{"generateName":"d"}},
        "spec":{{"accessModes":["ReadWriteOnce"],"resources":{{"requests":{{"storage":"1Gi"}}}},
                "dataSource":{{{}"kind":"VolumeSnapshot","name":"s"}}}}}})",
                                                           group));
    EXPECT_EQ(made.code, 201) << made.text;
    return std::string(made.headers.get("warning"));
  };
  EXPECT_TRUE(warning_for("").contains("the volume starts empty"));
  EXPECT_EQ(warning_for(R"("apiGroup":"snapshot.storage.k8s.io",)"), "");
}

TEST_F(FeatureGates, the_status_of_a_service_cidr_changes_only_through_its_subresource) {
  const std::string folder = "/apis/networking.k8s.io/v1/servicecidrs";
  const std::string text = R"({"metadata":{"name":"more"},"spec":{"cidrs":["10.200.0.0/29"]},
      "status":{"conditions":[{"type":"Ready","status":"True","reason":"Test","message":"",
                               "lastTransitionTime":"2026-01-01T00:00:00Z"}]}})";
  const auto is_ready = [](const Answer& written) {
    EXPECT_LT(written.code, 300) << written.text;
    return kube::condition_status(written.body, "Ready") == "True";
  };
  EXPECT_FALSE(is_ready(post(folder, text)));
  EXPECT_FALSE(is_ready(patch(folder + "/more", "merge-patch", text)));
  EXPECT_TRUE(is_ready(patch(folder + "/more/status", "merge-patch", text)));
}

TEST_F(FeatureGates, a_generated_name_that_is_taken_is_generated_again) {
  const CountingEntropy saved = world_.entropy;
  const auto create_with_same_entropy = [&] {
    world_.entropy = saved;
    const Answer made = post(core_ + "configmaps", R"({"metadata":{"generateName":"x-"}})");
    EXPECT_EQ(made.code, 201) << made.text;
    return std::string(kube::name_of(made.body));
  };
  const std::string name = create_with_same_entropy();
  ASSERT_EQ(remove(core_ + "configmaps/" + name).code, 200);
  ASSERT_EQ(create_with_same_entropy(), name) << "the test cannot make names collide";
  EXPECT_NE(create_with_same_entropy(), name);
}

TEST_F(FeatureGates, a_list_takes_seats_by_its_size) {
  for (int i = 0; i < 5; ++i) {
    const std::string text = std::format(R"({{"metadata":{{"name":"m{}"}},"data":{{"a":"{}"}}}})",
                                         i, Bytes(105'000, 'x'));
    ASSERT_EQ(post(core_ + "configmaps", text).code, 201);
  }
  Scope background(loop_);
  metrics::Registry counted;
  apiserver::Caches caches(background, etcd_,
                           apiserver::Codec(apiserver::Encryption(), world_.entropy), world_.world,
                           counted, {});
  caches.start();
  const apiserver::Catalog& catalog = *server_.catalog();
  const apiserver::CacheRef cache = caches.use(catalog, catalog.must_find("", "v1", "configmaps"));
  settle();
  const auto seats_of = [&](std::string_view path, std::string_view query) {
    const auto info = apiserver::parse_request("GET", path, query);
    return apiserver::fairness::width_of(*info, cache.get());
  };
  EXPECT_EQ(seats_of("/api/v1/configmaps", ""), 5);
  EXPECT_LT(seats_of("/api/v1/configmaps", "limit=2"), 3);
  EXPECT_EQ(seats_of(core_ + "configmaps/m0", ""), 1);
  background.cancel();
  settle();
}

TEST_F(FeatureGates, a_list_is_told_to_retry_while_its_cache_is_not_filled) {
  const std::string path = core_ + "podtemplates?resourceVersion=0";
  etcd_.failure = grpc::Status{grpc::StatusCode::unavailable, "no leader"};
  const Answer early = get(path);
  EXPECT_EQ(early.code, 429);
  EXPECT_EQ(early.message(), "storage is (re)initializing");
  etcd_.failure.reset();
  EXPECT_EQ(get(path).code, 200);
}

TEST_F(FeatureGates, a_server_has_an_identity_lease_and_removes_expired_ones) {
  EXPECT_EQ(apiserver::identity_lease_name("board-1"), "apiserver-q5gvgvtrvjvsrdp5dn4nm3wexi");
  const std::string folder = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
  const auto own = [&] { return get(folder + "/" + apiserver::identity_lease_name("board-1")); };
  const Answer first = own();
  ASSERT_EQ(first.code, 200) << first.text;
  EXPECT_EQ(kube::label(first.body, "kubernetes.io/hostname"), "board-1");
  const auto create_lease = [&](std::string_view name, std::string_view identity, int seconds) {
    const Answer made =
        post(folder, std::format(R"({{"metadata":{{"name":"{}",
        "labels":{{"apiserver.kubernetes.io/identity":"{}"}}}},
        "spec":{{"leaseDurationSeconds":{},"renewTime":"{}"}}}})",
                                 name, identity, seconds, to_rfc3339_micro(loop_.wall_now())));
    EXPECT_EQ(made.code, 201) << made.text;
  };
  create_lease("apiserver-gone", "kube-apiserver", 60);
  create_lease("apiserver-alive", "kube-apiserver", 3600);
  create_lease("apiserver-foreign", "other", 60);
  loop_.run_for(std::chrono::minutes(11));
  EXPECT_NE(own().version(), first.version());
  EXPECT_EQ(get(folder + "/apiserver-gone").code, 404);
  EXPECT_EQ(get(folder + "/apiserver-alive").code, 200);
  EXPECT_EQ(get(folder + "/apiserver-foreign").code, 200);
}

TEST_F(FeatureGates, a_cache_that_differs_from_etcd_is_filled_again) {
  const std::string path = core_ + "configmaps";
  for (int i = 0; i < 150; ++i)
    ASSERT_EQ(post(path, std::format(R"({{"metadata":{{"name":"m{}"}}}})", i)).code, 201);
  const auto cached = [&] {
    return json::get_array(get(path + "?resourceVersion=0").body, "items")->size();
  };
  const Watching& watching = watch(path + "?watch=1&timeoutSeconds=3600");
  loop_.run_for(std::chrono::minutes(6));
  EXPECT_FALSE(watching.ended);
  post(core_ + "secrets", R"({"metadata":{"name":"newer-than-the-compaction"}})");
  etcd_.lose_key("/registry/configmaps/default/m99");
  EXPECT_EQ(cached(), 150U);
  loop_.run_for(std::chrono::minutes(6));
  EXPECT_EQ(cached(), 149U);
  EXPECT_TRUE(watching.ended);
  EXPECT_TRUE(metrics_.expose().contains(R"(resource="configmaps",status="failure"} 1)"));
}

TEST_F(FeatureGates, only_an_unauthenticated_request_ends_its_connection) {
  EXPECT_FALSE(get("/version").headers.has("connection"));
  http::InProcessTransport stranger(loop_, server_, "", {});
  EXPECT_EQ(send_as(stranger, {.path = "/version"}).headers.get("connection"), "close");
  const Answer refused = send_as(stranger, {.path = "/version", .token = "wrong"});
  EXPECT_EQ(refused.code, 401);
  EXPECT_EQ(refused.headers.get("connection"), "close");
  run(stranger.drain());
}

TEST_F(FeatureGates, a_resize_needs_a_node_that_declares_its_feature) {
  ASSERT_EQ(post(core_ + "pods", R"({"metadata":{"name":"web"},"spec":{"nodeName":"board",
      "serviceAccountName":"robot","resources":{"requests":{"cpu":"500m"}},
      "initContainers":[{"name":"i","image":"i","resources":{"requests":{"cpu":"100m"}}}],
      "containers":[{"name":"c","image":"i"}]}})")
                .code,
            201);
  const auto resize_on = [&](std::string_view feature, std::string_view spec) {
    patch("/api/v1/nodes/board/status", "merge-patch",
          std::format(R"({{"status":{{"allocatable":{{"cpu":"4"}},"declaredFeatures":["{}"]}}}})",
                      feature));
    settle();
    return patch(core_ + "pods/web/resize", "strategic-merge-patch",
                 std::format(R"({{"spec":{}}})", spec));
  };
  for (const auto& [feature, spec] :
       {std::pair("InPlacePodLevelResourcesVerticalScaling",
                  R"({"resources":{"requests":{"cpu":"1"}}})"),
        std::pair(
            "InPlacePodVerticalScalingInitContainers",
            R"({"initContainers":[{"name":"i","resources":{"requests":{"cpu":"200m"}}}]})")}) {
    const Answer refused = resize_on("Other", spec);
    EXPECT_TRUE(refused.message().contains(feature)) << refused.text;
    const Answer resized = resize_on(feature, spec);
    EXPECT_EQ(resized.code, 200) << resized.text;
  }
}

/// A claim with the device a.example.com/p/d, allocated for the node "board".
class ClaimStatus : public FeatureGates {
 protected:
  void SetUp() override {
    FeatureGates::SetUp();
    ASSERT_EQ(post(claims_, R"({"metadata":{"name":"c"},"spec":{"devices":{"requests":[
        {"name":"r","exactly":{"deviceClassName":"gpu"}}]}}})")
                  .code,
              201);
    const Answer allocated = write(R"({"allocation":{
        "devices":{"results":[{"request":"r","driver":"a.example.com","pool":"p","device":"d"}]},
        "nodeSelector":{"nodeSelectorTerms":[{"matchFields":[
            {"key":"metadata.name","operator":"In","values":["board"]}]}]}}})");
    ASSERT_EQ(allocated.code, 200) << allocated.text;
  }
  Answer write(std::string_view status, std::string token = {}) {
    http::InProcessTransport stranger(loop_, server_, "", {});
    Answer answer = send_as(token.empty() ? transport_ : stranger,
                            {.method = "PATCH",
                             .path = claims_ + "/c/status",
                             .body = std::format(R"({{"status":{}}})", status),
                             .content_type = "application/merge-patch+json",
                             .token = token});
    run(stranger.drain());
    return answer;
  }
  static std::string device(std::string_view fields) {
    return std::format(R"({{"devices":[{{"driver":"a.example.com","pool":"p",{}}}]}})", fields);
  }
  /// To the account robot. `names` is a JSON array.
  void grant(std::string_view verb, std::string_view subresource, std::string_view names = "[]") {
    const std::string folder = "/apis/rbac.authorization.k8s.io/v1/";
    const Answer role =
        post(folder + "clusterroles", std::format(R"({{"metadata":{{"generateName":"r"}},
        "rules":[{{"apiGroups":["resource.k8s.io"],"verbs":["{}"],
                  "resources":["resourceclaims/{}"],"resourceNames":{}}}]}})",
                                                  verb, subresource, names));
    const Answer bound =
        post(folder + "clusterrolebindings", std::format(R"({{"metadata":{{"name":"{0}"}},
        "roleRef":{{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"{0}"}},
        "subjects":[{{"kind":"ServiceAccount","namespace":"default","name":"robot"}}]}})",
                                                         kube::name_of(role.body)));
    EXPECT_EQ(bound.code, 201) << bound.text;
    settle();
  }

  const std::string claims_ = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
};

TEST_F(ClaimStatus, tells_only_of_allocated_devices) {
  for (const auto& [fields, refusal] :
       {std::pair(R"("device":"other")", "must be an allocated device in the claim"),
        std::pair(R"("device":"d","data":[1])", "must be a valid JSON object"),
        std::pair(R"("device":"d","networkData":{"ips":["10.0.0.1"]})", "in CIDR form"),
        std::pair(R"("device":"d","conditions":[{"type":"A","status":"Yes"}])", "\"Yes\"")}) {
    const Answer refused = write(device(fields));
    EXPECT_TRUE(refused.message().contains(refusal)) << refused.text;
  }
  const Answer written = write(device(R"("device":"d","networkData":{"ips":["10.0.0.1/24"]})"));
  ASSERT_EQ(written.code, 200) << written.text;
  EXPECT_TRUE(write(R"({"allocation":{"nodeSelector":null}})").message().contains("immutable"));
  const Answer freed = write(R"({"allocation":null})");
  EXPECT_EQ(freed.code, 200) << freed.text;
  EXPECT_EQ(json::find(freed.body, "status", "devices"), nullptr);
  const Answer wrong = write(R"({"allocation":{"devices":{"results":[
      {"request":"other","driver":"no name","pool":"","device":""}]}}})");
  for (const char* field : {".request:", ".driver:", ".pool:", ".device:"})
    EXPECT_TRUE(wrong.message().contains(field)) << wrong.text;
}

TEST_F(ClaimStatus, needs_the_rights_to_its_parts) {
  ASSERT_EQ(post("/api/v1/nodes", R"({"metadata":{"name":"far"}})").code, 201);
  const std::string near = token_bound_to("Node", "board");
  const std::string far = token_bound_to("Node", "far");
  const auto report = [&](int number, const std::string& token) {
    return write(device(std::format(R"("device":"d","data":{{"n":{}}})", number)), token).code;
  };
  grant("patch", "status");
  grant("arbitrary-node:patch", "driver", R"(["b.example.com"])");
  EXPECT_EQ(report(1, near), 422);
  grant("associated-node:patch", "driver", R"(["a.example.com"])");
  EXPECT_EQ(report(1, near), 200);
  EXPECT_EQ(report(2, far), 422);
  EXPECT_EQ(write(R"({"devices":null})", far).code, 422);
  EXPECT_TRUE(write(R"({"allocation":null})", far).message().contains("resourceclaims/binding"));
  grant("arbitrary-node:patch", "driver", R"(["a.example.com"])");
  EXPECT_EQ(report(2, far), 200);
  grant("patch", "binding");
  EXPECT_EQ(write(R"({"allocation":null})", far).code, 200);
}

/// A server that starts while etcd does not answer.
class StartWithoutEtcd : public ApiServerTest {
 protected:
  void SetUp() override {
    etcd_.failure = grpc::Status{grpc::StatusCode::unavailable, "no leader"};
    run(start_server(&server_));
  }
  static Task<void> start_server(apiserver::Server* server) {
    const auto started = co_await server->start();
    EXPECT_TRUE(started.has_value());
  }
};

TEST_F(StartWithoutEtcd, is_not_ready_until_its_caches_are_filled) {
  EXPECT_EQ(get("/readyz/informer-sync").code, 500);
  EXPECT_EQ(get("/livez/poststarthook/generic-apiserver-start-informers").code, 200);
  const std::array later{
      "/livez/poststarthook/storage-readiness", "/healthz/autoregister-completion",
      "/readyz/poststarthook/crd-informer-synced", "/readyz/poststarthook/bootstrap-controller"};
  for (const char* path : later) EXPECT_EQ(get(path).code, 500) << path;
  etcd_.failure.reset();
  EXPECT_TRUE(loop_.run_until([&] { return server_.ready(); }, std::chrono::seconds(30)));
  EXPECT_EQ(get("/readyz/informer-sync").code, 200);
  for (const char* path : later) EXPECT_EQ(get(path).code, 200) << path;
}

}  // namespace
}  // namespace tripod::test
