// Pods with devices, through the whole scheduler.

#include "firmware/scheduler/devices/extended.h"
#include "tests/unit/firmware/scheduler/scheduler_fixture.h"

namespace tripod::scheduler {
namespace {

using namespace std::chrono_literals;

struct DeviceClaims : SchedulerTest {
  DeviceClaims() {
    api.put("deviceclasses", parse(R"({"metadata":{"name":"gpu"},
      "spec":{"extendedResourceName":"example.com/gpu"}})"));
  }
  void slice(std::string_view node_name, std::string_view devices) {
    api.put("resourceslices", parse(std::format(R"({{"metadata":{{"name":"{0}"}},"spec":{{
      "driver":"gpu","nodeName":"{0}","pool":{{"name":"{0}","resourceSliceCount":1}},
      "devices":{1}}}}})",
                                                node_name, devices)));
  }
  /// A pod with a claim of the same name and of one request.
  void pod_with(std::string_view name, std::string_view request) {
    api.put("resourceclaims", parse(std::format(R"({{"metadata":{{"name":"{}",
      "namespace":"default"}},"spec":{{"devices":{{"requests":[{{"name":"r",{}}}]}}}}}})",
                                                name, request)));
    api.put("pods", parse(std::format(R"({{"metadata":{{"name":"{0}","namespace":"default"}},
      "spec":{{"containers":[{{"resources":{{"requests":{{"cpu":"1"}}}}}}],
      "resourceClaims":[{{"name":"c","resourceClaimName":"{0}"}}]}}}})",
                                      name)));
  }
  void pod_asking(std::string_view name, std::string_view resource) {
    api.put("pods", parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},
      "spec":{{"containers":[{{"name":"c","resources":{{"requests":{{"{}":"1"}}}}}}]}}}})",
                                      name, resource)));
  }
  void slow_device() {
    node("node-1", 1);
    slice("node-1", R"([{"name":"d","bindingConditions":["Attached"],
      "bindingFailureConditions":["Broken"]}])");
    pod_with("a", R"("exactly":{"deviceClassName":"gpu"})");
    loop.run_for(20s);
  }
  void report(std::string_view condition) {
    api.modify("resourceclaims", "default/a", [&](json::Value& claim) {
      json::set(claim, {"status", "devices"},
                parse(std::format(R"([{{"driver":"gpu",
        "pool":"node-1","device":"d","conditions":[{{"type":"{}","status":"True"}}]}}])",
                                  condition)));
    });
  }
  std::string allocated_at() {
    return std::string(json::get_string(*api.find("resourceclaims", "default/a"), "status",
                                        "allocation", "allocationTimestamp"));
  }
};

TEST_F(DeviceClaims, a_pod_goes_where_it_gets_its_first_choice) {
  node("roomy", 16);
  node("tight", 8);
  slice("roomy", R"([{"name":"d"}])");
  slice("tight", R"([{"name":"d"},{"name":"e"}])");
  pod_with("a", R"("firstAvailable":[{"name":"two","deviceClassName":"gpu","count":2},
                                     {"name":"one","deviceClassName":"gpu"}])");
  ASSERT_TRUE(loop.run_until([&] { return !where("a").empty(); }, 10s));
  EXPECT_EQ(where("a"), "tight");
}

TEST_F(DeviceClaims, pods_share_a_device_as_far_as_its_capacity_goes) {
  node("node-1", 8);
  slice("node-1", R"([{"name":"d","allowMultipleAllocations":true,
    "capacity":{"memory":{"value":"10Gi"}}}])");
  for (std::string_view name : {"a", "b", "c"})
    pod_with(name,
             R"("exactly":{"deviceClassName":"gpu","capacity":{"requests":{"memory":"4Gi"}}})");
  loop.run_for(20s);
  EXPECT_EQ(where("a") + where("b") + where("c"), "node-1node-1");
  api.modify("resourceclaims", "default/a",
             [](json::Value& claim) { json::erase(claim, {"status"}); });
  ASSERT_TRUE(loop.run_until([&] { return where("c") == "node-1"; }, 15s));
}

TEST_F(DeviceClaims, a_pod_keeps_its_room_until_its_device_is_prepared) {
  slow_device();
  pod("other", "1");
  loop.run_for(400s);
  EXPECT_EQ(where("a") + where("other"), "");
  EXPECT_FALSE(events("BindingConditionsPending").empty());
  EXPECT_EQ(json::get_string(*api.find("pods", "default/a"), "status", "nominatedNodeName"),
            "node-1");
  report("Attached");
  ASSERT_TRUE(loop.run_until([&] { return where("a") == "node-1"; }, 15s));
  EXPECT_EQ(
      json::get_array(*api.find("resourceclaims", "default/a"), "status", "reservedFor")->size(),
      1U);
}

TEST_F(DeviceClaims, a_device_that_fails_or_takes_too_long_is_allocated_anew) {
  slow_device();
  const std::string first = allocated_at();
  ASSERT_NE(first, "");
  report("Broken");
  loop.run_for(30s);
  const std::string second = allocated_at();
  EXPECT_GT(second, first);
  loop.run_for(560s);
  EXPECT_EQ(allocated_at(), second);
  loop.run_for(60s);
  EXPECT_GT(allocated_at(), second);
  EXPECT_EQ(where("a"), "");
}

TEST_F(DeviceClaims, a_device_that_fails_is_allocated_anew_though_pods_share_it) {
  slow_device();
  api.put("pods", parse(R"({"metadata":{"name":"b","namespace":"default"},
    "spec":{"containers":[{}],"resourceClaims":[{"name":"c","resourceClaimName":"a"}]}})"));
  loop.run_for(20s);
  ASSERT_EQ(
      json::get_array(*api.find("resourceclaims", "default/a"), "status", "reservedFor")->size(),
      2U);
  const std::string first = allocated_at();
  report("Broken");
  loop.run_for(60s);
  EXPECT_GT(allocated_at(), first);
  report("Attached");
  EXPECT_TRUE(loop.run_until([&] { return where("a") + where("b") == "node-1node-1"; }, 30s));
}

TEST_F(DeviceClaims, an_extended_resource_becomes_a_claim_where_the_node_has_none) {
  node("node-1", 8);
  slice("node-1", R"([{"name":"d"}])");
  int calls = 0;
  api.intercept = [&](const http::RequestHead& head) {
    return head.path.ends_with("/binding") && ++calls == 1 ? 500 : 0;
  };
  pod_asking("a", "example.com/gpu");
  ASSERT_TRUE(loop.run_until([&] { return where("a") == "node-1"; }, 10s));
  const std::vector<json::Value> claims = api.list("resourceclaims");
  ASSERT_EQ(claims.size(), 1U);
  EXPECT_TRUE(json::find(claims[0], "status", "allocation"));
  EXPECT_EQ(json::get_string(*api.find("pods", "default/a"), "status",
                             "extendedResourceClaimStatus", "resourceClaimName"),
            kube::name_of(claims[0]));
  pod_asking("b", "example.com/gpu");
  ASSERT_TRUE(loop.run_until([&] { return events("FailedScheduling").size() == 2; }, 10s));
  EXPECT_EQ(where("b"), "");
  // A device plugin needs no claim.
  api.modify("nodes", "node-1", [](json::Value& object) {
    json::set(object, {"status", "allocatable", "example.com/gpu"}, "2");
  });
  ASSERT_TRUE(loop.run_until([&] { return where("b") == "node-1"; }, 15s));
  EXPECT_EQ(api.list("resourceclaims").size(), 1U);
}

TEST_F(DeviceClaims, each_class_is_an_extended_resource_by_its_name) {
  node("node-1", 8);
  slice("node-1", R"([{"name":"d"}])");
  pod_asking("a", "deviceclass.resource.kubernetes.io/late");
  ASSERT_TRUE(loop.run_until([&] { return !events("FailedScheduling").empty(); }, 10s));
  api.put("deviceclasses", parse(R"({"metadata":{"name":"late"},"spec":{}})"));
  ASSERT_TRUE(loop.run_until([&] { return where("a") == "node-1"; }, 15s));
}

TEST(ExtendedClaims, init_containers_use_the_devices_of_those_that_come_later) {
  kube::Store classes;
  classes.put(parse(R"({"metadata":{"name":"gpu"},"spec":{"extendedResourceName":"x.io/gpu"}})"));
  const json::Value pod = parse(R"({"metadata":{"name":"p","uid":"u"},"spec":{"initContainers":[
    {"name":"side","restartPolicy":"Always","resources":{"requests":{"x.io/gpu":"1"}}},
    {"name":"i1","resources":{"requests":{"x.io/gpu":"3"}}},
    {"name":"i2","resources":{"requests":{"x.io/gpu":"5"}}}],
    "containers":[{"name":"main","resources":{"requests":{"x.io/gpu":"2","cpu":"1"}}}]}})");
  const ExtendedClaim made = extended_claim(pod, parse_waiting_pod(pod, classes), {}, classes);
  std::string text;
  for (const json::Value& each : *json::get_array(made.claim, "spec", "devices", "requests"))
    text += std::format("{}={} ", json::get_string(each, "name"),
                        *json::get_int(each, "exactly", "count"));
  EXPECT_EQ(text, "container-0-request-0=1 container-3-request-1=2 container-2-request-0=3 ");
  text.clear();
  for (const json::Value& each : *json::get_array(made.status, "requestMappings"))
    text += std::format("{}:{} ", json::get_string(each, "containerName"),
                        json::get_string(each, "requestName")[10]);
  EXPECT_EQ(text, "side:0 i1:3 i2:3 main:3 i1:2 i2:2 ");
}

}  // namespace
}  // namespace tripod::scheduler
