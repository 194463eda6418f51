#include <gtest/gtest.h>

#include <random>

#include "firmware/scheduler/devices/allocator.h"
#include "firmware/scheduler/devices/search.h"
#include "platform/base/check.h"

namespace tripod::scheduler {
namespace {

json::Value parse(std::string_view text) {
  auto value = json::parse(text);
  CHECK(value.has_value(), text);
  return *value;
}

constexpr std::string_view driver = "gpu.example.com";

struct Devices : testing::Test {
  Devices() {
    node.read(parse(R"({"metadata":{"name":"n1","labels":{"rack":"a"}},"status":{}})"));
    classes.put(parse(R"({"metadata":{"name":"any"},"spec":{}})"));
    classes.put(parse(R"({"metadata":{"name":"large"},"spec":{
      "selectors":[{"cel":{"expression":
        "device.capacity[\"gpu.example.com\"].memory.compareTo(quantity(\"40Gi\")) >= 0"}}],
      "config":[{"opaque":{"driver":"gpu.example.com","parameters":{"mode":"class"}}}]}})"));
  }

  /// `devices`: the texts of entries without their names, which are d0, d1, ...
  void slice(std::string_view pool, std::vector<std::string_view> devices,
             std::string_view where = R"("nodeName":"n1")", int count = 1) {
    json::Value made = parse(std::format(
        R"({{"metadata":{{"name":"{0}"}},"spec":{{"driver":"{1}",{2},
             "pool":{{"name":"{0}","generation":1,"resourceSliceCount":{3}}}}}}})",
        pool, driver, where, count));
    json::Array& all = json::ensure_array(made, {"spec", "devices"});
    for (std::size_t i = 0; i < devices.size(); ++i) {
      json::Value device = parse(devices[i]);
      json::set(device, {"name"}, json::Value(std::format("d{}", i)));
      all.push_back(std::move(device));
    }
    slices.put(std::move(made));
  }

  /// "request=pool/device" of each result, or why not.
  std::string allocate(std::string_view devices) {
    json::Value claim = parse(R"({"metadata":{"name":"c","namespace":"default"}})");
    json::set(claim, {"spec", "devices"}, parse(devices));
    inventory = std::make_unique<Inventory>(slices.list());
    selectors.forget_devices();
    const kube::ObjectPtr claims[] = {std::make_shared<const json::Value>(std::move(claim))};
    const auto found = allocate_devices({*inventory, classes, selectors, taken}, node, claims);
    if (!found) return found.error();
    if (!*found) return "none";
    last = (**found)[0];
    std::string text;
    const json::Array* results = json::get_array(last, "devices", "results");
    for (const json::Value& each : *results) {
      text += std::format("{}{}={}/{}", text.empty() ? "" : " ", json::get_string(each, "request"),
                          json::get_string(each, "pool"), json::get_string(each, "device"));
    }
    return text;
  }

  NodeInfo node;
  kube::Store classes;
  kube::Store slices;
  Selectors selectors;
  DeviceIds taken;
  std::unique_ptr<Inventory> inventory;
  json::Value last;
};

constexpr std::string_view small = R"({"capacity":{"memory":{"value":"16Gi"}}})";
constexpr std::string_view big = R"({"capacity":{"memory":{"value":"80Gi"}}})";

TEST_F(Devices, are_chosen_by_class_and_selector) {
  slice("p", {small, big, R"({"attributes":{"model":{"string":"x"}},
                              "capacity":{"memory":{"value":"40Gi"}}})"});
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"large"}}]})"),
            "r=p/d1");
  EXPECT_EQ(json::serialize(*json::find(last, "nodeSelector")),
            R"({"nodeSelectorTerms":[{"matchFields":[{"key":"metadata.name","operator":"In",)"
            R"("values":["n1"]}]}]})");
  EXPECT_EQ(json::serialize(*json::find(last, "devices", "config")),
            R"([{"opaque":{"driver":"gpu.example.com","parameters":{"mode":"class"}},)"
            R"("source":"FromClass"}])");
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","selectors":[
      {"cel":{"expression":"device.attributes[\"gpu.example.com\"].?model.orValue(\"\") == \"x\""}}
      ]}}]})"),
            "r=p/d2");
  EXPECT_TRUE(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","selectors":[
      {"cel":{"expression":"device.attributes[\"gpu.example.com\"].model == \"x\""}}]}}]})")
                  .starts_with("claim default/c: selector #0: on device gpu.example.com/p/d0: CEL "
                               "runtime error: no such key: model"));
}

TEST_F(Devices, a_request_for_all_leaves_out_those_without_its_capacity) {
  slice("p", {small, big, "{}", R"({"allowMultipleAllocations":true,"capacity":{"memory":{
      "value":"80Gi","requestPolicy":{"default":"1Gi","validValues":["1Gi"]}}}})"});
  const auto all_with = [&](std::string_view memory) {
    return allocate(std::format(R"({{"requests":[{{"name":"r","exactly":{{"deviceClassName":"any",
      "allocationMode":"All","capacity":{{"requests":{{"memory":"{}"}}}}}}}}]}})",
                                memory));
  };
  EXPECT_EQ(all_with("1Gi"), "r=p/d0 r=p/d1 r=p/d3");
  EXPECT_EQ(all_with("40Gi"), "r=p/d1");
  EXPECT_EQ(all_with("90Gi"), "none");
}

TEST_F(Devices, selectors_of_a_pod_share_one_budget_of_steps) {
  slice("p", std::vector<std::string_view>(128, small));
  const auto with_loops = [&](int depth) {
    std::string expression = "device.driver != 'other'";
    for (int level = 0; level < depth; ++level)
      expression = std::format("[0,1,2,3,4,5,6,7,8,9].all(i{}, {})", level, expression);
    return allocate(std::format(R"({{"requests":[{{"name":"r","exactly":{{"deviceClassName":"any",
      "selectors":[{{"cel":{{"expression":"!{}"}}}}]}}}}]}})",
                                expression));
  };
  EXPECT_EQ(with_loops(1), "none");
  EXPECT_EQ(with_loops(4), "timed out trying to allocate devices");
}

TEST_F(Devices, are_given_once_but_for_those_who_only_look) {
  slice("p", {small, small, small});
  taken = {"gpu.example.com/p/d0"};
  EXPECT_EQ(
      allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","count":2}}]})"),
      "r=p/d1 r=p/d2");
  EXPECT_EQ(
      allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","count":3}}]})"),
      "none");
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any",
      "allocationMode":"All"}}]})"),
            "none");
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any",
      "allocationMode":"All","adminAccess":true}}]})"),
            "r=p/d0 r=p/d1 r=p/d2");
}

TEST_F(Devices, the_first_alternative_that_fits_is_taken) {
  slice("p", {small, small, big});
  constexpr std::string_view wish = R"({"requests":[{"name":"r","firstAvailable":[
      {"name":"one","deviceClassName":"large"},
      {"name":"two","deviceClassName":"any","count":2}]}]})";
  EXPECT_EQ(allocate(wish), "r/one=p/d2");
  taken = {"gpu.example.com/p/d2"};
  EXPECT_EQ(allocate(wish), "r/two=p/d0 r/two=p/d1");
}

TEST_F(Devices, of_one_claim_may_have_to_share_an_attribute_or_must_not) {
  slice("p", {R"({"attributes":{"bus":{"int":1}}})", R"({"attributes":{"bus":{"int":2}}})",
              R"({"attributes":{"bus":{"int":2}}})"});
  const auto with = [&](std::string_view constraint) {
    return allocate(
        std::format(R"({{"requests":[{{"name":"a","exactly":{{"deviceClassName":"any"}}}},
      {{"name":"b","exactly":{{"deviceClassName":"any"}}}}],
      "constraints":[{{"{}":"gpu.example.com/bus"}}]}})",
                    constraint));
  };
  EXPECT_EQ(with("matchAttribute"), "a=p/d1 b=p/d2");
  EXPECT_EQ(with("distinctAttribute"), "a=p/d0 b=p/d1");
}

TEST_F(Devices, with_taints_go_to_those_who_tolerate_them) {
  slice("p", {R"({"taints":[{"key":"broken","effect":"NoSchedule"}]})"});
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any"}}]})"), "none");
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any",
      "tolerations":[{"key":"broken","operator":"Exists"}]}}]})"),
            "r=p/d0");
}

TEST_F(Devices, that_are_parts_of_one_take_from_its_counters) {
  constexpr std::string_view half = R"({"consumesCounters":[{"counterSet":"card","counters":{
      "memory":{"value":"40Gi"}}}]})";
  slice("p", {half, half, half}, R"("nodeName":"n1")", 2);
  slices.put(parse(R"({"metadata":{"name":"p-counters"},"spec":{"driver":"gpu.example.com",
      "nodeName":"n1","pool":{"name":"p","generation":1,"resourceSliceCount":2},
      "sharedCounters":[{"name":"card","counters":{"memory":{"value":"80Gi"}}}]}})"));
  EXPECT_EQ(
      allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","count":2}}]})"),
      "r=p/d0 r=p/d1");
  EXPECT_EQ(
      allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","count":3}}]})"),
      "none");
}

TEST_F(Devices, that_are_shared_give_what_their_policy_allows) {
  const auto share = [&](std::string_view policy, std::string_view wanted) {
    const std::string device = std::format(R"({{"allowMultipleAllocations":true,
      "capacity":{{"memory":{{"value":"16Gi","requestPolicy":{}}}}}}})",
                                           policy);
    slice("p", {device});
    const std::string answer = allocate(std::format(R"({{"requests":[{{"name":"r","exactly":{{
      "deviceClassName":"any","capacity":{{"requests":{{{}}}}}}}}}]}})",
                                                    wanted));
    if (answer == "none") return answer;
    const json::Value& result = json::get_array(last, "devices", "results")->at(0);
    EXPECT_EQ(json::get_string(result, "shareID").size(), 36U);
    return std::string(json::get_string(result, "consumedCapacity", "memory"));
  };
  constexpr std::string_view range =
      R"({"default":"3Gi","validRange":{"min":"1Gi","step":"2Gi","max":"7Gi"}})";
  constexpr std::string_view values = R"({"default":"1Gi","validValues":["1Gi","4Gi"]})";
  EXPECT_EQ(share("{}", ""), "16Gi");
  EXPECT_EQ(share("{}", R"("memory":"17Gi")"), "none");
  EXPECT_EQ(share(range, ""), "3Gi");
  EXPECT_EQ(share(range, R"("memory":"1Mi")"), "1Gi");
  EXPECT_EQ(share(range, R"("memory":"4Gi")"), "5Gi");
  EXPECT_EQ(share(range, R"("memory":"8Gi")"), "none");
  EXPECT_EQ(share(values, R"("memory":"2Gi")"), "4Gi");
  EXPECT_EQ(share(values, R"("memory":"5Gi")"), "none");
}

TEST_F(Devices, that_are_shared_serve_several_requests_of_a_claim) {
  constexpr std::string_view link = R"({"allowMultipleAllocations":true,
    "capacity":{"rate":{"value":"10","requestPolicy":{"default":"4"}}}})";
  slice("p", {link, link});
  EXPECT_EQ(allocate(R"({"requests":[{"name":"a","exactly":{"deviceClassName":"any"}},
      {"name":"b","exactly":{"deviceClassName":"any"}},
      {"name":"c","exactly":{"deviceClassName":"any"}}]})"),
            "a=p/d0 b=p/d0 c=p/d1");
}

TEST_F(Devices, that_have_to_be_prepared_come_last) {
  slice("p", {R"({"bindingConditions":["Attached"]})", small});
  EXPECT_EQ(
      allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any","count":2}}]})"),
      "r=p/d1 r=p/d0");
}

TEST_F(Devices, of_pools_that_change_or_are_elsewhere_are_not_given) {
  slice("half", {small}, R"("nodeName":"n1")", 2);
  slice("there", {small}, R"("nodeName":"n2")");
  constexpr std::string_view one =
      R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any"}}]})";
  EXPECT_EQ(allocate(one), "none");
  EXPECT_EQ(allocate(R"({"requests":[{"name":"r","exactly":{"deviceClassName":"any",
      "allocationMode":"All"}}]})"),
            "claim default/c, request r: asks for all devices, but resource pool "
            "gpu.example.com/half is currently being updated");
  slice("rack", {small}, R"("nodeSelector":{"nodeSelectorTerms":[{"matchExpressions":[
      {"key":"rack","operator":"In","values":["a"]}]}]})");
  EXPECT_EQ(allocate(one), "r=rack/d0");
  EXPECT_EQ(json::serialize(*json::find(last, "nodeSelector")),
            R"({"nodeSelectorTerms":[{"matchExpressions":[{"key":"rack","operator":"In",)"
            R"("values":["a"]}]}]})");
}

/// Every way to give devices to requests, one after the other.
bool is_possible(const std::vector<int>& buses, std::vector<int> wanted, std::size_t request,
                 std::set<std::size_t> used, bool same_bus) {
  while (request < wanted.size() && wanted[request] == 0) ++request;
  if (request == wanted.size()) return true;
  for (std::size_t i = 0; i < buses.size(); ++i) {
    const bool fits = request % 2 == 0 || buses[i] > 0;  // odd ones want a bus above 0
    const bool agrees = !same_bus || used.empty() || buses[*used.begin()] == buses[i];
    if (used.contains(i) || !fits || !agrees) continue;
    std::vector<int> rest = wanted;
    --rest[request];
    std::set<std::size_t> more = used;
    more.insert(i);
    if (is_possible(buses, rest, request, more, same_bus)) return true;
  }
  return false;
}

TEST_F(Devices, are_found_whenever_there_is_a_way) {
  std::mt19937_64 random(7);
  int found = 0;
  constexpr int rounds = 400;
  for (int round = 0; round < rounds; ++round) {
    std::vector<int> buses;
    std::vector<std::string> texts;
    for (std::size_t i = random() % 5 + 1; i > 0; --i) {
      buses.push_back(static_cast<int>(random() % 3));
      texts.push_back(std::format(R"({{"attributes":{{"bus":{{"int":{}}}}}}})", buses.back()));
    }
    slice("p", std::vector<std::string_view>(texts.begin(), texts.end()));
    std::vector<int> wanted;
    std::string requests;
    for (std::size_t i = 0, count = random() % 3 + 1; i < count; ++i) {
      wanted.push_back(static_cast<int>(random() % 2) + 1);
      requests +=
          std::format(R"({}{{"name":"r{}","exactly":{{"deviceClassName":"any","count":{}{}}}}})",
                      i > 0 ? "," : "", i, wanted.back(),
                      i % 2 == 0 ? "" : R"(,"selectors":[{"cel":{"expression":
                                 "device.attributes[\"gpu.example.com\"].bus > 0"}}])");
    }
    const bool same_bus = random() % 2 == 0;
    const std::string answer = allocate(std::format(
        R"({{"requests":[{}]{}}})", requests,
        same_bus ? R"(,"constraints":[{"matchAttribute":"gpu.example.com/bus"}])" : ""));
    EXPECT_EQ(answer != "none", is_possible(buses, wanted, 0, {}, same_bus)) << answer;
    found += answer != "none";
  }
  EXPECT_GT(found, rounds / 5);
  EXPECT_LT(found, rounds * 4 / 5);
}

}  // namespace
}  // namespace tripod::scheduler
