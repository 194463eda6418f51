#include "firmware/admin/boards/identity.h"

#include <gtest/gtest.h>

namespace tripod::operations {
namespace {

/// Its address is also its run.
Board board_at(const std::string& address, const std::string& name, const std::string& id) {
  return {.host = address,
          .name = name,
          .address = address,
          .status = {.cluster_id = id, .run = address, .state = protocol::ServerState::ready}};
}

std::string hosts_of(const std::vector<Board>& boards) {
  std::string hosts;
  for (const Board& board : boards) hosts += board.host;
  return hosts;
}

std::vector<Board> original_and_copy() {
  return {board_at("a", "one", "real"), board_at("b", "two", "real"), board_at("c", "one", "copy")};
}

TEST(Identity, a_recorded_id_decides_wherever_the_boards_are) {
  const Identification found = identify(original_and_copy(), {{"copy"}, {}});
  EXPECT_EQ(hosts_of(found.own), "c");
  EXPECT_EQ(hosts_of(found.copies), "ab");
  EXPECT_EQ(found.doubt, Doubt::none);
}

TEST(Identity, without_a_record_the_named_address_decides) {
  const Identification found = identify(original_and_copy(), {{}, {"b"}});
  EXPECT_EQ(hosts_of(found.own), "ab");
  EXPECT_EQ(found.id, "real");
  EXPECT_EQ(found.doubt, Doubt::none);
}

TEST(Identity, is_in_doubt_where_nothing_decides) {
  EXPECT_EQ(identify(original_and_copy(), {{}, {"a", "c"}}).doubt, Doubt::several);
  EXPECT_EQ(identify(original_and_copy(), {}).doubt, Doubt::several);
  EXPECT_EQ(identify({board_at("c", "one", "copy")}, {}).doubt, Doubt::elsewhere);
  EXPECT_EQ(identify({board_at("a", "one", "")}, {}).doubt, Doubt::elsewhere);
  EXPECT_EQ(identify({board_at("a", "one", "")}, {{"copy"}, {}}).doubt, Doubt::elsewhere);
  EXPECT_EQ(identify(original_and_copy(), {{"copy"}, {"a"}}).doubt, Doubt::other_id);
  const Identification replaced = identify(original_and_copy(), {{"gone"}, {"a"}});
  EXPECT_EQ(replaced.doubt, Doubt::other_id);
  EXPECT_TRUE(replaced.own.empty());
}

TEST(Identity, an_interrupted_restore_has_both_ids) {
  const Identification found = identify(original_and_copy(), {{"real", "copy"}, {}});
  EXPECT_EQ(hosts_of(found.own), "abc");
  EXPECT_EQ(found.id, "");
}

TEST(Identity, a_board_without_an_id_is_a_copy_if_its_name_is_taken) {
  const Identification found = identify(
      {board_at("a", "one", ""), board_at("b", "two", ""), board_at("c", "one", "")}, {{}, {"a"}});
  EXPECT_EQ(hosts_of(found.own), "ab");
  EXPECT_EQ(found.doubt, Doubt::none);
}

TEST(Status, of_a_release_without_exit_reasons_has_them) {
  const auto reason_of = [](const char* text) {
    return protocol::parse_status(json::Object{{"lastEnd", text}}).last_exit;
  };
  EXPECT_EQ(reason_of("exit code 65: damaged"), protocol::ExitReason::data_lost);
  EXPECT_EQ(reason_of("exit code 1"), protocol::ExitReason::failed);
  EXPECT_EQ(reason_of(""), protocol::ExitReason::none);
}

}  // namespace
}  // namespace tripod::operations
