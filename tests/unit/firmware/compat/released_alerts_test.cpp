// Problems keep their ids, and alerts their names and labels (tests/compat/interface.txt):
//
//   problem ID SEVERITY              in `tripod status -o json`
//   alert CAUSE NAME LABEL,...       what the webhook gets for the example of the check CAUSE
//
// Few of these faults can be caused on a running board, so the release's own code gets the
// examples: with TRIPOD_RECORD=COMMIT, this program adds the lines.

#include <gtest/gtest.h>

#include <cstdlib>
#include <format>
#include <set>

#include "firmware/alerts/notifier.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/boards/system/files.h"
#include "platform/http/server.h"
#include "platform/json/items.h"
#include "platform/linux/machine.h"
#include "tests/unit/firmware/health/examples.h"

namespace tripod {
namespace {

constexpr const char* interface_file = "tests/compat/interface.txt";
using InterfaceLines = std::set<std::string>;

/// Only the severity has the same value in every cluster.
std::string labels_of_alert(const json::Value& alert) {
  std::vector<std::string> labels;
  for (const auto& [name, value] : *json::get_object(alert, "labels")) {
    if (name == "severity") {
      labels.push_back(std::format("severity={}", json::as_string(value)));
    } else if (name != "alertname") {
      labels.emplace_back(name);
    }
  }
  std::ranges::sort(labels);
  return join(labels, ",");
}

/// The server of board-2 has ended, and the leader has noticed that.
health::ClusterFacts stopped_member() {
  health::ClusterFacts facts = health::example_of(health::CheckId::server_down);
  facts.boards[1].status.etcd.reset();
  facts.boards[0].status.etcd->members = {{.name = "board-1", .connected = true},
                                          {.name = "board-2", .connected = false},
                                          {.name = "board-3", .connected = true}};
  return facts;
}

/// The webhook, and the board that sends to it.
class ReleasedAlerts : public testing::Test, public http::Handler {
 public:
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    const auto body = co_await http::read_all(*exchange, 1 << 20);
    const json::Value message = json::parse(body.value()).value();
    for (const json::Value& alert : json::items_of(message, "alerts")) {
      today_.insert(std::format("alert {} {} {}", cause_,
                                json::get_string(alert, "labels", "alertname"),
                                labels_of_alert(alert)));
    }
    co_await http::send(*exchange, {200, {}}, share(""));
  }

  Task<void> observe(std::string cause, health::CheckId id, health::ClusterFacts facts) {
    cause_ = std::move(cause);
    health::Problems problems = health::diagnose(facts, health::example_time);
    std::erase_if(problems, [&](const health::Problem& each) { return each.id != id; });
    const json::Value printed = health::to_json(problems);
    for (const json::Value& problem : json::items_of(printed)) {
      today_.insert(std::format("problem {} {}", json::get_string(problem, "id"),
                                json::get_string(problem, "severity")));
    }
    alerts::Notifier notifier(world_, file_);
    notifier.configure(options_);
    co_await notifier.notify(&facts, &problems, {.all_alerts = true});
    EXPECT_TRUE(world_.storage.remove_file(file_)) << cause_ << " has sent nothing";
  }

  Task<void> observe_all() {
    http::Server server(world_.executor, world_.clock, *this, {}, Logger(world_.log, "test"));
    options_.webhook = "http://" + server.listen(world_.network, {"127.0.0.1", 0})->to_string();
    for (const health::Check& check : health::checks())
      co_await observe(std::string(check.name), check.id, health::example_of(check.id));
    co_await observe("MemberStopped", health::CheckId::server_down, stopped_member());
    co_await server.drain(world_.clock.now());
  }

  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
  os::World world_ = machine_->world();
  std::string file_ = std::format("{}alerts-{:x}", testing::TempDir(), world_.entropy.next());
  alerts::Options options_{.patience = {}};
  std::string cause_;
  InterfaceLines today_;
};

TEST_F(ReleasedAlerts, keep_their_names_and_labels) {
  Scope scope(machine_->loop());
  scope.spawn(observe_all());
  scope.when_idle([this] { machine_->loop().stop(); });
  machine_->loop().run();

  InterfaceLines released;
  const Bytes text = boards::read_text(interface_file, 16 << 20).value();
  for (const std::string_view line : split(text, '\n'))
    if (!line.empty()) released.emplace(line);
  if (std::getenv("TRIPOD_RECORD") != nullptr) {
    released.insert(today_.begin(), today_.end());
    const std::vector<std::string> sorted(released.begin(), released.end());
    ASSERT_TRUE(boards::write_text(interface_file, join(sorted, "\n") + "\n"));
  }
  std::erase_if(released, [](const std::string& line) {
    return !line.starts_with("alert ") && !line.starts_with("problem ");
  });
  ASSERT_FALSE(released.empty());
  for (const std::string& line : released)
    EXPECT_TRUE(today_.contains(line)) << "released, but missing now: " << line;
}

}  // namespace
}  // namespace tripod
