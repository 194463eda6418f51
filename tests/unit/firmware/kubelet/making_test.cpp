#include <gtest/gtest.h>

#include <chrono>

#include "firmware/kube/values/seconds.h"
#include "firmware/kubelet/guard/memory_budget.h"
#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/making/signals.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/pods/status.h"
#include "firmware/kubelet/probing/count.h"
#include "firmware/kubelet/volumes/files.h"

namespace tripod::kubelet {
namespace {

constexpr std::string_view passwd = "root:x:0:0:root:/root:/bin/sh\nweb:x:101:102::/srv:/bin/sh\n";
constexpr std::string_view groups = "root:x:0:\nweb:x:102:\nmore:x:103:other,web\n";

json::Value parse(std::string_view text) {
  return json::parse(text).value();
}

User user_of(std::string_view pod, std::string_view image_user) {
  return find_user(parse(pod), json::Object(), image_user, {passwd, groups}).value();
}

TEST(User, comes_from_the_image_with_its_groups) {
  const User web = user_of("{}", "web");
  EXPECT_EQ(web.id, 101U);
  EXPECT_EQ(web.group, 102U);
  EXPECT_EQ(web.groups, std::vector<std::uint32_t>{103});
  EXPECT_EQ(web.home, "/srv");
  EXPECT_EQ(user_of("{}", "web:root").group, 0U);
  EXPECT_EQ(user_of("{}", "500:600").group, 600U);
  EXPECT_EQ(user_of("{}", "").id, 0U);
}

TEST(User, of_the_pod_goes_first) {
  const User user = user_of(
      R"({"spec":{"securityContext":{"runAsUser":7,"runAsGroup":8,"fsGroup":9,
          "supplementalGroups":[5]}}})",
      "web");
  EXPECT_EQ(user.id, 7U);
  EXPECT_EQ(user.group, 8U);
  EXPECT_EQ(user.groups, (std::vector<std::uint32_t>{5, 9}));
}

TEST(User, that_may_not_be_root_is_refused) {
  const json::Value pod = parse(R"({"spec":{"securityContext":{"runAsNonRoot":true}}})");
  const auto refused = [&](std::string_view image_user) {
    auto found = find_user(pod, json::Object(), image_user, {passwd, groups});
    return found ? "" : found.error().message;
  };
  EXPECT_EQ(refused(""), "container has runAsNonRoot and image will run as root");
  EXPECT_TRUE(refused("web").contains("non-numeric user (web)"));
  EXPECT_EQ(refused("101"), "");
  EXPECT_TRUE(find_user(json::Object(), json::Object(), "nobody", {passwd, groups})
                  .error()
                  .message.contains("unable to find user nobody"));
}

/// Ten lines of a pod would be a terabyte, in the program that keeps the cluster's state.
TEST(Variables, do_not_become_more_than_a_program_can_have) {
  json::Value container = parse(R"({"env":[{"name":"V0","value":"xxxxxxxxxx"}]})");
  for (int i = 0; i < 6; ++i) {
    std::string value;
    for (int j = 0; j < 100; ++j) value += std::format("$(V{})", i);
    json::ensure_array(container, {"env"})
        .push_back(json::Object{{"name", std::format("V{}", i + 1)}, {"value", value}});
  }
  Variables variables;
  const json::Value pod = json::Object();
  std::ignore = add_own(container, {.pod = pod, .ips = {}, .host_ips = {}}, {}, variables);
  std::size_t bytes = 0;
  for (const std::string& line : variables.lines()) bytes += line.size();
  EXPECT_LT(bytes, 2 * words_bytes_max);
}

TEST(Variables, are_refused_when_they_are_too_many) {
  const kube::ObjectPtr big = std::make_shared<const json::Value>(
      json::Object{{"data", json::Object{{"key", std::string(1024 * 1024, 'x')}}}});
  json::Value container = parse(R"({"env":[]})");
  for (int i = 0; i < 20; ++i) {
    json::ensure_array(container, {"env"})
        .push_back(json::Object{
            {"name", std::format("V{}", i)},
            {"valueFrom",
             json::Object{{"configMapKeyRef", json::Object{{"name", "big"}, {"key", "key"}}}}}});
  }
  Variables variables;
  const json::Value pod = json::Object();
  const auto added = add_own(container, {.pod = pod, .ips = {}, .host_ips = {}},
                             {{{Holder::config_map, "big"}, big}}, variables);
  ASSERT_FALSE(added);
  EXPECT_EQ(added.error(), ErrorCode::too_large);
}

/// It holds up everything else on the board. Whoever looks anew at each place never ends here.
TEST(Variables, are_looked_for_once) {
  std::string text;
  for (int i = 0; i < 500'000; ++i) text += "$(";
  Variables variables;
  EXPECT_EQ(expand(text, variables), text.substr(0, 128 * 1024 + 1));
  for (int i = 0; i < 30'000; ++i) variables.set(std::format("V{}", i), "");
  EXPECT_TRUE(variables.find("V29999"));
}

TEST(Variables, replace_names_in_text) {
  Variables variables;
  variables.set("A", "1");
  variables.set("B", expand("$(A)$(A) $(C) $$(A) $ $(", variables));
  EXPECT_EQ(*variables.find("B"), "11 $(C) $(A) $ $(");
  variables.set("A", "2");
  EXPECT_EQ(variables.lines(), (std::vector<std::string>{"A=2", "B=11 $(C) $(A) $ $("}));
}

TEST(Variables, name_services) {
  Variables variables;
  add_services({std::make_shared<const json::Value>(parse(
                    R"({"metadata":{"name":"my-db"},"spec":{"clusterIP":"10.96.0.7",
                       "ports":[{"name":"sql","port":5432},{"port":80,"protocol":"UDP"}]}})")),
                std::make_shared<const json::Value>(
                    parse(R"({"metadata":{"name":"none"},"spec":{"clusterIP":"None"}})"))},
               variables);
  EXPECT_EQ(*variables.find("MY_DB_SERVICE_HOST"), "10.96.0.7");
  EXPECT_EQ(*variables.find("MY_DB_SERVICE_PORT_SQL"), "5432");
  EXPECT_EQ(*variables.find("MY_DB_PORT"), "tcp://10.96.0.7:5432");
  EXPECT_EQ(*variables.find("MY_DB_PORT_80_UDP_PROTO"), "udp");
  EXPECT_EQ(variables.find("NONE_SERVICE_HOST"), nullptr);
}

TEST(Variables, say_what_is_missing) {
  const json::Value pod = parse(R"({"metadata":{"namespace":"ns"}})");
  const PodFacts facts{.pod = pod, .ips = {}, .host_ips = {}};
  Objects objects;
  objects[{Holder::secret, "s"}] =
      std::make_shared<const json::Value>(parse(R"({"data":{"k":"dg=="}})"));
  const auto told = [&](std::string_view source) {
    Variables variables;
    const json::Value container = parse(
        std::format(R"({{"env":[{{"name":"X","valueFrom":{{"secretKeyRef":{}}}}}]}})", source));
    auto added = add_own(container, facts, objects, variables);
    if (!added) return added.error().message;
    return variables.find("X") == nullptr ? std::string("left out") : *variables.find("X");
  };
  EXPECT_EQ(told(R"({"name":"s","key":"k"})"), "v");
  EXPECT_EQ(told(R"({"name":"s","key":"z"})"), "couldn't find key z in Secret ns/s");
  EXPECT_EQ(told(R"({"name":"t","key":"k"})"), "secret \"t\" not found");
  EXPECT_EQ(told(R"({"name":"t","key":"k","optional":true})"), "left out");
}

TEST(Files, of_a_projected_volume) {
  const json::Value pod = parse(R"({"metadata":{"namespace":"ns","name":"web"}})");
  const json::Value volume = parse(R"({"name":"v","projected":{"defaultMode":256,"sources":[
      {"configMap":{"name":"c","items":[{"key":"a","path":"deep/a","mode":384}]}},
      {"downwardAPI":{"items":[{"path":"name","fieldRef":{"fieldPath":"metadata.name"}}]}},
      {"serviceAccountToken":{"path":"token","expirationSeconds":600}}]}})");
  Objects objects;
  Tokens tokens;
  add_references(volume, objects, tokens);
  ASSERT_EQ(objects.size(), 1U);
  ASSERT_EQ(tokens.size(), 1U);
  EXPECT_EQ(tokens.begin()->first.lifetime_s, 600);
  objects.begin()->second =
      std::make_shared<const json::Value>(parse(R"({"data":{"a":"1","b":"2"}})"));
  tokens.begin()->second = "secret";
  const PodFacts facts{.pod = pod, .ips = {}, .host_ips = {}};
  EXPECT_EQ(files_of(volume, facts, objects, tokens).value(),
            (std::vector<VolumeFile>{
                {"deep/a", "1", 0600}, {"name", "web", 0400}, {"token", "secret", 0400}}));
}

TEST(Names, ask_the_cluster_first) {
  const std::string machines = "search home\nnameserver 192.168.1.1\noptions rotate\n";
  const json::Value pod = parse(R"({"metadata":{"name":"web","namespace":"ns"},"spec":{
      "dnsPolicy":"ClusterFirst","dnsConfig":{"options":[{"name":"ndots","value":"2"}]}}})");
  EXPECT_EQ(resolver_text(pod, {"10.96.0.10"}, "cluster.local", machines),
            "search ns.svc.cluster.local svc.cluster.local cluster.local home\n"
            "nameserver 10.96.0.10\noptions ndots:2\n");
  EXPECT_TRUE(resolver_text(pod, {}, "cluster.local", machines).contains("192.168.1.1"));
  EXPECT_TRUE(resolver_text(pod, {"10.96.0.10"}, "cluster.local", "search .\n")
                  .starts_with("search ns.svc.cluster.local svc.cluster.local cluster.local\n"));
}

TEST(Signals, have_the_names_of_images) {
  EXPECT_EQ(signal_number("SIGQUIT"), 3);
  EXPECT_EQ(signal_number("USR1"), 10);
  EXPECT_EQ(signal_number("9"), 9);
  EXPECT_EQ(signal_number("SIGRTMIN+3"), 37);
  EXPECT_EQ(signal_number(""), 15);
}

class BundleTest : public testing::Test {
 protected:
  Result<json::Value> make(std::string_view pod_text, std::string_view container_text) {
    const json::Value pod = parse(pod_text);
    const json::Value container = parse(container_text);
    const ImageConfig image{.entrypoint = {"/run"}, .arguments = {"a", "b"}};
    const User user{.id = 5};
    const Variables variables;
    const os::MachineFacts machine{.architecture = "amd64"};
    return make_bundle({.pod = pod,
                        .container = container,
                        .image = image,
                        .user = user,
                        .variables = variables,
                        .mounts = {},
                        .root = "/root-of-it",
                        .place = "/place",
                        .group = "/kubepods/pod1/id",
                        .machine = machine});
  }
  std::string command(std::string_view container) {
    return json::serialize(*json::find(*make("{}", container), "process", "args"));
  }
};

TEST_F(BundleTest, joins_the_words_of_pod_and_image) {
  EXPECT_EQ(command("{}"), R"(["/run","a","b"])");
  EXPECT_EQ(command(R"({"args":["c"]})"), R"(["/run","c"])");
  EXPECT_EQ(command(R"({"command":["/other"]})"), R"(["/other"])");
}

TEST_F(BundleTest, refuses_what_this_node_does_not_do) {
  auto refused = make("{}", R"({"securityContext":{"appArmorProfile":{"type":"RuntimeDefault"}}})");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message,
            "the AppArmor profile RuntimeDefault is not supported by this node");
  refused = make(
      "{}",
      R"({"securityContext":{"appArmorProfile":{"type":"Localhost","localhostProfile":"p"}}})");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message,
            "Cannot enforce AppArmor: AppArmor is not enabled on the host");
}

TEST_F(BundleTest, keeps_capabilities_as_asked) {
  const json::Value made =
      make("{}", R"({"securityContext":{"capabilities":{"drop":["ALL"],"add":["NET_ADMIN"]}}})")
          .value();
  EXPECT_EQ(json::serialize(*json::find(made, "process", "capabilities", "bounding")),
            R"(["CAP_NET_ADMIN"])");
  for (const char* set : {"ambient", "inheritable"})
    EXPECT_EQ(json::find(made, "process", "capabilities", set), nullptr) << "would outlast execve";
}

TEST(Resources, are_in_the_units_of_groups) {
  const json::Object made = make_resources(
      json::Object(),
      parse(
          R"({"resources":{"limits":{"cpu":"500m","memory":"64Mi"},"requests":{"cpu":"250m"}}})"));
  EXPECT_EQ(json::serialize(made), R"({"cpu":{"shares":256,"period":100000,"quota":50000},)"
                                   R"("memory":{"limit":67108864}})");
}

TEST(VolumeFiles, are_refused_when_they_are_too_large_together) {
  const kube::ObjectPtr big = std::make_shared<const json::Value>(
      json::Object{{"data", json::Object{{"key", std::string(1024 * 1024, 'x')}}}});
  json::Value volume = parse(R"({"configMap":{"name":"big","items":[]}})");
  for (int i = 0; i < 20; ++i) {
    json::ensure_array(volume, {"configMap", "items"})
        .push_back(json::Object{{"key", "key"}, {"path", std::to_string(i)}});
  }
  const json::Value pod = json::Object();
  const auto files = files_of(volume, {.pod = pod, .ips = {}, .host_ips = {}},
                              {{{Holder::config_map, "big"}, big}}, {});
  ASSERT_FALSE(files);
  EXPECT_EQ(files.error(), ErrorCode::too_large);
}

TEST(User, with_an_id_that_the_kernel_would_take_for_another_is_refused) {
  const auto outcome = [](std::string_view context, std::string_view image_user,
                          UserFiles files = {}) {
    const json::Value pod =
        parse(std::format(R"({{"spec":{{"securityContext":{{{}}}}}}})", context));
    const auto found = find_user(pod, json::Object(), image_user, files);
    return found ? std::format("{}:{}", found->id, found->group) : found.error().message;
  };
  for (const std::string id :
       {"4294967295", "4294967296", "2147483648", "-1", "18446744073709551616"}) {
    const std::vector<std::string> outcomes{
        outcome(R"("runAsNonRoot":true)", id),
        outcome("", id),
        outcome("", "5:" + id),
        outcome("", "web", {"web:x:" + id + ":1::/:/bin/sh", ""}),
        outcome("", "5", {"web:x:5:" + id + "::/:/bin/sh", ""}),
        outcome("", "5:g", {"", "g:x:" + id + ":"}),
        outcome("", "web", {passwd, "g:x:" + id + ":web"}),
        outcome(R"("runAsUser":)" + id, ""),
        outcome(R"("runAsGroup":)" + id, ""),
        outcome(R"("fsGroup":)" + id, ""),
        outcome(R"("supplementalGroups":[)" + id + "]", "")};
    for (const std::string& one : outcomes)
      EXPECT_TRUE(one.ends_with("expected a number from 0 to 2147483647")) << id << ": " << one;
  }
  EXPECT_TRUE(outcome("", "web", {"web:x:none:1::/:", ""}).starts_with("invalid user id"));
  EXPECT_EQ(outcome(R"("runAsNonRoot":true)", "2147483647:2147483647"), "2147483647:2147483647");
  EXPECT_EQ(outcome(R"("runAsUser":7)", "4294967295:4294967295"), "7:0");
}

TEST_F(BundleTest, reads_capabilities_in_any_case) {
  const auto bounding = [&](std::string_view context) {
    const json::Value made =
        make("{}", std::format(R"({{"securityContext":{}}})", context)).value();
    return json::serialize(*json::find(made, "process", "capabilities", "bounding"));
  };
  EXPECT_EQ(bounding(R"({"capabilities":{"drop":["all"]}})"), "[]");
  EXPECT_EQ(bounding(R"({"capabilities":{"drop":["All"],"add":["net_admin","21","cap_kill"]}})"),
            R"(["CAP_KILL","CAP_NET_ADMIN"])");
  EXPECT_EQ(bounding(R"({"capabilities":{"drop":["ALL"],"add":["all"]}})"), "[]");
  EXPECT_FALSE(bounding(R"({"capabilities":{"drop":["net_raw"]}})").contains("NET_RAW"));
  const std::string most = bounding(R"({"capabilities":{"add":["all"],"drop":["chown"]}})");
  EXPECT_TRUE(most.contains("SYS_ADMIN") && !most.contains("CHOWN")) << most;
  EXPECT_TRUE(
      bounding(R"({"privileged":true,"capabilities":{"drop":["all"]}})").contains("SYS_ADMIN"));
}

TEST(Variables, stop_at_the_limit_when_a_prefix_or_a_repeated_source_multiplies_them) {
  json::Object data;
  for (int i = 0; i < 200; ++i) data[std::format("k{}", i)] = std::string(1000, 'v');
  const Objects objects{{{Holder::config_map, "c"},
                         std::make_shared<const json::Value>(json::Object{{"data", data}})}};
  const json::Value pod = json::Object();
  for (const auto& [prefix_bytes, sources] : {std::pair(100'000U, 1U), std::pair(0U, 100U)}) {
    const json::Object source{{"prefix", std::string(prefix_bytes, 'p')},
                              {"configMapRef", json::Object{{"name", "c"}}}};
    Variables variables;
    EXPECT_FALSE(add_own(json::Object{{"envFrom", json::Array(sources, source)}},
                         {.pod = pod, .ips = {}, .host_ips = {}}, objects, variables));
    EXPECT_LT(variables.memory_bytes(), words_bytes_max + 200'000);
  }
}

TEST(Variables, of_services_stop_at_the_limit) {
  json::Value service = parse(R"({"spec":{"clusterIP":"10.96.0.7"}})");
  json::set(service, {"metadata", "name"}, json::Value(std::string(10'000, 's')));  // for few steps
  for (int port = 1; port <= 500; ++port)
    json::ensure_array(service, {"spec", "ports"}).push_back(json::Object{{"port", port}});
  Variables variables;
  add_services({std::make_shared<const json::Value>(service)}, variables);
  EXPECT_LT(variables.memory_bytes(), words_bytes_max + 200'000);
  const json::Value none = json::Object();
  EXPECT_FALSE(add_own(none, {.pod = none, .ips = {}, .host_ips = {}}, {}, variables));
}

TEST(Numbers, at_their_limits_do_not_overflow) {
  const json::Value container =
      parse(R"({"resources":{"limits":{"cpu":"9e18"},"requests":{"memory":"9e18"}}})");
  EXPECT_EQ(json::serialize(make_resources(json::Object(), container)),
            R"({"cpu":{"shares":262144,"period":100000,"quota":10000000000}})");
  EXPECT_EQ(out_of_memory_score(json::Object(), container, 1024), 3);
  EXPECT_EQ(times_of(parse(R"({"periodSeconds":10000000000000})")).period, kube::duration_max);
  for (const char* name : {"RTMIN+200", "0", "-9", "65"})
    EXPECT_EQ(signal_number(name), 15) << name;
  EXPECT_EQ(signal_number("SIGRTMAX-1"), 63);
}

TEST(Status, shares_12_kib_among_the_messages_of_containers) {
  json::Value pod = parse(R"({"spec":{"restartPolicy":"Never"}})");
  PodView view;
  std::string message = "x";
  for (int i = 0; i < 2000; ++i) message += "\u00e4";
  for (int i = 0; i < 12; ++i) {
    json::ensure_array(pod, {"spec", "containers"})
        .push_back(json::Object{{"name", std::to_string(i)}});
    view.containers[std::to_string(i)].latest = kubelet::Run{.end = RunEnd{.message = message}};
  }
  const json::Value status = make_status(pod, view, {});
  EXPECT_EQ(json::get_string(json::get_array(status, "containerStatuses")->back(), "state",
                             "terminated", "message"),
            message.substr(0, 1023));
}

TEST(HostPorts, are_shared_by_number_protocol_and_address) {
  const auto share = [](std::string_view one, std::string_view other) {
    const auto pod = [](std::string_view more) {
      return parse(
          std::format(R"({{"spec":{{"containers":[{{"ports":[{{"hostPort":80{}}}]}}]}}}})", more));
    };
    return share_host_port(pod(one), pod(other));
  };
  EXPECT_TRUE(share("", R"(,"hostIP":"10.0.0.1")"));
  EXPECT_TRUE(share(R"(,"hostIP":"10.0.0.1")", R"(,"hostIP":"0.0.0.0")"));
  EXPECT_FALSE(share(R"(,"hostIP":"10.0.0.1")", R"(,"hostIP":"10.0.0.2")"));
  EXPECT_FALSE(share("", R"(,"protocol":"UDP")"));
}

TEST(MemoryBudget, bounds_pod_namespace_and_node_and_leaves_a_little_to_everybody) {
  constexpr std::uint64_t mebibyte = 1024 * 1024;
  using enum MemoryBudget::Use;
  MemoryBudget budget(1024 * mebibyte);
  const auto reserve = [&](std::string_view name_space, std::string_view uid, MemoryBudget::Use use,
                           std::uint64_t bytes) {
    const json::Value pod =
        json::Object{{"metadata", json::Object{{"namespace", name_space}, {"uid", uid}}}};
    const Result<> done = budget.reserve(pod, {use, "x"}, bytes, 0);
    return done ? "" : done.error().message;
  };
  EXPECT_TRUE(reserve("a", "1", volume, 17 * mebibyte).contains("of the pod"));
  for (const char* uid : {"1", "2"}) EXPECT_EQ(reserve("a", uid, volume, 16 * mebibyte), "");
  EXPECT_TRUE(reserve("a", "3", volume, mebibyte).contains("namespace"));
  for (const char* uid : {"4", "5"}) EXPECT_EQ(reserve("b", uid, volume, 16 * mebibyte), "");
  EXPECT_TRUE(reserve("c", "6", volume, mebibyte).contains("all pods"));
  for (const auto use : {token_volume, container}) EXPECT_EQ(reserve("a", "1", use, 30'000), "");
  budget.release_pod("5");
  EXPECT_EQ(reserve("c", "6", volume, mebibyte), "");
}

}  // namespace
}  // namespace tripod::kubelet
