#include "firmware/controllers/endpoints/endpoints.h"

#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

struct EndpointsTest : ClusterTest {
  void service(std::string_view ports =
                   R"([{"name":"http","port":80,"targetPort":"web","protocol":"TCP"}])") {
    api.put("services",
            parse(std::format(
                R"({{"metadata":{{"name":"web","namespace":"default","labels":{{"tier":"x"}}}},
      "spec":{{"selector":{{"app":"web"}},"clusterIP":"10.96.0.9","ports":{}}}}})",
                ports)));
  }
  void pod(std::string_view name, std::string_view ip, bool ready) {
    api.put("pods",
            parse(std::format(
                R"({{"metadata":{{"name":"{}","namespace":"default","labels":{{"app":"web"}}}},
      "spec":{{"nodeName":"n","containers":[{{"name":"c","ports":[{{"name":"web",
        "containerPort":8080}}]}}]}},
      "status":{{"phase":"Running","podIP":"{}","conditions":[{{"type":"Ready",
        "status":"{}"}}]}}}})",
                name, ip, ready ? "True" : "False")));
  }
  std::string addresses(std::string_view list) {
    const json::Value* object = api.find("endpoints", "default/web");
    const json::Array* subsets = object ? json::get_array(*object, "subsets") : nullptr;
    std::string text;
    for (std::size_t i = 0; subsets && i < subsets->size(); ++i) {
      const json::Array* all = json::get_array((*subsets)[i], list);
      for (std::size_t j = 0; all && j < all->size(); ++j) {
        const json::Array* ports = json::get_array((*subsets)[i], "ports");
        text += std::format("{}:{} ", json::get_string((*all)[j], "ip"),
                            json::get_int((*ports)[0], "port").value_or(0));
      }
    }
    return text;
  }
};

TEST_F(EndpointsTest, a_target_port_may_name_a_port_of_a_sidecar) {
  service();
  api.put("pods", parse(R"({"metadata":{"name":"a","namespace":"default","labels":{"app":"web"}},
    "spec":{"containers":[{"name":"c"}],"initContainers":[
      {"name":"once","ports":[{"name":"web","containerPort":1}]},
      {"name":"proxy","restartPolicy":"Always","ports":[{"name":"web","containerPort":8443}]}]},
    "status":{"phase":"Running","podIP":"10.0.0.1",
              "conditions":[{"type":"Ready","status":"True"}]}})"));
  start();
  ASSERT_TRUE(loop.run_until([&] { return api.list("endpointslices").size() == 1; }, 30s));
  EXPECT_EQ(addresses("addresses"), "10.0.0.1:8443 ");
  EXPECT_EQ(json::serialize(*json::find(api.list("endpointslices")[0], "ports")),
            R"([{"name":"http","port":8443,"protocol":"TCP"}])");
}

TEST_F(EndpointsTest, follow_the_pods_of_the_service) {
  service();
  pod("a", "10.0.0.1", true);
  pod("b", "10.0.0.2", false);
  start();
  ASSERT_TRUE(loop.run_until([&] { return addresses("addresses") == "10.0.0.1:8080 "; }, 30s));
  EXPECT_EQ(addresses("notReadyAddresses"), "10.0.0.2:8080 ");
  ASSERT_TRUE(loop.run_until([&] { return api.list("endpointslices").size() == 1; }, 10s));
  const json::Value slice = api.list("endpointslices")[0];
  EXPECT_EQ(kube::label(slice, "kubernetes.io/service-name"), "web");
  EXPECT_EQ(json::get_array(slice, "endpoints")->size(), 2U);
  EXPECT_EQ(json::get_string(slice, "addressType"), "IPv4");
  api.modify("pods", "default/b", [](json::Value& object) {
    json::set(object, {"spec", "hostname"}, "first");
    json::set(object, {"spec", "subdomain"}, "web");
  });
  ASSERT_TRUE(loop.run_until(
      [&] { return json::serialize(api.list("endpoints")[0]).contains(R"("hostname":"first")"); },
      30s))
      << "DNS finds it by that name";
  EXPECT_EQ(json::get_int((*json::get_array(slice, "ports"))[0], "port"), 8080);
  api.modify("pods", "default/b", [&](json::Value& object) {
    kube::set_condition(object, {"Ready", "True", {}, {}}, loop.wall_now());
  });
  ASSERT_TRUE(loop.run_until(
      [&] { return addresses("addresses") == "10.0.0.1:8080 10.0.0.2:8080 "; }, 30s));
  api.remove("pods", "default/a");
  ASSERT_TRUE(loop.run_until([&] { return addresses("addresses") == "10.0.0.2:8080 "; }, 30s));
  api.remove("services", "default/web");
  ASSERT_TRUE(loop.run_until(
      [&] { return api.list("endpoints").empty() && api.list("endpointslices").empty(); }, 30s));
}

TEST_F(EndpointsTest, of_a_service_without_pods_are_empty_and_left_alone_without_selector) {
  service();
  api.put(
      "services",
      parse(
          R"({"metadata":{"name":"manual","namespace":"default"},"spec":{"ports":[{"port":1}]}})"));
  api.put("endpoints",
          parse(
              R"({"metadata":{"name":"manual","namespace":"default"},"subsets":[{"addresses":[
        {"ip":"1.2.3.4"}]}]})"));
  start();
  ASSERT_TRUE(loop.run_until([&] { return api.find("endpoints", "default/web") != nullptr; }, 30s));
  EXPECT_EQ(json::find(*api.find("endpoints", "default/web"), "subsets"), nullptr);
  loop.run_for(5s);
  EXPECT_TRUE(json::get_array(*api.find("endpoints", "default/manual"), "subsets") != nullptr);
  api.writes.clear();
  loop.run_for(60s);
  for (const std::string& write : api.writes) EXPECT_TRUE(write.contains("/leases/")) << write;
}

TEST_F(EndpointsTest, endpoints_without_a_selector_are_mirrored) {
  api.put("services", parse(R"({"metadata":{"name":"db","namespace":"default"},
    "spec":{"ports":[{"port":5432}]}})"));
  api.put("endpoints", parse(R"({"metadata":{"name":"db","namespace":"default","labels":{"a":"b"}},
    "subsets":[{"addresses":[{"ip":"10.1.2.3"},{"ip":"fd00::1"}],"ports":[{"port":5432}]}]})"));
  start();
  ASSERT_TRUE(loop.run_until([&] { return api.list("endpointslices").size() == 2; }, 30s));
  const json::Value slice = api.list("endpointslices")[0];
  EXPECT_EQ(kube::label(slice, "kubernetes.io/service-name"), "db");
  EXPECT_EQ(kube::label(slice, "a"), "b");
  api.modify("endpoints", "default/db", [](json::Value& object) {
    json::set(object, {"subsets"},
              json::Array{json::Object{{"addresses", json::Array{json::Object{{"ip", "9.9.9.9"}}}},
                                       {"ports", json::Array{json::Object{{"port", 5432}}}}}});
  });
  ASSERT_TRUE(loop.run_until([&] { return api.list("endpointslices").size() == 1; }, 30s));
  EXPECT_EQ(json::Value((*json::get_array(api.list("endpointslices")[0], "endpoints"))[0])
                .as_object()["addresses"]
                .as_array()[0],
            "9.9.9.9");
  api.remove("endpoints", "default/db");
  ASSERT_TRUE(loop.run_until([&] { return api.list("endpointslices").empty(); }, 30s));
}

TEST_F(EndpointsTest, a_namespace_that_ends_is_not_asked_again) {
  service();
  int asked = 0;
  api.refusal = "unable to create new content in namespace default because it is being terminated";
  api.intercept = [&](const http::RequestHead& head) {
    const bool is_ours =
        head.method == "POST" && head.path.contains("/namespaces/default/endpoint");
    asked += is_ours;
    return is_ours ? 403 : 0;
  };
  start();
  loop.run_for(60s);
  EXPECT_GE(asked, 1);
  EXPECT_LE(asked, 3) << "no retries, only news of the service";
}

TEST_F(EndpointsTest, a_service_that_prefers_short_ways_gives_hints) {
  add_node("n", R"({"topology.kubernetes.io/zone":"attic"})");
  service();
  pod("a", "10.0.0.1", true);
  start();
  const auto endpoint = [&] {
    const std::vector<json::Value> slices = api.list("endpointslices");
    const json::Array* all = slices.empty() ? nullptr : json::get_array(slices[0], "endpoints");
    return all && !all->empty() ? (*all)[0] : json::Value();
  };
  ASSERT_TRUE(loop.run_until([&] { return json::get_string(endpoint(), "zone") == "attic"; }, 30s));
  EXPECT_EQ(json::find(endpoint(), "hints"), nullptr);
  api.modify("services", "default/web", [](json::Value& object) {
    json::set(object, {"spec", "trafficDistribution"}, "PreferSameNode");
  });
  ASSERT_TRUE(loop.run_until([&] { return json::get_object(endpoint(), "hints"); }, 30s));
  EXPECT_EQ(json::serialize(*json::find(endpoint(), "hints")),
            R"({"forZones":[{"name":"attic"}],"forNodes":[{"name":"n"}]})");
}

/// `zones` has a letter for each ready endpoint; the answer has the zone that each serves.
std::string served(std::string_view zones, const ZoneShares& shares) {
  json::Array endpoints;
  for (const char zone : zones) {
    endpoints.push_back(json::Object{{"zone", zone == '-' ? "" : std::string(1, zone)},
                                     {"conditions", json::Object{{"ready", true}}}});
  }
  std::vector<json::Value> slices;
  slices.emplace_back(json::Object{{"addressType", "IPv4"}, {"endpoints", endpoints}});
  if (const auto added = add_zone_hints(slices, "IPv4", shares); !added)
    return added.error().message;
  std::string result;
  for (const json::Value& each : *json::get_array(slices[0], "endpoints"))
    result += json::get_string(json::get_array(each, "hints", "forZones")->at(0), "name");
  return result;
}

TEST(ZoneHints, follow_the_cpu_of_the_zones_unless_an_endpoint_would_be_overloaded) {
  const ZoneShares even{{"a", 0.5}, {"b", 0.5}};
  EXPECT_EQ(served("aabb", even), "aabb");
  EXPECT_EQ(served("aaaa", even), "aabb");
  EXPECT_EQ(served("aaaabbb", even), "aaaabbb");
  EXPECT_EQ(served("aabb", {{"a", 0.75}, {"b", 0.25}}), "aaba");
  EXPECT_EQ(served("a", even), "Insufficient number of endpoints (1 endpoints, 2 zones)");
  EXPECT_TRUE(served("aab", even).ends_with("overload threshold (3 endpoints, 2 zones)"));
  EXPECT_EQ(served("a-", even), "One or more endpoints do not have a zone specified");
  EXPECT_TRUE(served("ab", {}).starts_with("Insufficient Node information"));
}

TEST_F(EndpointsTest, automatic_hints_come_and_go_with_the_nodes) {
  const auto node = [&](std::string_view name, std::string_view labels) {
    add_node(name, labels);
    api.modify("nodes", name, [](json::Value& object) {
      json::set(object, {"status", "allocatable", "cpu"}, "4");
    });
  };
  const auto hints = [&] { return json::serialize(api.list("endpointslices").at(0)); };
  node("n", R"({"topology.kubernetes.io/zone":"attic"})");
  node("board", R"({"node-role.kubernetes.io/control-plane":""})");
  service();
  api.modify("services", "default/web", [](json::Value& object) {
    kube::set_annotation(object, "service.kubernetes.io/topology-mode", "Auto");
    json::set(object, {"spec", "trafficDistribution"}, "PreferSameNode");
  });
  pod("a", "10.0.0.1", true);
  pod("b", "10.0.0.2", true);
  start();
  ASSERT_TRUE(loop.run_until([&] { return count_events("TopologyAwareHintsDisabled") > 0; }, 30s));
  EXPECT_FALSE(hints().contains("hints"));
  node("m", R"({"topology.kubernetes.io/zone":"cellar"})");
  ASSERT_TRUE(loop.run_until([&] { return count_events("TopologyAwareHintsEnabled") > 0; }, 30s));
  EXPECT_TRUE(hints().contains(R"("hints":{"forZones":[{"name":"attic"}]})")) << hints();
  EXPECT_TRUE(hints().contains(R"("hints":{"forZones":[{"name":"cellar"}]})")) << hints();
  api.modify("nodes", "m", [](json::Value& board) {
    kube::set_label(board, "node-role.kubernetes.io/control-plane", "");
    json::set(board, {"status", "nodeInfo", "kubeletVersion"}, "v1.36.3+tripod");
  });
  loop.run_for(30s);
  EXPECT_TRUE(hints().contains("cellar\"}]")) << "a board runs pods beside its control plane";
  api.remove("nodes", "m");
  ASSERT_TRUE(loop.run_until([&] { return !hints().contains("hints"); }, 30s));
}

TEST(EndpointSlices, are_cut_at_the_maximum_and_keep_their_names) {
  const json::Value service = *json::parse(
      R"({"metadata":{"name":"s","namespace":"d","uid":"u"},"spec":{"ports":[{"port":80}]}})");
  std::vector<kube::ObjectPtr> pods;
  for (int i = 0; i < 5; ++i) {
    pods.push_back(std::make_shared<const json::Value>(*json::parse(
        std::format(R"({{"metadata":{{"name":"p{0}"}},"status":{{"podIP":"10.0.0.{0}"}}}})", i))));
  }
  auto slices = make_endpoint_slices(service, pods, {}, 2);
  ASSERT_EQ(slices.size(), 3U);
  EXPECT_EQ(kube::name_of(slices[2]), kube::name_of(make_endpoint_slices(service, pods, {}, 2)[2]));
  EXPECT_NE(kube::name_of(slices[0]), kube::name_of(slices[1]));
}

TEST_F(EndpointsTest, carry_the_app_protocol_and_may_publish_pods_that_are_not_ready) {
  service(R"([{"port":80,"appProtocol":"kubernetes.io/h2c"}])");
  api.modify("services", "default/web", [](json::Value& object) {
    json::set(object, {"spec", "publishNotReadyAddresses"}, true);
  });
  pod("a", "10.0.0.1", false);
  start();
  ASSERT_TRUE(loop.run_until([&] { return api.list("endpointslices").size() == 1; }, 30s));
  EXPECT_EQ(addresses("addresses"), "10.0.0.1:80 ");
  const json::Value slice = api.list("endpointslices")[0];
  EXPECT_TRUE(json::get_bool(json::get_array(slice, "endpoints")->at(0), "conditions", "ready"));
  EXPECT_EQ(json::get_string(json::get_array(slice, "ports")->at(0), "appProtocol"),
            "kubernetes.io/h2c");
}

}  // namespace
}  // namespace tripod::controllers
