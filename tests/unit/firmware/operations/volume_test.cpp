#include "firmware/claims/volumes/volume.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tripod::operations {
namespace {

/// Boards a and b answer, and c does not.
Cluster cluster_without_c() {
  return {.boards = {{.name = "a", .status = {.state = protocol::ServerState::starting}},
                     {.name = "b", .status = {.state = protocol::ServerState::starting}},
                     {.name = "c"}}};
}

Volume volume_on(const char* state, const char* primary, const char* replica,
                 bool in_sync = false) {
  return {.name = "pvc-1",
          .claim = "shop/db",
          .size_bytes = 1,
          .state = state,
          .copies = {{primary, true, true}, {replica, false, in_sync}}};
}

TEST(ObservedVolumes, a_copy_on_a_silent_board_is_neither_healthy_nor_mounted) {
  const auto shown = [](const char* state, const char* primary, const char* replica, bool current) {
    Cluster cluster = cluster_without_c();
    const json::Array copies{
        json::Object{{"board", primary}, {"role", "primary"}, {"current", true}},
        json::Object{{"board", replica}, {"role", "replica"}, {"current", current}}};
    json::Array volumes;
    volumes.push_back(json::Object{{"state", state}, {"mounted", true}, {"copies", copies}});
    cluster.boards[0].status.etcd = protocol::MemberReport{.volumes = std::move(volumes)};
    const Volume volume = parse_volumes(observed_volumes(cluster)).at(0);
    return volume.state + (volume.mounted ? ", mounted" : "");
  };
  EXPECT_EQ(shown("Healthy", "a", "b", true), "Healthy, mounted");
  EXPECT_EQ(shown("Healthy", "a", "c", true), "Degraded, mounted");
  EXPECT_EQ(shown("Healthy", "c", "a", true), "Degraded");
  EXPECT_EQ(shown("Degraded", "c", "a", false), "Unavailable");
  EXPECT_EQ(shown("Recovering", "c", "a", true), "Recovering");
}

TEST(SoleCopies, count_only_current_copies_on_boards_that_are_up) {
  const auto verdict = [](const Volume& volume, const char* board) -> std::string {
    const SoleCopies sole = sole_copies({volume}, cluster_without_c(), board);
    if (sole.check(board)) return "go";
    return sole.resyncing ? "wait" : "refuse";
  };
  EXPECT_EQ(verdict(volume_on("Healthy", "a", "b", true), "a"), "go");
  EXPECT_EQ(verdict(volume_on("Healthy", "a", "c", true), "a"), "refuse");
  EXPECT_EQ(verdict(volume_on("Degraded", "a", "b"), "a"), "wait");
  EXPECT_EQ(verdict(volume_on("Degraded", "a", "b"), "b"), "go");
  EXPECT_EQ(verdict(volume_on("Degraded", "a", "c"), "a"), "refuse");
  EXPECT_EQ(verdict(volume_on("Unavailable", "c", "a"), "c"), "refuse");
  EXPECT_EQ(verdict(volume_on("Deleting", "a", "b"), "a"), "go");
}

TEST(VolumeImport, keeps_a_namespace_together_and_spreads_the_others) {
  const auto first = [](const char* claim) {
    return rank_for_import(cluster_without_c().boards, {volume_on("Healthy", "a", "b")},
                           {.claim = claim}, {})[0]
        .name;
  };
  EXPECT_EQ(first("shop/files"), "a");
  EXPECT_EQ(first("shop2/db"), "b");
}

TEST(VolumeImport, goes_to_the_board_of_its_pod) {
  const Volume volume{.claim = "shop/files"};
  auto pods = json::parse(R"({"items":[
    {"spec":{"nodeName":"c","volumes":[{"persistentVolumeClaim":{"claimName":"files"}}]}},
    {"spec":{"nodeName":"b","volumes":[{"persistentVolumeClaim":{"claimName":"db"}}]}},
    {"spec":{"nodeName":"a","volumes":[{"persistentVolumeClaim":{"claimName":"files"}}]},
     "status":{"phase":"Succeeded"}}]})");
  EXPECT_EQ(rank_for_import(cluster_without_c().boards, {volume_on("Healthy", "a", "b")}, volume,
                            nodes_of_users(json::ensure_array(*pods, {"items"}), volume))[0]
                .name,
            "c");
}

TEST(ObservedVolumes, have_the_space_and_the_warnings_of_the_board_that_mounts_them) {
  Cluster cluster = cluster_without_c();
  cluster.boards[0].status = protocol::parse_status(*json::parse(
      R"({"state":"ready","etcd":{"volumes":[{"name":"v","claim":"a/b","state":"Healthy"}]}})"));
  cluster.boards[1].status = protocol::parse_status(
      *json::parse(R"({"state":"starting","etcd":{"volumes":[{"name":"v","state":"Healthy",
      "usedBytes":2000000,"usedPercent":100,"warnings":[{"reason":"VolumeFull"}]}]}})"));
  const Volumes volumes = parse_volumes(observed_volumes(cluster));
  EXPECT_EQ(volumes.at(0).state, "Full");
  EXPECT_EQ(volumes[0].warnings.size(), 1U);
  EXPECT_EQ(volume_table(volumes).at(1).back(), "2.0 MB (100%)");
}

TEST(VolumeLookup, refuses_a_claim_with_two_volumes) {
  const Volumes volumes = {{.name = "old", .claim = "a/b"}, {.name = "new", .claim = "a/b"}};
  EXPECT_FALSE(find_volume(volumes, "a/b"));
  EXPECT_TRUE(find_volume(volumes, "new"));
}

}  // namespace
}  // namespace tripod::operations
