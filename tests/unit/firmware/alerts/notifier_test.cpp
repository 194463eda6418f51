// A notifier, with a webhook of ours on loopback.

#include "firmware/alerts/notifier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "platform/async/sync.h"
#include "platform/http/server.h"
#include "platform/linux/machine.h"
#include "tests/unit/firmware/health/examples.h"

namespace tripod::alerts {
namespace {

/// Notes "BoardGone firing" and the like.
class Hook final : public http::Handler {
 public:
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    auto body = co_await http::read_all(*exchange, 64 * 1024);
    const auto sent = json::parse(body.value_or(""));
    const std::string labels = labels_of(sent.value_or(json::Value()));
    const bool is_refused = !refused_labels.empty() && labels.contains(refused_labels);
    if (status == 200 && !is_refused)
      messages.push_back(sent ? labels : std::string(exchange->request().headers.get("x-title")));
    if (status == 200 && sent) {
      heard.push_back(std::string(json::get_string(*sent, "commonLabels", "alertname")) + ' ' +
                      std::string(json::get_string(*sent, "status")));
    }
    co_await http::send(*exchange, {is_refused ? 500 : status, {}}, share(answer));
  }
  /// "firing BoardGone board-3 warning"
  static std::string labels_of(const json::Value& sent) {
    std::string text(json::get_string(sent, "status"));
    if (const json::Object* labels = json::get_object(sent, "commonLabels")) {
      for (const auto& [name, value] : *labels) text += std::format(" {}", json::as_string(value));
    }
    return text;
  }
  std::vector<std::string> messages;  // their common labels, or their titles
  std::string refused_labels;
  std::vector<std::string> heard;
  int status = 200;
  Bytes answer;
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
    self->options_.webhook = "http://" + address.to_string() + "/hunter2";
    self->options_.heartbeat_url = self->options_.webhook;
    co_await body(self);
    co_await server.drain(world.clock.now());
  }

  /// One round of a notifier that has just started.
  Task<protocol::AlertsReport> restart(health::ClusterFacts facts, Duties duties = {true}) {
    Notifier notifier(world_, file_);
    notifier.configure(options_);
    const health::Problems problems = health::diagnose(facts, health::example_time);
    co_await notifier.notify(&facts, &problems, duties);
    co_return notifier.report();
  }

  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
  os::World world_ = machine_->world();
  std::string file_ = std::format("{}alerts-told-{:x}", testing::TempDir(), world_.entropy.next());
  Options options_{.patience = {}};
  Hook hook_;
};

TEST_F(NotifierTest, repeats_what_was_not_heard_and_nothing_else) {
  hook_.status = 400;
  hook_.answer = "no hook\n/hunter2";
  run([](NotifierTest* self) -> Task<void> {
    const health::ClusterFacts gone = health::example_of(health::CheckId::board_gone);
    const auto refused = co_await self->restart(gone);
    EXPECT_EQ(refused.failure, "127.0.0.1 answered with 400: no hook /***");
    self->hook_.status = 200;
    for (int start = 0; start < 4; ++start)
      co_await self->restart(start < 2 ? gone : health::healthy_cluster());
  });
  EXPECT_THAT(hook_.heard, testing::ElementsAre("BoardGone firing", "BoardGone resolved"));
}

TEST_F(NotifierTest, sends_only_what_is_its_duty) {
  run([](NotifierTest* self) -> Task<void> {
    health::ClusterFacts facts = health::example_of(health::CheckId::disk_nearly_full);
    facts.has_quorum = false;
    co_await self->restart(facts, {});
    co_await self->restart(facts, {.own_board = "board-4"});
  });
  EXPECT_THAT(hook_.heard, testing::ElementsAre("DiskNearlyFull firing"));
}

TEST_F(NotifierTest, resolves_what_an_earlier_release_has_sent) {
  ASSERT_TRUE(world_.storage.replace_file(
      file_,
      R"({"alert":"NoQuorum","board":"","own":false,"began":"2024-10-04T12:00:00Z"})"
      "\n{\n[]\n{\"alert\":\"Newer\"}\n",
      0600));
  run([](NotifierTest* self) -> Task<void> { co_await self->restart(health::healthy_cluster()); });
  EXPECT_THAT(hook_.heard, testing::ElementsAre("NoQuorum resolved"));
}

/// board-2 has that problem, and the leader has no connection to it.
health::ClusterFacts out_of_etcd(health::CheckId id) {
  health::ClusterFacts facts = health::example_of(id);
  facts.boards[0].status.etcd->members = {{.name = "board-1", .connected = true},
                                          {.name = "board-2"},
                                          {.name = "board-3", .connected = true}};
  facts.boards[1].status.state = protocol::ServerState::stopped;
  return facts;
}

TEST_F(NotifierTest, a_member_whose_server_is_down_is_also_gone) {
  run([](NotifierTest* self) -> Task<void> {
    using enum health::CheckId;
    for (const auto id : {server_down, board_cannot_start, settings_invalid}) {
      const std::string_view name = health::check_of(id).name;
      for (int start = 0; start < 2; ++start) co_await self->restart(out_of_etcd(id));
      co_await self->restart(health::healthy_cluster());
      EXPECT_THAT(std::exchange(self->hook_.messages, {}),
                  testing::ElementsAre(std::format("firing {} board-2 critical", name),
                                       "firing BoardGone board-2 warning",
                                       std::format("resolved {} board-2 critical", name),
                                       "resolved BoardGone board-2 warning"));
    }
  });
}

TEST_F(NotifierTest, a_worker_or_a_connected_member_is_not_gone) {
  run([](NotifierTest* self) -> Task<void> {
    health::ClusterFacts facts = out_of_etcd(health::CheckId::server_down);
    facts.boards[0].status.etcd->members[1].connected = true;
    facts.boards[3].status.state = protocol::ServerState::stopped;
    co_await self->restart(facts);
  });
  EXPECT_THAT(hook_.messages, testing::ElementsAre("firing ServerDown critical"));
}

TEST_F(NotifierTest, a_board_stays_gone_until_its_server_is_back) {
  run([](NotifierTest* self) -> Task<void> {
    health::ClusterFacts off = out_of_etcd(health::CheckId::server_down);
    off.boards[1].status.state = protocol::ServerState::unknown;
    co_await self->restart(off);
    co_await self->restart(out_of_etcd(health::CheckId::server_down));
  });
  EXPECT_THAT(hook_.messages, testing::ElementsAre("firing BoardGone board-2 warning",
                                                   "firing ServerDown board-2 critical"));
}

TEST_F(NotifierTest, damage_that_keeps_a_server_down_is_also_data_damaged) {
  run([](NotifierTest* self) -> Task<void> {
    health::ClusterFacts facts = health::example_of(health::CheckId::damage_open);
    for (int start = 0; start < 2; ++start) co_await self->restart(facts);
    EXPECT_EQ(self->hook_.messages.size(), 1U);
    facts.boards[1].status.state = protocol::ServerState::stopped;
    co_await self->restart(facts);
  });
  EXPECT_THAT(hook_.messages, testing::ElementsAre("firing DamageOpen board-2 critical",
                                                   "firing DataDamaged board-2 critical"));
}

TEST_F(NotifierTest, an_old_backup_is_told_for_the_cluster_and_for_each_voting_board) {
  hook_.refused_labels = "board-2";
  run([](NotifierTest* self) -> Task<void> {
    const health::ClusterFacts old = health::example_of(health::CheckId::backup_old);
    EXPECT_EQ((co_await self->restart(old)).failures, 1);
    self->hook_.refused_labels.clear();
    for (int start = 0; start < 4; ++start)
      co_await self->restart(start < 2 ? old : health::healthy_cluster());
  });
  std::vector<std::string> expected;
  for (const char* status : {"firing", "resolved"}) {
    for (const char* instance : {"", "board-1 ", "board-2 ", "board-3 "})
      expected.push_back(std::format("{} BackupOld {}warning", status, instance));
  }
  EXPECT_EQ(hook_.messages, expected);
}

TEST_F(NotifierTest, an_alert_of_release_0_4_0_is_not_sent_again) {
  const AlertRecord open{.alert = "ServerDown",
                         .board = "board-2",
                         .is_error = true,
                         .sent = to_rfc3339(world_.clock.wall_now())};
  ASSERT_TRUE(world_.storage.replace_file(file_, encode_record(open), 0600));
  run([](NotifierTest* self) -> Task<void> {
    co_await self->restart(out_of_etcd(health::CheckId::server_down));
    co_await self->restart(health::healthy_cluster());
  });
  EXPECT_THAT(hook_.heard, testing::ElementsAre("BoardGone firing", "ServerDown resolved",
                                                "BoardGone resolved"));
}

TEST_F(NotifierTest, a_phone_gets_one_message) {
  options_.format = "ntfy";
  run([](NotifierTest* self) -> Task<void> {
    co_await self->restart(out_of_etcd(health::CheckId::server_down));
    co_await self->restart(health::healthy_cluster());
    co_await self->restart(health::example_of(health::CheckId::backup_old));
  });
  EXPECT_THAT(hook_.messages,
              testing::ElementsAre("Error: board-2 runs, but its server is not ready",
                                   "Resolved: board-2 runs, but its server is not ready",
                                   "Warning: The cluster has no recent backup"));
}

TEST_F(NotifierTest, a_phone_is_not_told_of_the_aliases_that_a_program_has_got) {
  run([](NotifierTest* self) -> Task<void> {
    const health::ClusterFacts old = health::example_of(health::CheckId::backup_old);
    co_await self->restart(old);
    self->hook_.messages.clear();
    self->options_.format = "ntfy";
    for (int start = 0; start < 2; ++start) co_await self->restart(old);
  });
  EXPECT_THAT(hook_.messages, testing::ElementsAre("Warning: The cluster has no recent backup"));
}

TEST_F(NotifierTest, a_board_that_gives_up_says_so_once) {
  run([](NotifierTest* self) -> Task<void> {
    for (int start = 0; start < 3; ++start) {
      Notifier notifier(self->world_, self->file_);
      notifier.configure(self->options_);
      co_await notifier.send_now({health::CheckId::data_damaged, {"board-1"}, "a page is damaged"});
    }
    co_await self->restart(health::healthy_cluster());
  });
  EXPECT_THAT(hook_.heard, testing::ElementsAre("DataDamaged firing", "DataDamaged resolved"));
}

TEST_F(NotifierTest, a_heartbeat_for_an_unknown_check_has_failed) {
  hook_.answer = "OK (not found)";
  run([](NotifierTest* self) -> Task<void> {
    const auto report = co_await self->restart(health::healthy_cluster(), {.heartbeat = true});
    EXPECT_EQ(report.heartbeat_failure, "127.0.0.1 has no check at that URL");
  });
}

}  // namespace
}  // namespace tripod::alerts
