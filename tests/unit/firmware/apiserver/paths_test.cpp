// What is no resource: discovery, version, health, metrics; and who may ask.

#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

TEST_F(ApiServerTest, discovers_in_both_forms) {
  const Answer legacy = get("/api/v1");
  EXPECT_EQ(json::get_string(legacy.body, "kind"), "APIResourceList");
  EXPECT_NE(legacy.text.find("\"pods/binding\""), Bytes::npos);
  EXPECT_EQ(json::get_string(get("/apis").body, "kind"), "APIGroupList");
  EXPECT_EQ(json::get_string(get("/apis/apps").body, "kind"), "APIGroup");
  const Answer aggregated =
      send({.path = "/apis",
            .accept = "application/"
                      "json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json"});
  EXPECT_EQ(json::get_string(aggregated.body, "kind"), "APIGroupDiscoveryList");
  EXPECT_EQ(aggregated.headers.get("content-type"),
            "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList");
  EXPECT_EQ(json::get_string(get("/version").body, "minor"), "37");
  EXPECT_EQ(get("/nowhere").code, 404);
  EXPECT_EQ(get("/apis/nowhere.io/v1/things").code, 404);
}

TEST_F(ApiServerTest, shows_its_openapi) {
  const Answer index = get("/openapi/v3");
  const auto* paths = json::get_object(index.body, "paths");
  ASSERT_TRUE(paths);
  EXPECT_TRUE(paths->contains("apis/apps/v1"));
  const Answer document = get("/openapi/v3/apis/apps/v1");
  EXPECT_EQ(document.code, 200);
  EXPECT_FALSE(document.headers.get("etag").empty());
  EXPECT_TRUE(json::get_object(document.body, "components", "schemas"));
  const Answer same = send({.path = "/openapi/v3/apis/apps/v1", .accept = "application/yaml"});
  EXPECT_EQ(same.text, document.text) << "megabytes that nobody reads as YAML";
  EXPECT_EQ(get("/openapi/v1").code, 404);
  const Answer older = get("/openapi/v2");
  EXPECT_EQ(json::get_string(older.body, "swagger"), "2.0");
  EXPECT_TRUE(json::find(older.body, "definitions", "io.k8s.api.core.v1.Pod", "properties"));
  EXPECT_EQ(json::get_string(older.body, "definitions",
                             "io.k8s.apimachinery.pkg.api.resource.Quantity", "type"),
            "string");
  const json::Object* patch =
      json::get_object(older.body, "paths", "/api/v1/namespaces/{namespace}/pods/{name}", "patch");
  ASSERT_TRUE(patch);
  EXPECT_EQ(json::get_string(patch->at("parameters").get_array().front(), "name"), "dryRun");
}

TEST_F(ApiServerTest, says_when_its_resources_are_known_already) {
  http::RequestHead head{
      .method = "GET",
      .path = "/apis",
      .headers = {
          {"accept", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}}};
  std::vector<http::Response> answers;
  const auto ask = [this, &answers](http::RequestHead asked) {
    run([](http::Transport* transport, http::RequestHead one,
           std::vector<http::Response>* out) -> Task<void> {
      out->push_back(*co_await http::fetch(*transport, std::move(one), {}, std::size_t{1} << 20));
    }(&transport_, std::move(asked), &answers));
  };
  ask(head);
  head.headers.add("if-none-match", std::string(answers[0].head.headers.get("etag")));
  ask(head);
  EXPECT_EQ(answers[0].head.status, 200);
  EXPECT_EQ(answers[1].head.status, 304);
  EXPECT_EQ(answers[1].body, "");
}

TEST_F(ApiServerTest, tells_its_health) {
  EXPECT_EQ(get("/readyz").text, "ok");
  const Answer verbose = get("/readyz?verbose");
  EXPECT_TRUE(verbose.text.starts_with("[+]ping ok\n")) << verbose.text;
  EXPECT_TRUE(verbose.text.ends_with("readyz check passed\n"));
  EXPECT_EQ(get("/readyz/etcd").text, "ok");
  EXPECT_EQ(get("/readyz/nothing").code, 404);
  server_.begin_shutdown();
  EXPECT_EQ(get("/readyz").code, 500);
  EXPECT_EQ(get("/livez").code, 200);
  EXPECT_EQ(get("/readyz?exclude=shutdown").code, 200);
}

TEST_F(ApiServerTest, asks_etcd_for_its_health_unless_it_just_answered_and_hears_its_leader) {
  etcd_.follows = true;
  const auto after_etcd_failed = [&](bool follows, Duration wait) {
    etcd_.failure.reset();
    EXPECT_EQ(get("/readyz").code, 200);
    etcd_.failure = grpc::Status{grpc::StatusCode::unavailable, "gone"};
    etcd_.follows = follows;
    loop_.run_for(wait);
    return get("/readyz").code;
  };
  EXPECT_EQ(after_etcd_failed(true, std::chrono::seconds(1)), 200);
  EXPECT_EQ(after_etcd_failed(true, std::chrono::seconds(2)), 200) << "it does not wait for etcd";
  EXPECT_EQ(get("/readyz").code, 500) << "but it has asked";
  EXPECT_EQ(after_etcd_failed(true, std::chrono::seconds(10)), 500);
  EXPECT_EQ(after_etcd_failed(false, {}), 500);
  etcd_.failure.reset();
}

TEST_F(ApiServerTest, answers_nobody_only_about_health_and_version) {
  http::InProcessTransport nobody(loop_, server_, "", {});
  EXPECT_EQ(send_as(nobody, {.path = "/readyz"}).code, 200);
  EXPECT_EQ(send_as(nobody, {.path = "/version"}).code, 200);
  const Answer pods = send_as(nobody, {.path = "/api/v1/pods"});
  EXPECT_EQ(pods.code, 403);
  EXPECT_EQ(pods.message(),
            "pods is forbidden: User \"system:anonymous\" cannot list resource \"pods\" in API "
            "group \"\" at the cluster scope");
  EXPECT_EQ(send_as(nobody, {.path = "/metrics"}).code, 403);
  run(nobody.drain());
}

TEST_F(ApiServerTest, masters_may_act_as_somebody_else) {
  const Answer denied = send({.path = "/api/v1/pods", .as = "eve"});
  EXPECT_EQ(denied.code, 403);
  EXPECT_EQ(denied.message(),
            "pods is forbidden: User \"eve\" cannot list resource \"pods\" in API group \"\" at "
            "the cluster "
            "scope");
  http::InProcessTransport scheduler(loop_, server_, "system:kube-scheduler", {});
  const Answer refused = send_as(scheduler, {.path = "/api/v1/pods", .as = "admin"});
  EXPECT_EQ(refused.code, 403);
  EXPECT_NE(refused.message().find("cannot impersonate resource \"users\""),
            std::string_view::npos);
  EXPECT_EQ(send_as(scheduler, {.path = "/api/v1/pods"}).code, 200);
  run(scheduler.drain());
}

TEST_F(ApiServerTest, counts_requests) {
  get("/api/v1/namespaces");
  get("/api/v1/namespaces/default/pods/a/made-up");  // no series for whatever somebody invents
  const Answer metrics = get("/metrics");
  EXPECT_EQ(metrics.text.find("made-up"), Bytes::npos);
  EXPECT_EQ(metrics.code, 200);
  EXPECT_NE(
      metrics.text.find(
          "apiserver_request_total{code=\"200\",component=\"apiserver\",dry_run=\"\",group=\"\","
          "resource=\"namespaces\",scope=\"cluster\",subresource=\"\",verb=\"LIST\",version="
          "\"v1\"}"),
      Bytes::npos);
  EXPECT_NE(metrics.text.find("apiserver_request_duration_seconds_bucket"), Bytes::npos);
}

}  // namespace
}  // namespace tripod::test
