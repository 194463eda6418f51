#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/object.h"
#include "firmware/kubelet/guard/eviction.h"
#include "firmware/kubelet/guard/write_limits.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/usage/pages.h"

namespace tripod::kubelet {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t mebibyte = 1024 * 1024;

PodSample sample(std::string_view name, std::string_view spec = "{}") {
  const auto text = std::format(R"({{"metadata":{{"name":"{}"}},"spec":{}}})", name, spec);
  return {.pod = std::make_shared<const json::Value>(json::parse(text).value()),
          .group = std::string(name)};
}

std::string first_shortage(const Vitals& vitals) {
  const auto all = shortages_of(vitals);
  return all.empty() ? "" : all.front().eviction.message;
}

TEST(Shortage, of_memory_begins_later_on_small_boards) {
  const auto is_short = [](std::uint64_t memory, std::uint64_t free) {
    return pressure_of(shortages_of({memory * mebibyte, free * mebibyte})).memory;
  };
  EXPECT_TRUE(is_short(4096, 99));
  EXPECT_FALSE(is_short(4096, 101));
  EXPECT_TRUE(is_short(256, 25));
  EXPECT_FALSE(is_short(256, 60));
}

TEST(Shortage, says_what_is_low) {
  EXPECT_EQ(first_shortage({}), "");
  EXPECT_EQ(first_shortage({.disk = {.total_bytes = 400 * mebibyte, .free_bytes = 50 * mebibyte}}),
            "The node was low on resource: ephemeral-storage. Threshold quantity: 64Mi, available: "
            "50Mi. ");
  EXPECT_EQ(first_shortage({.disk = {.total_inodes = 1000, .free_inodes = 49}}),
            "The node was low on resource: inodes. Threshold quantity: 50, available: 49. ");
  EXPECT_EQ(
      first_shortage({.all_pods = {.processes = 990}, .all_pods_limits = {.processes = 1000}}),
      "The node was low on resource: pids. Threshold quantity: 50, available: 10. ");
  EXPECT_EQ(first_shortage({.all_pods = {.memory_bytes = 780 * mebibyte},
                            .all_pods_limits = {.memory_bytes = 800 * mebibyte}}),
            "The node was low on resource: memory. Threshold quantity: 32Mi, available: 20Mi. ");
}

TEST(Eviction, takes_who_took_more_than_it_asked_for) {
  const auto pod = [](std::string_view name, int requested, std::uint64_t used, int priority = 0) {
    PodSample one = sample(
        name,
        std::format(
            R"({{"priority":{},"containers":[{{"resources":{{"requests":{{"memory":"{}"}}}}}}]}})",
            priority, requested));
    one.use.memory_bytes = used;
    return one;
  };
  const auto victim = [](const std::vector<PodSample>& pods) {
    const PodSample* chosen = choose_victim(pods, Shortage::Kind::memory);
    return chosen == nullptr ? "none" : chosen->group;
  };
  const std::vector all{pod("modest", 100, 90), pod("greedy", 10, 50), pod("greedier", 10, 80),
                        pod("dear", 0, 500, 9), pod("critical", 0, 900, 2'000'000'000)};
  EXPECT_EQ(victim(all), "greedier");
  EXPECT_EQ(victim({all[0], all[3]}), "dear");
  EXPECT_EQ(victim({all[0], all[4]}), "modest");
  EXPECT_EQ(victim({all[4]}), "none");
}

TEST(Shortage, begins_at_the_thresholds_of_the_settings) {
  const auto is_short = [](std::vector<std::string> entries, std::uint64_t free) {
    return !shortages_of(
                {.disk = {.total_bytes = 10'000 * mebibyte, .free_bytes = free * mebibyte}},
                parse_thresholds(entries).value())
                .empty();
  };
  EXPECT_TRUE(is_short({"memory.available<1Gi"}, 999));
  EXPECT_FALSE(is_short({"nodefs.available<2.5%"}, 251));
  EXPECT_TRUE(is_short({"nodefs.available < 2.5%"}, 249));
  EXPECT_TRUE(is_short({"nodefs.available<1%", "imagefs.available<2Gi"}, 2000));
  EXPECT_FALSE(is_short({"nodefs.available<900Gi"}, 5000)) << "no eviction could meet it";
  EXPECT_EQ(
      impossible_thresholds({.memory_bytes = 1024 * mebibyte},
                            parse_thresholds({"memory.available<1Gi", "pid.available<5"}).value())
          .size(),
      1U);
  EXPECT_TRUE(is_short({"nodefs.available<0%"}, 63)) << "etcd needs room";
  for (const char* entry :
       {"5%", "disk<5%", "nodefs.available>5%", "nodefs.available<", "nodefs.available<-1",
        "nodefs.available<100%", "nodefs.available<5k%", "memory.available<100m"})
    EXPECT_FALSE(parse_thresholds({entry})) << entry;
  EXPECT_FALSE(parse_thresholds({"pid.available<1", "pid.available<2"}));
}

TEST(Eviction, spares_a_pod_that_would_free_next_to_nothing) {
  std::vector pods{sample("dns")};
  pods[0].volumes = {{.name = "v", .use = {mebibyte}}};
  EXPECT_EQ(choose_victim(pods, Shortage::Kind::disk, 200 * mebibyte), nullptr);
  EXPECT_NE(choose_victim(pods, Shortage::Kind::disk, 100 * mebibyte), nullptr);
}

TEST(Eviction, holds_limits_on_disk_use) {
  PodSample pod = sample("p", R"({
      "containers":[{"name":"a","resources":{"limits":{"ephemeral-storage":"1Mi"}}},
                    {"name":"b","resources":{"limits":{"ephemeral-storage":"9Mi"}}}],
      "volumes":[{"name":"v","emptyDir":{"sizeLimit":"8Mi"}}]})");
  EXPECT_TRUE(has_storage_limits(*pod.pod));
  EXPECT_FALSE(has_storage_limits(*sample("q", R"({"volumes":[{"emptyDir":{}}]})").pod));
  pod.containers.resize(2);
  pod.containers[0].name = "a";
  pod.containers[1].name = "b";
  pod.volumes = {{.name = "v", .use = {8 * mebibyte}},
                 {.name = "m", .in_memory = true, .use = {99 * mebibyte}}};
  const auto message = [&] { return exceeded_storage_limit(pod).value_or(Eviction()).message; };
  pod.containers[0].root.bytes = mebibyte;
  EXPECT_EQ(message(), "");
  pod.containers[0].logs.bytes = 1;
  EXPECT_EQ(message(), "Container a exceeded its local ephemeral storage limit \"1Mi\". ");
  pod.containers[1].root.bytes = mebibyte;
  EXPECT_EQ(message(),
            "Pod ephemeral local storage usage exceeds the total limit of containers 10Mi. ");
  ++pod.volumes[0].use.bytes;
  EXPECT_EQ(message(), "Usage of EmptyDir volume \"v\" exceeds the limit \"8Mi\". ");
}

TEST(Pressure, keeps_new_pods_away) {
  const auto refusal = [](Pressure pressure, std::string_view pod) {
    return refusal_under(pressure, json::parse(pod).value()).value_or(Reason()).message;
  };
  EXPECT_EQ(refusal({}, "{}"), "");
  EXPECT_EQ(refusal({.disk = true}, "{}"), "The node had condition: [DiskPressure]. ");
  EXPECT_EQ(refusal({.disk = true}, R"({"spec":{"priority":2000000000}})"), "");
  EXPECT_EQ(refusal({.memory = true}, R"({"status":{"qosClass":"Burstable"}})"), "");
  EXPECT_NE(refusal({.memory = true}, R"({"status":{"qosClass":"BestEffort"}})"), "");
}

TEST(Limits, of_processes_and_memory_follow_the_machine_or_the_options) {
  os::MachineFacts machine;
  machine.memory_bytes = 1024 * mebibyte;
  machine.threads_max = 7'000;
  Options options;
  const PodSample pod = sample("p");
  EXPECT_EQ(pod_limits(*pod.pod, options, machine).processes, 1'750U);
  EXPECT_EQ(all_pods_limits(options, machine).memory_bytes, 832 * mebibyte);
  options.pod_max_pids = 100;
  options.kube_reserved_memory = "2Gi";
  EXPECT_EQ(pod_limits(*pod.pod, options, machine).processes, 100U);
  EXPECT_EQ(all_pods_limits(options, machine).memory_bytes, 16 * mebibyte);
}

/// A card that takes 10 MB a second, and a pod that would write 100.
TEST(WriteLimits, leave_the_card_idle_half_of_the_time_and_end) {
  constexpr std::uint64_t card = 10'000'000;
  WriteLimits limits;
  os::DiskFacts disk{.device = "179:0"};
  WriteLimits::Written written{{"writer", 0}, {"quiet", 0}};
  std::map<std::string, std::uint64_t> set;
  MonotonicTime now = MonotonicTime() + 1h;
  const auto second = [&](std::uint64_t wanted) {
    const std::uint64_t bytes = std::min({wanted, card, set["writer"] == 0 ? card : set["writer"]});
    written["writer"] += bytes;
    written["quiet"] += 20'000;
    disk.writes += bytes / 500'000 + 1;
    disk.busy_ms += bytes * 1000 / card;
    disk.write_wait_ms += bytes * 1000 / card;
    if (!limits.observe(now += 1s, disk, written["writer"] + written["quiet"])) return;
    for (const auto& change : limits.adjust(written)) set[change.group] = change.bytes_per_second;
  };
  for (int i = 0; i < 5; ++i) second(10 * card);
  const std::uint64_t before = disk.busy_ms;
  for (int i = 0; i < 1000; ++i) second(10 * card);
  EXPECT_LT(disk.busy_ms - before, 500'000U);
  EXPECT_GT(disk.busy_ms - before, 250'000U) << "it still gets its work done";
  EXPECT_EQ(set["quiet"], 0U);
  for (int i = 0; i < 601; ++i) second(0);
  EXPECT_EQ(set["writer"], 0U);
}

TEST(Summary, has_the_rate_since_the_sample_before) {
  NodeSample node{.name = "board", .at = WallTime() + 100s, .pods = {sample("p")}};
  node.pods[0].containers = {{.name = "c", .id = "1", .started = WallTime() + 90s, .group = "p/1"}};
  os::GroupUse& use = node.pods[0].containers[0].use;
  Summary summary;
  const auto rate = [&] {
    const json::Value page = json::parse(json::serialize(summary.of(node, false))).value();
    return json::as_int(*json::find_pointer(page, "/pods/0/containers/0/cpu/usageNanoCores"));
  };
  use.cpu_ns = 5'000'000'000;
  EXPECT_EQ(rate(), 500'000'000);
  node.at += 2s;
  use.cpu_ns += 200'000'000;
  EXPECT_EQ(rate(), 100'000'000);
  EXPECT_EQ(rate(), 100'000'000) << "asked again at once";
}

TEST(Summary, has_the_pressure_that_the_kernel_reports) {
  NodeSample node{.name = "board"};
  EXPECT_FALSE(json::serialize(Summary().of(node, false)).contains("psi"));
  EXPECT_FALSE(container_metrics(node).contains("pressure"));
  node.use.io_stall = os::PressureStall{.some = {.avg10 = 1.5, .total_us = 2'000'000}, .full = {}};
  const json::Value page = Summary().of(node, false);
  EXPECT_EQ(*json::find(page, "node", "io", "psi", "some", "avg10"), json::Value(1.5));
  EXPECT_TRUE(container_metrics(node).contains(
      R"(container_pressure_io_waiting_seconds_total{container="",id="/",image="",name="",namespace="",pod=""} 2)"));
}

}  // namespace
}  // namespace tripod::kubelet
