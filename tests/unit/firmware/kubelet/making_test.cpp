#include <gtest/gtest.h>

#include <chrono>

#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/making/signals.h"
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
  auto refused = make("{}", R"({"volumeDevices":[{"name":"disk"}]})");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message, "volumeDevices is not supported by this node");
}

TEST_F(BundleTest, keeps_capabilities_as_asked) {
  const json::Value made =
      make("{}", R"({"securityContext":{"capabilities":{"drop":["ALL"],"add":["NET_ADMIN"]}}})")
          .value();
  EXPECT_EQ(json::serialize(*json::find(made, "process", "capabilities", "bounding")),
            R"(["CAP_NET_ADMIN"])");
  EXPECT_EQ(json::find(made, "process", "capabilities", "effective"), nullptr) << "not root";
}

TEST(Resources, are_in_the_units_of_groups) {
  const json::Object made = make_resources(parse(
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

}  // namespace
}  // namespace tripod::kubelet
