// Large objects must not hinder their own deletion, or that of their namespace.

#include <gtest/gtest.h>

#include "firmware/kubelet/status_writer.h"
#include "tests/property/cluster.h"
#include "tests/property/generator.h"
#include "tests/unit/firmware/support/memory_api.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::property {
namespace {

using namespace std::chrono_literals;

TEST(Deletion, a_terminating_namespace_names_only_some_of_many_finalizers) {
  const Generator generator = Generator::open("tests/property/objects.json").value();
  Budget budget({}, [](const std::string&) {});
  Cluster cluster(budget, *json::find(generator.data(), "setup"));
  json::Value object = json::Object();
  json::set(object, {"metadata", "name"}, "held");
  for (int i = 0; i < 100; ++i)
    json::ensure_array(object, {"metadata", "finalizers"}).emplace_back(std::format("a.b/f{}", i));
  const std::string path = "/api/v1/namespaces/tenant";
  const auto admin = Cluster::Caller::admin;
  ASSERT_EQ(
      cluster
          .send(admin,
                {.method = "POST", .path = path + "/configmaps", .body = json::serialize(object)})
          .status,
      201);
  ASSERT_EQ(cluster.send(admin, {.method = "DELETE", .path = path}).status, 200);
  cluster.run_for(10s);
  const std::string body = cluster.send(admin, {.path = path}).body;
  EXPECT_TRUE(body.contains("resource instances, and 36 more")) << body;
}

TEST(Deletion, the_kubelet_removes_a_pod_that_is_too_large_for_its_last_status) {
  test::VirtualLoop loop;
  test::TestWorld world(loop, "board");
  test::MemoryApi api(loop, loop);
  const json::Value pod = api.put("pods", json::parse(R"({"spec":{"nodeName":"board"},"metadata":{
    "name":"p","namespace":"default","deletionTimestamp":"2026-01-01T00:00:00Z"}})")
                                              .value());
  api.refusal = "Internal error occurred: etcdserver: request is too large";
  api.intercept = [](const http::RequestHead& head) { return head.method == "PATCH" ? 500 : 0; };
  kube::Client client(api, loop, {});
  const Logger log(world.log, "test");
  kube::Informer pods(client, world.entropy, log, kube::resources::pods, {});
  kubelet::StatusWriter writer(client, pods, log);
  Scope scope(loop);
  scope.spawn(pods.run());
  scope.spawn(writer.run());
  loop.run_for(1s);

  writer.set(pod, json::Object{{"phase", "Failed"}});
  writer.release(pod);
  loop.run_for(30s);
  EXPECT_EQ(api.find("pods", "default/p"), nullptr);
  scope.cancel();
  loop.run_for(1s);
}

}  // namespace
}  // namespace tripod::property
