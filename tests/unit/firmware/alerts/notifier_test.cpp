// A notifier, with a webhook of ours on loopback.

#include "firmware/alerts/notifier.h"

#include <gtest/gtest.h>

#include <format>

#include "platform/async/sync.h"
#include "platform/http/server.h"
#include "platform/json/json.h"
#include "platform/linux/machine.h"

namespace tripod::alerts {
namespace {

/// Notes "BoardGone firing" and the like.
class Hook final : public http::Handler {
 public:
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    auto body = co_await http::read_all(*exchange, 64 * 1024);
    const bool refuses = refusals > 0;
    if (refuses) --refusals;
    const auto sent = json::parse(body.value_or(""));
    if (!refuses && sent) {
      heard.push_back(std::string(json::get_string(*sent, "commonLabels", "alertname")) + ' ' +
                      std::string(json::get_string(*sent, "status")));
    }
    co_await http::send(*exchange, {refuses ? 503 : 200, {}}, share(""));
  }
  std::vector<std::string> heard;
  int refusals = 0;
};

class SharedNotes final : public Notes {
 public:
  Task<Result<std::vector<Bytes>>> read() override {
    std::vector<Bytes> texts;
    for (const auto& [name, text] : notes) texts.push_back(text);
    co_return texts;
  }
  Task<Result<>> put(std::string name, std::string text) override {
    if (!quorum) co_return fail(ErrorCode::unavailable, "no leader");
    notes[std::move(name)] = std::move(text);
    co_return Result<>{};
  }
  Task<Result<>> remove(std::string name) override {
    if (!quorum) co_return fail(ErrorCode::unavailable, "no leader");
    notes.erase(name);
    co_return Result<>{};
  }
  std::map<std::string, std::string> notes;
  bool quorum = true;
};

class NotifierTest : public testing::Test {
 public:
  ~NotifierTest() override {
    if (world_.storage.exists(file_)) std::ignore = world_.storage.remove_file(file_);
  }

  void run(Task<void> (*body)(NotifierTest*)) {
    Scope scope(machine_->loop());
    scope.spawn(with_hook(this, body));
    scope.when_idle([this] { machine_->loop().stop(); });
    machine_->loop().run();
  }
  static Task<void> with_hook(NotifierTest* self, Task<void> (*body)(NotifierTest*)) {
    const os::World& world = self->world_;
    http::Server server(world.executor, world.clock, self->hook_, {}, Logger(world.log, "test"));
    const os::Address address = *server.listen(world.network, {"127.0.0.1", 0});
    self->options_.webhook = "http://" + address.to_string() + "/hook";
    co_await body(self);
    co_await server.drain(world.clock.now());
  }

  Facts look() {
    ++looks_;
    return facts_;
  }

  /// With a notifier, until the webhook has heard so much, and for so many looks more that
  /// everything that lasts would be told.
  static Task<void> live_until(NotifierTest* self, std::size_t heard) {
    Scope scope(self->machine_->loop());
    Notifier notifier(self->options_, self->world_, self->notes_, self->file_,
                      [self] { return self->look(); });
    scope.spawn(notifier.run());
    const auto wait = [self] {
      return async::sleep_for(self->world_.clock, std::chrono::milliseconds(5));
    };
    while (self->hook_.heard.size() < heard) std::ignore = co_await wait();
    const int enough = self->looks_ + 10;
    while (self->looks_ < enough) std::ignore = co_await wait();
    scope.cancel();
    co_await scope.join();
  }

  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
  os::World world_ = machine_->world();
  std::string file_ = std::format("{}alerts-told-{:x}", testing::TempDir(), world_.entropy.next());
  Options options_{.patience = std::chrono::milliseconds(40)};
  Facts facts_{.self = {1, "board-1"},
               .others = {{2, "board-2"}, {3, "board-3"}},
               .leads = true,
               .board = {.disk_free_bytes = std::uint64_t{10} << 30}};
  Hook hook_;
  SharedNotes notes_;
  int looks_ = 0;
};

TEST_F(NotifierTest, repeats_what_was_not_heard_and_nothing_else) {
  hook_.refusals = 1;
  facts_.others[1].answers = false;
  run([](NotifierTest* self) -> Task<void> {
    co_await live_until(self, 1);
    co_await live_until(self, 1);  // after a restart
    self->facts_.others[1].answers = true;
    co_await live_until(self, 2);
  });
  EXPECT_EQ(hook_.heard, (std::vector<std::string>{"BoardGone firing", "BoardGone resolved"}));
  EXPECT_TRUE(notes_.notes.empty());
}

TEST_F(NotifierTest, remembers_by_itself_while_there_is_no_quorum) {
  notes_.quorum = false;
  facts_.has_leader = facts_.leads = false;
  run([](NotifierTest* self) -> Task<void> {
    co_await live_until(self, 1);
    EXPECT_TRUE(self->world_.storage.exists(self->file_));
    co_await live_until(self, 1);
    self->notes_.quorum = true;
    self->facts_.has_leader = true;  // another board
    co_await live_until(self, 1);
    EXPECT_TRUE(self->notes_.notes.contains("NoQuorum/")) << "for the leader, who ends it";
  });
  EXPECT_EQ(hook_.heard, std::vector<std::string>{"NoQuorum firing"});
}

TEST_F(NotifierTest, says_once_that_it_is_over_while_no_note_can_be_removed) {
  facts_.board.disk_free_bytes = 1;
  run([](NotifierTest* self) -> Task<void> {
    co_await live_until(self, 1);
    self->notes_.quorum = false;
    self->facts_.board.disk_free_bytes = std::uint64_t{10} << 30;
    co_await live_until(self, 2);
  });
  EXPECT_EQ(hook_.heard,
            (std::vector<std::string>{"DiskNearlyFull firing", "DiskNearlyFull resolved"}));
}

TEST_F(NotifierTest, a_board_that_gives_up_says_so_once) {
  run([](NotifierTest* self) -> Task<void> {
    for (int start = 0; start < 3; ++start) {
      Notifier notifier(self->options_, self->world_, self->notes_, self->file_,
                        [self] { return self->look(); });
      co_await notifier.report_damage("board-1", "raft.db: a page is damaged.");
    }
    co_await live_until(self, 2);  // with a new card, or mended
  });
  EXPECT_EQ(hook_.heard, (std::vector<std::string>{"DataDamaged firing", "DataDamaged resolved"}));
}

}  // namespace
}  // namespace tripod::alerts
