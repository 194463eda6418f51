#include "firmware/update/rollout.h"

#include <gtest/gtest.h>

#include "tests/unit/firmware/update/fake_board.h"

namespace tripod::update {
namespace {

using namespace std::chrono_literals;

TEST(NextBoard, is_the_leader_only_when_no_other_is_left) {
  EXPECT_EQ(next_board({{false, true}, {false, false}, {false, false}}), 1u);
  EXPECT_EQ(next_board({{false, true}, {true, false}, {false, false}}), 2u);
  EXPECT_EQ(next_board({{false, true}, {true, false}, {true, false}}), 0u);
  EXPECT_EQ(next_board({{true, false}, {true, true}}), std::nullopt);
  EXPECT_EQ(next_board({}), std::nullopt);
}

class RolloutTest : public testing::Test {
 protected:
  RolloutTest() : scope(loop) {
    test::CountingEntropy entropy;
    keys = *pki::make_signing_keys(entropy);
    file = update_file(manifest_of(image()), keys.private_pem, image());
    for (int number = 1; number <= 3; ++number) {
      auto& board =
          boards.emplace_back(std::make_unique<FakeBoard>(loop, std::format("board-{}", number)));
      board->slots.key = keys.public_pem;
      board->slots.tried = [this, at = boards.size() - 1] { restart(at); };
    }
    boards[0]->leads = true;
  }
  ~RolloutTest() override {
    for (auto& board : boards) {
      for (auto* transport : {&board->admin, &board->user, &board->nobody}) {
        scope.spawn(transport->drain());
      }
    }
    loop.run_for(1s);
    EXPECT_TRUE(scope.idle());
  }

  /// Takes 40 s; leadership goes to the next board when the leader restarts.
  void restart(std::size_t at) {
    order.push_back(boards[at]->test_world.board.hostname());
    boards[at]->ready = false;
    if (boards[at]->leads) {
      boards[at]->leads = false;
      boards[(at + 1) % boards.size()]->leads = true;
    }
    restarts.push_back(loop.call_at(loop.now() + 40s, [this, at] {
      boards[at]->slots.wake_up(at != unhealthy);
      boards[at]->ready = true;
    }));
  }

  Result<> run() {
    RolloutOptions options{.boards = {}, .file = file, .say = [this](std::string_view line) {
                             said += std::string(line) + "\n";
                           }};
    options.warn = options.say;
    options.before_any_change = before_any_change;
    options.on_progress = [this](const RolloutProgress& now) { progress.push_back(now); };
    for (auto& board : boards) {
      options.boards.push_back({board->test_world.board.hostname(), &board->admin});
    }
    Rollout rollout(std::move(options), loop);
    std::optional<Result<>> result;
    scope.spawn(run_and_keep(&rollout, &result));
    loop.run_until([&] { return result.has_value(); }, 2h);
    return result ? *result : fail(ErrorCode::timeout, "the rollout does not end");
  }
  /// Asked by one whom board-2 does not know.
  std::vector<Result<BoardStatus>> statuses() {
    RolloutOptions options;
    for (auto& board : boards) {
      options.boards.push_back({board->test_world.board.hostname(), &board->admin});
    }
    options.boards[1].transport = &boards[1]->nobody;
    Rollout rollout(std::move(options), loop);
    std::optional<std::vector<Result<BoardStatus>>> result;
    scope.spawn(keep_statuses(&rollout, &result));
    loop.run_until([&] { return result.has_value(); }, 2min);
    return std::move(result).value_or(std::vector<Result<BoardStatus>>());
  }
  static Task<void> keep_statuses(Rollout* rollout,
                                  std::optional<std::vector<Result<BoardStatus>>>* out) {
    out->emplace(co_await rollout->statuses());
  }
  static Task<void> run_and_keep(Rollout* rollout, std::optional<Result<>>* out) {
    out->emplace(co_await rollout->run());
  }

  test::VirtualLoop loop;
  std::vector<std::unique_ptr<FakeBoard>> boards;
  std::vector<std::unique_ptr<os::Operation>> restarts;
  Scope scope;
  pki::SigningKeys keys;
  Bytes file;
  std::string said;
  decltype(RolloutOptions::before_any_change) before_any_change;
  std::vector<RolloutProgress> progress;
  std::vector<std::string> order;
  std::size_t unhealthy = 99;
};

TEST_F(RolloutTest, updates_all_boards_the_leader_last) {
  auto done = run();
  ASSERT_TRUE(done) << done.error().message;
  EXPECT_EQ(order, (std::vector<std::string>{"board-2", "board-3", "board-1"}));
  for (auto& board : boards) {
    EXPECT_EQ(board->slots.version, "0.2.0");
    EXPECT_EQ(board->slots.written, image());
  }
  EXPECT_NE(said.find("all 3 boards run tripod 0.2.0"), std::string::npos) << said;
}

TEST_F(RolloutTest, names_the_release_to_go_through_and_changes_no_board) {
  for (const auto& [running, between] : {std::pair("0.0.3", "0.1.0"), {"0.5.0", "0.4.0"}}) {
    boards[2]->slots.version = running;
    const Result<> done = run();
    ASSERT_FALSE(done);
    EXPECT_TRUE(done.error().message.starts_with("board-3: ")) << done.error().message;
    EXPECT_TRUE(done.error().message.ends_with(std::format("to {} first", between)))
        << done.error().message;
    EXPECT_TRUE(order.empty());
  }
}

Task<Result<>> answer_with(Result<> answer) {
  co_return answer;
}

TEST_F(RolloutTest, asks_once_before_any_change_and_only_if_there_is_one) {
  std::vector<std::vector<std::string>> asked;
  Result<> answer = fail(ErrorCode::cancelled, "no");
  before_any_change = [&](std::vector<std::string> versions) {
    EXPECT_TRUE(order.empty());
    asked.push_back(std::move(versions));
    return answer_with(answer);
  };
  boards[2]->slots.version = "0.5.0";
  EXPECT_FALSE(run());
  EXPECT_TRUE(asked.empty());
  boards[2]->slots.version = "0.1.7";
  EXPECT_FALSE(run());
  ASSERT_EQ(asked.size(), 1U);
  EXPECT_EQ(asked[0].at(2), "0.1.7");
  EXPECT_TRUE(order.empty());
  answer = {};
  EXPECT_TRUE(run());
  EXPECT_EQ(order.size(), 3U);
  EXPECT_TRUE(run());
  EXPECT_EQ(asked.size(), 2U);
}

TEST_F(RolloutTest, reports_the_bytes_of_each_board) {
  ASSERT_TRUE(run());
  std::vector<std::string> complete;
  for (const RolloutProgress& each : progress) {
    if (each.stage != RolloutStage::sending) continue;
    EXPECT_EQ(each.boards_done, complete.size());
    EXPECT_EQ(each.bytes_total, file.size());
    if (each.bytes_sent == file.size()) complete.push_back(each.board);
  }
  EXPECT_EQ(complete, order);
}

class RolloutWithVolume : public RolloutTest {
 protected:
  void list(std::string_view state, std::string_view replica) {
    for (auto& board : boards) {
      board->behind.volumes_status = 200;
      board->behind.volumes = std::format(
          R"({{"volumes":[{{"claim":"shop/db","state":"{}","sizeBytes":1073741824,
          "copies":[{{"role":"primary","current":true}}{}]}}]}})",
          state, replica);
    }
  }

  static constexpr std::string_view stale = R"(,{"role":"replica","current":false})";
};

TEST_F(RolloutWithVolume, restarts_no_board_during_a_resync) {
  list("Healthy", "");
  const auto degrades = loop.call_at(loop.now() + 30s, [this] { list("Degraded", stale); });
  const auto heals = loop.call_at(loop.now() + 25min, [this] {
    EXPECT_EQ(order, std::vector<std::string>{"board-2"});
    list("Healthy", "");
  });
  ASSERT_TRUE(run());
  EXPECT_EQ(order.size(), 3U);
  EXPECT_TRUE(said.contains("waiting for a second current copy of shop/db")) << said;
}

TEST_F(RolloutWithVolume, gives_up_on_a_resync_that_never_ends) {
  list("Degraded", stale);
  const auto done = run();
  ASSERT_FALSE(done);
  EXPECT_EQ(progress.back().stage, RolloutStage::resyncing);
  EXPECT_TRUE(done.error().message.contains("shop/db")) << done.error().message;
  EXPECT_TRUE(order.empty());
}

TEST_F(RolloutWithVolume, does_not_take_a_failed_list_for_an_empty_one) {
  boards[1]->behind.volumes_status = 503;
  EXPECT_FALSE(run());
  EXPECT_TRUE(order.empty());
}

TEST_F(RolloutWithVolume, warns_of_a_volume_that_cannot_have_a_second_copy) {
  list("Degraded", "");
  ASSERT_TRUE(run());
  EXPECT_TRUE(said.contains("only one copy of shop/db")) << said;
}

TEST_F(RolloutTest, shows_boards_beside_one_that_does_not_say) {
  const auto found = statuses();
  ASSERT_EQ(found.size(), 3U);
  ASSERT_TRUE(found[0] && found[2]);
  EXPECT_TRUE(found[0]->leader);
  EXPECT_EQ(found[2]->name, "board-3");
  EXPECT_FALSE(found[1]);
}

TEST_F(RolloutTest, stops_at_the_first_that_falls_back) {
  unhealthy = 1;
  auto done = run();
  ASSERT_FALSE(done);
  EXPECT_NE(done.error().message.find("board-2 went back to what it had: it was not healthy"),
            std::string::npos)
      << done.error().message;
  EXPECT_EQ(order, std::vector<std::string>{"board-2"});
  EXPECT_EQ(boards[2]->slots.begun, 0);
}

TEST_F(RolloutTest, goes_on_where_it_had_ended) {
  unhealthy = 2;
  ASSERT_FALSE(run());
  EXPECT_EQ(order, (std::vector<std::string>{"board-2", "board-3"}));
  unhealthy = 99;
  order.clear();
  auto done = run();
  ASSERT_TRUE(done) << done.error().message;
  EXPECT_EQ(order, (std::vector<std::string>{"board-3", "board-1"}));
}

TEST_F(RolloutTest, sends_nothing_where_it_runs_already_but_looks_at_the_file) {
  ASSERT_TRUE(run());
  said.clear();
  order.clear();
  ASSERT_TRUE(run());
  EXPECT_EQ(order, std::vector<std::string>());
  EXPECT_NE(said.find("nothing was sent: all 3 boards run tripod 0.2.0"), std::string::npos)
      << said;
  boards[1]->slots.key = "";
  auto done = run();
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().message, "board-2: no key");
}

TEST_F(RolloutTest, asks_all_boards_before_it_touches_one) {
  boards[2]->slots.key = "";
  auto done = run();
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().message, "board-3: no key");
  boards[2]->slots.key = keys.public_pem;
  boards[0]->ready = false;
  done = run();
  ASSERT_FALSE(done);
  EXPECT_NE(done.error().message.find("board-1 is not ready"), std::string::npos);
  for (auto& board : boards) EXPECT_EQ(board->slots.begun, 0);
}

TEST_F(RolloutTest, gives_up_on_a_board_that_does_not_come_back) {
  boards[1]->slots.tried = [this] { boards[1]->ready = false; };
  auto done = run();
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error(), ErrorCode::timeout);
  EXPECT_NE(done.error().message.find("board-2 did not come back within 900 s"), std::string::npos);
}

TEST_F(RolloutTest, refuses_a_damaged_file_before_it_asks_anybody) {
  file.back() = static_cast<char>(file.back() ^ 1);
  auto done = run();
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error(), ErrorCode::corrupt);
  file.pop_back();
  done = run();
  ASSERT_FALSE(done);
  EXPECT_NE(done.error().message.find("not as long as it says"), std::string::npos);
}

TEST(BoardStatus, is_read_from_what_a_board_says) {
  auto status = parse_status(
      R"({"name":"b","ready":true,"leader":false,"board":"qemu-virt","version":"0.1.0",)"
      R"("build":5,"slot":"a","update":{"phase":"failed","slot":"b","version":"0.2.0",)"
      R"("build":6,"reason":"no leader"}})");
  ASSERT_TRUE(status);
  EXPECT_EQ(
      describe(*status),
      "b: qemu-virt, tripod 0.1.0 (build 5) in slot a, ready; went back from 0.2.0: no leader");
  EXPECT_FALSE(parse_status("[]"));
  EXPECT_FALSE(parse_status("<html>"));
}

}  // namespace
}  // namespace tripod::update
