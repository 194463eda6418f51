#include <gtest/gtest.h>

#include "firmware/kubelet/doors/logs.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/probing/count.h"

namespace tripod::kubelet {
namespace {

TEST(Admission, two_pods_do_not_get_one_host_port) {
  const auto pod = [](std::string_view port) {
    return json::parse(std::format(R"({{"spec":{{"containers":[{{"ports":[{}]}}]}}}})", port))
        .value();
  };
  const json::Value here = pod(R"({"hostPort":80,"protocol":"TCP","hostIP":"10.0.0.1"})");
  EXPECT_TRUE(share_host_port(here, here));
  EXPECT_TRUE(share_host_port(here, pod(R"({"hostPort":80,"protocol":"TCP"})")));
  EXPECT_FALSE(share_host_port(here, pod(R"({"hostPort":80,"protocol":"UDP"})")));
  EXPECT_FALSE(
      share_host_port(here, pod(R"({"hostPort":80,"protocol":"TCP","hostIP":"10.0.0.2"})")));
  const json::Value without = pod(R"({"containerPort":80,"protocol":"TCP"})");
  EXPECT_FALSE(share_host_port(without, without));
}

std::string refusal(std::string_view spec) {
  const kube::Amounts used{{"pods", kube::Quantity::from_int(2)},
                           {"cpu", kube::Quantity::from_milli(1500)}};
  const json::Value all = json::parse(R"({"cpu":"2","memory":"1Gi","pods":"110"})").value();
  const auto found = refusal_of(json::Object{{"spec", json::parse(spec).value()}}, used, &all);
  return found ? std::format("{}: {}", found->reason, found->message) : "";
}

TEST(Admission, takes_what_there_is_room_for) {
  EXPECT_EQ(refusal(R"({"containers":[{"resources":{"requests":{"cpu":"500m"}}}]})"), "");
  EXPECT_EQ(refusal(R"({"containers":[{"resources":{"requests":{"cpu":"501m"}}}]})"),
            "OutOfcpu: Node didn't have enough resource: cpu, requested: 501, used: 1500, "
            "capacity: 2000");
  EXPECT_EQ(refusal(R"({"os":{"name":"windows"}})"),
            "PodOSNotSupported: Failed to admit pod as the OS field doesn't match node OS");
}

TEST(Admission, lets_pods_set_only_what_is_theirs) {
  const auto with = [](std::string_view name, std::string_view more = "") {
    return refusal(
        std::format(R"({{"securityContext":{{"sysctls":[{{"name":"{}"}}]}}{}}})", name, more));
  };
  EXPECT_EQ(with("net.ipv4.tcp_syncookies"), "");
  EXPECT_EQ(with("kernel/shm_rmid_forced"), "");
  EXPECT_EQ(with("kernel.msgmax"),
            "SysctlForbidden: forbidden sysctl: \"kernel.msgmax\" not allowlisted");
  EXPECT_EQ(with("net.ipv4.tcp_syncookies", R"(,"hostNetwork":true)"),
            "SysctlForbidden: forbidden sysctl: \"net.ipv4.tcp_syncookies\" not allowed with host "
            "net enabled");
}

TEST(Probe, counts_in_a_row) {
  ProbeCount count({.successes = 1, .failures = 2});
  EXPECT_EQ(count.add(false), std::nullopt);
  EXPECT_EQ(count.add(true), true);
  EXPECT_EQ(count.add(false), std::nullopt);
  EXPECT_EQ(count.add(false), false);
}

TEST(Log, line_is_read_as_runtimes_write_it) {
  const auto line = parse_log_line("2026-12-23T05:10:41.1Z stderr P a b ");
  ASSERT_TRUE(line);
  EXPECT_EQ(line->time, "2026-12-23T05:10:41.1Z");
  EXPECT_EQ(line->stream, "stderr");
  EXPECT_FALSE(line->whole);
  EXPECT_EQ(line->text, "a b ");
  EXPECT_FALSE(parse_log_line("nothing"));
}

}  // namespace
}  // namespace tripod::kubelet
