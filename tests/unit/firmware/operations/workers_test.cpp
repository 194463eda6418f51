// The settings of workers and witnesses, and which blank board becomes which.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/operations/provisioning/init.h"
#include "firmware/operations/setup/adoption_plan.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::operations {
namespace {

Profile planned_profile(std::size_t index, std::string virtual_ip = "192.168.1.10") {
  test::VirtualLoop loop;
  const test::TestWorld machine(loop, "laptop");
  const auto plan = plan_cluster(
      machine.world, {.addresses = {"192.168.1.11/24"},
                      .boards = 3,
                      .pods = true,
                      .witness = true,
                      .network = {.virtual_ip = std::move(virtual_ip), .gateway = "192.168.1.1"}});
  CHECK(plan.has_value());
  return {"/etc/tripod/tripod.ini", management::data_folder, board_ini(*plan, index), {}};
}

Profile worker_profile(const Profile& model) {
  const Member worker{.name = "board-4", .address = "192.168.1.14"};
  return derive_worker_profile(model, worker, "https://192.168.1.10:6443").value();
}

Board blank_board_at(const std::string& host) {
  Board board{.host = host, .fingerprint = "of-" + host};
  board.status.network.addresses = {host + "/24"};
  return board;
}

TEST(Witness, keeps_the_settings_of_a_member_and_runs_only_etcd_and_an_unpublished_server) {
  const node::Config witness = planned_profile(2).config().value();
  EXPECT_EQ(witness.board_role(), BoardRole::witness);
  EXPECT_THAT(witness.roles, testing::ElementsAre(node::Role::etcd, node::Role::apiserver));
  EXPECT_FALSE(witness.apiserver.options.is_published);
  EXPECT_EQ(witness.role_names, planned_profile(1).config().value().role_names);
}

TEST(Worker, gets_the_shared_settings_and_files_and_no_keys) {
  Profile model = planned_profile(0);
  const std::string keys = "/var/lib/tripod/pki/";
  ASSERT_TRUE(model.set("registries.auth-file", keys + "files/auth"));
  ASSERT_TRUE(model.set("board.data-disk", "/dev/sda"));
  ASSERT_TRUE(model.set("kubelet.node-ip", "192.168.1.11"));
  for (const char* name : {"ca.crt", "ca.key", "etcd-ca.key", "board-1/apiserver.key", "files/auth",
                           "update.pub", "encryption.yaml"})
    model.files[keys + name] = name;
  const Profile profile = worker_profile(model);
  EXPECT_THAT(profile.files,
              testing::ElementsAre(testing::Key(keys + "ca.crt"), testing::Key(keys + "files/auth"),
                                   testing::Key(keys + "update.pub")));
  const node::Config config = profile.config().value();
  EXPECT_EQ(config.board_role(), BoardRole::worker);
  EXPECT_EQ(config.address(), "192.168.1.14");
  EXPECT_THAT(config.board.address, testing::ElementsAre("192.168.1.14/24"));
  EXPECT_THAT(config.board.gateway, testing::ElementsAre("192.168.1.1"));
  EXPECT_EQ(config.board.data_disk, "");
  EXPECT_TRUE(config.kubelet.fencing);
}

TEST(Worker, refuses_settings_that_would_have_no_effect) {
  for (const auto& [name, value] :
       {std::pair("node.ca-key-file", "/ca.key"), std::pair("node.witness", "true"),
        std::pair("node.roles", "kubelet, balancer"), std::pair("backup.target", "/backups"),
        std::pair("storage.rebuild-delay", "1h"), std::pair("kubelet.kubeconfig", "/kubelet.conf"),
        std::pair("kubelet.api-server", "http://192.168.1.10:6443")}) {
    Profile profile = worker_profile(planned_profile(0));
    ASSERT_TRUE(profile.set(name, value));
    EXPECT_FALSE(profile.config()) << name;
  }
  for (const char* assignment : {"Kubelet.max-pods=5", "node.log-level-", "board.gateway"})
    EXPECT_TRUE(is_for_workers(assignment)) << assignment;
  for (const char* assignment : {"node.roles=etcd", "etcd.name-", "backup.target=board.x"})
    EXPECT_FALSE(is_for_workers(assignment)) << assignment;
}

TEST(Worker, uses_the_virtual_ip_or_else_the_balancer_or_else_a_member) {
  std::vector<node::Config> boards;
  for (const std::size_t index : {2U, 1U, 0U})
    boards.push_back(planned_profile(index, "").config().value());
  EXPECT_EQ(server_for_workers("192.168.1.10/24, fd00::1/64", boards), "https://192.168.1.10:6443");
  EXPECT_EQ(server_for_workers("", boards), "https://192.168.1.11:6443");
  boards.pop_back();
  EXPECT_EQ(server_for_workers("", boards), "https://192.168.1.12:6444");
}

TEST(Adoption, the_witness_is_the_last_member_and_workers_follow) {
  for (const char* witness : {"10.0.0.1", "10.0.0.4"}) {
    std::vector<Board> blank;
    for (const char* host : {"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"})
      blank.push_back(blank_board_at(host));
    ASSERT_TRUE(order_for_witness({.witness = std::string("OF-") + witness}, blank, 3));
    EXPECT_EQ(blank[2].host, witness);
  }
}

TEST(Adoption, the_other_boards_keep_their_order) {
  const std::vector<Member> wanted = {
      {.name = "board-1", .address = "10.0.0.11"},
      {.name = "board-2", .address = "10.0.0.12"},
      {.name = "board-3", .address = "10.0.0.13", .role = BoardRole::witness}};
  std::vector<Board> boards;
  for (const char* host : {"10.0.0.100", "10.0.0.101", "10.0.0.102"})
    boards.push_back(blank_board_at(host));
  ASSERT_TRUE(assign_witness({.witness = "10.0.0.100"}, wanted, boards));
  EXPECT_EQ(boards[0].host, "10.0.0.101");
  EXPECT_EQ(boards[1].host, "10.0.0.102");
}

TEST(Adoption, the_witness_does_not_take_the_present_address_of_another_board) {
  const std::vector<Member> wanted = {
      {.name = "board-1", .address = "10.0.0.11"},
      {.name = "board-2", .address = "10.0.0.12", .role = BoardRole::witness}};
  std::vector<Board> boards = {blank_board_at("10.0.0.100"), blank_board_at("10.0.0.101")};
  EXPECT_FALSE(assign_witness({}, wanted, boards)) << "nothing says which card is the small one";
  ASSERT_TRUE(assign_witness({.witness = "10.0.0.100"}, wanted, boards));
  EXPECT_EQ(boards[1].host, "10.0.0.100");
  boards = {blank_board_at("10.0.0.100"), blank_board_at("10.0.0.12")};
  EXPECT_FALSE(assign_witness({.witness = "10.0.0.100"}, wanted, boards));
}

}  // namespace
}  // namespace tripod::operations
