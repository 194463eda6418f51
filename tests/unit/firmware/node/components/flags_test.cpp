// Upstream's command lines as settings.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/node/components/component_config.h"
#include "firmware/node/components/flag_table.h"
#include "firmware/node/config/problems.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr std::string_view api_flags =
    "--etcd-servers=http://a:2379 --tls-cert-file=a --tls-private-key-file=b --client-ca-file=c ";

Result<ComponentConfig> configure(Component component, const std::string& line,
                                  const std::map<std::string, std::string>& environment = {}) {
  std::vector<std::string> arguments;
  for (const std::string_view word : split(line, ' ')) {
    if (!word.empty()) arguments.emplace_back(word);
  }
  ComponentFlags flags = TRY(read_component_flags(component, arguments, environment));
  return configure_component(component, std::move(flags), {"Pi_1", "192.168.1.11"});
}

std::string refusal(Component component, const std::string& line) {
  const auto configured = configure(component, line);
  return configured ? "accepted" : configured.error().message;
}

TEST(ComponentFlags, a_member_needs_only_its_name_and_the_cluster) {
  const auto member = configure(
      Component::etcd, "--name b --initial-cluster a=http://pi-1:2380,b=http://pi-2.lan:2390");
  ASSERT_TRUE(member) << member.error().message;
  const etcd::Options& options = member->config.etcd.options;
  EXPECT_THAT(options.initial_advertise_peer_urls, ElementsAre("http://pi-2.lan:2390"));
  EXPECT_THAT(options.listen_peer_urls, ElementsAre("http://0.0.0.0:2390"));
  EXPECT_THAT(member->config.etcd.listen_client_urls, ElementsAre("http://127.0.0.1:2379"));
  EXPECT_EQ(options.data_dir, "b.etcd");
  EXPECT_EQ(options.initial_cluster_token, "etcd-cluster");
}

TEST(ComponentFlags, etcd_reads_its_environment_unless_a_flag_says_the_same) {
  EXPECT_EQ(configure(Component::etcd, "", {{"ETCD_NAME", "x"}}).value().config.etcd.options.name,
            "x");
  EXPECT_THAT(configure(Component::etcd, "--name=y", {{"ETCD_NAME", "x"}}).error().message,
              HasSubstr("ETCD_NAME: --name is given, too"));
  EXPECT_THAT(configure(Component::etcd, "", {{"ETCD_PEER_CERT_ALLOWED_CN", "x"}}).error().message,
              HasSubstr("ETCD_PEER_CERT_ALLOWED_CN: tripod does not support"));
  EXPECT_THAT(configure(Component::etcd, "", {{"ETCD_DATADIR", "x"}}).value().warnings,
              testing::Contains(HasSubstr("ETCD_DATADIR has no effect")));
}

TEST(ComponentFlags, a_switch_takes_its_value_in_both_forms) {
  for (const auto& [flags, is_on] :
       {std::pair("--leader-elect", true), std::pair("--leader-elect false", false),
        std::pair("--leader-elect=F", false), std::pair("--leader_elect true", true)}) {
    const auto scheduler =
        configure(Component::scheduler, std::string(flags) + " --kubeconfig scheduler.conf");
    ASSERT_TRUE(scheduler) << scheduler.error().message;
    EXPECT_EQ(scheduler->config.scheduler.leader_election.leader_elect, is_on) << flags;
  }
}

TEST(ComponentFlags, an_api_server_listens_everywhere_and_advertises_one_address) {
  const auto usual = configure(Component::apiserver, std::string(api_flags)).value();
  EXPECT_EQ(usual.listen, (os::Address{"0.0.0.0", 6443}));
  EXPECT_EQ(usual.config.address(), "192.168.1.11");
  const auto bound = configure(Component::apiserver,
                               std::string(api_flags) + "--bind-address=10.1.0.1 " +
                                   "--service-account-key-file=a --service-account-key-file=b");
  EXPECT_EQ(bound.value().config.address(), "10.1.0.1");
  EXPECT_THAT(bound->config.apiserver.key_files, ElementsAre("a", "b"));
}

TEST(ComponentFlags, nodes_get_ranges_only_when_that_is_asked_for) {
  const std::string flags = "--kubeconfig=k --cluster-cidr=10.96.0.0/16";
  const auto unasked = configure(Component::controller_manager, flags).value();
  EXPECT_THAT(unasked.config.controller_manager.cluster_cidr, ElementsAre());
  EXPECT_THAT(unasked.warnings, ElementsAre(HasSubstr("--cluster-cidr has no effect")));
  const auto asked = configure(Component::controller_manager, flags + " --allocate-node-cidrs");
  EXPECT_THAT(asked.value().config.controller_manager.cluster_cidr, ElementsAre("10.96.0.0/16"));
}

TEST(ComponentFlags, what_cannot_be_honoured_is_refused_by_its_name) {
  using enum Component;
  const std::string api(api_flags);
  const std::tuple<Component, std::string, std::string> cases[] = {
      {etcd, "--wal-dir=/wal", "--wal-dir"},
      {etcd, "--auto-tls", "--auto-tls=true"},
      {etcd, "--nmae a", "--nmae"},
      {etcd, "--name", "--name: expected a value"},
      {etcd, "--listen-peer-urls=http://pi-1:2380", "--listen-peer-urls"},
      {etcd, "--initial-cluster=default=http://10.0.0.999:2380", "10.0.0.999"},
      {etcd, "--feature-gates=LeaseCheckpoint=true", "LeaseCheckpoint"},
      {etcd, "stray", "stray"},
      {apiserver, "--etcd-servers=http://a:2379", "--tls-cert-file"},
      {apiserver, api + "--anonymous-auth=false", "--anonymous-auth=false"},
      {apiserver, api + "--feature-gates=X=true", "--feature-gates"},
      {apiserver, api + "--secure-port=0", "--secure-port"},
      {controller_manager, "--kubeconfig=k --controllers=*,-job", "--controllers"},
      {controller_manager, "--kubeconfig=k --cluster-signing-key-file=k", "signing-cert-file"},
      {scheduler, "--leader-elect", "--kubeconfig"},
      {scheduler, "--kubeconfig=k --leader-elect=maybe", "--leader-elect=maybe"},
      {scheduler, "--kubeconfig=k --leader-elect-lease-duration=5s",
       "--leader-elect-lease-duration"},
      {scheduler, "--kubeconfig=k --etcd-servers=http://a:2379", "--etcd-servers"}};
  for (const auto& [component, line, name] : cases)
    EXPECT_THAT(refusal(component, line), HasSubstr(name)) << line;
}

TEST(ComponentFlags, each_alias_names_a_setting) {
  for (const FlagRow& row : flag_rows())
    EXPECT_TRUE(row.use != FlagUse::alias || find_setting(row.detail) != nullptr) << row.flag;
}

}  // namespace
}  // namespace tripod::node
