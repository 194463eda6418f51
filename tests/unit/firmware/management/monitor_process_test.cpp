// The supervisor's side of the monitor, with a scripted child and simulated time.

#include "firmware/management/monitor/monitor_process.h"

#include <gtest/gtest.h>

#include "firmware/alerts/tracker.h"
#include "firmware/management/profile.h"
#include "platform/base/encoding/base64.h"
#include "platform/sim/board.h"

namespace tripod::management {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr std::string_view member_settings =
    "# caf\xe9\n[node]\ndata-dir = /data\nroles = etcd\nname = one\n"
    "[etcd]\nname = one\nadvertise-client-urls = http://127.0.0.1:2379\n"
    "initial-advertise-peer-urls = http://127.0.0.1:2380\n"
    "initial-cluster = one=http://127.0.0.1:2380\n"
    "[alerts]\nwebhook = http://192.168.1.2/hook\nheartbeat-url = http://192.168.1.2/ping\n";
constexpr std::string_view worker_settings =
    "[kubelet]\napi-server = https://192.168.1.10:6443\nnode-ip = 192.168.1.14\n"
    "worker-ca-file = /data/pki/ca.crt\nworker-cert-file = /data/pki/worker.crt\n"
    "worker-key-file = /data/pki/worker.key\n"
    "[node]\ndata-dir = /data\nroles = kubelet\nname = one\n";

enum class Behaviour : std::uint8_t { answers, stays_busy, hangs, cannot_start };

/// The launcher, and the one monitor that runs at a time.
class FakeMonitor final : public boards::Launcher {
 public:
  explicit FakeMonitor(sim::BoardQueue& queue) : queue_(queue) {}

  Result<std::unique_ptr<boards::ChildHandle>> start(const boards::ChildSpec&,
                                                     boards::ChildEvents events) override {
    ++starts;
    if (behaviour == Behaviour::cannot_start) return fail(ErrorCode::io, "out of memory");
    EXPECT_FALSE(is_running);
    is_running = true;
    events_ = std::move(events);
    return std::make_unique<Handle>(*this);
  }
  /// In two pieces, as a socket may deliver it.
  void send_report(std::optional<MonitorAnswer> answer = {}) {
    MonitorReport whole = report;
    whole.answer = std::move(answer);
    const std::string line = json::serialize(json::write_fields(whole)) + '\n';
    for (const std::string& piece : {line.substr(0, 9), line.substr(9)}) {
      if (observer_ != nullptr) observer_->on_data(piece);
    }
  }
  void end(int signal) {
    if (!is_running) return;
    is_running = false;
    events_.on_end({.signal = signal, .text = "signal " + std::to_string(signal)});
  }

  Behaviour behaviour = Behaviour::answers;
  MonitorReport report;
  std::vector<MonitorRequest> requests;
  int starts = 0;
  bool is_running = false;

 private:
  class Connection final : public os::Stream {
   public:
    explicit Connection(FakeMonitor& monitor) : monitor_(monitor) {}
    ~Connection() override {
      monitor_.observer_ = nullptr;
      if (monitor_.is_running && monitor_.behaviour == Behaviour::answers) monitor_.end_soon(0);
    }
    void start(os::StreamObserver& observer) override { monitor_.observer_ = &observer; }
    void write(Bytes data) override { monitor_.on_request(data); }
    std::size_t queued_bytes() const override { return 0; }
    void finish() override {}
    void set_reading(bool) override {}
    os::Address remote() const override { return {}; }
    os::Address local() const override { return {}; }

   private:
    FakeMonitor& monitor_;
  };

  class Handle final : public boards::ChildHandle {
   public:
    explicit Handle(FakeMonitor& monitor) : monitor_(monitor) {}
    int pid() const override { return 2; }
    void signal(int number) override { monitor_.end_soon(number); }
    std::unique_ptr<os::Stream> take_connection() override {
      return std::make_unique<Connection>(monitor_);
    }
    std::uint64_t private_bytes() const override { return 1000; }

   private:
    FakeMonitor& monitor_;
  };

  void end_soon(int signal) {
    queue_.post([this, signal] { end(signal); });
  }
  void on_request(BytesView line) {
    const auto message = json::parse(line);
    ASSERT_TRUE(message);
    json::read_fields(*message, requests.emplace_back());
    MonitorAnswer answer{.id = requests.back().id,
                         .console = {.virtual_ips = std::vector<std::string>{"192.168.1.10"}},
                         .test_outcome = {.failure = "refused"}};
    if (behaviour == Behaviour::answers) queue_.post([this, answer] { send_report(answer); });
    if (behaviour == Behaviour::stays_busy) keep_reporting();
  }
  void keep_reporting() {
    if (observer_ == nullptr) return;
    send_report();
    queue_.at(queue_.simulation().now() + monitor_report_interval, [this] { keep_reporting(); });
  }

  sim::BoardQueue& queue_;
  boards::ChildEvents events_;
  os::StreamObserver* observer_ = nullptr;
};

Task<protocol::Status> read_own_status() {
  co_return protocol::Status{.name = "one", .detail = "a stray \xff"};
}

Task<void> stop_monitor(MonitorProcess* monitor, Scope* checks) {
  checks->cancel();
  co_await checks->join();
  co_await monitor->stop();
}

Task<void> store_test_outcome(MonitorProcess* monitor, Result<protocol::AlertsReport>* outcome) {
  *outcome = co_await monitor->test_alerts();
}

class Monitoring : public testing::Test {
 protected:
  void TearDown() override {
    Scope ending(world_.executor);
    ending.spawn(stop_monitor(&monitor_, &scope_));
    simulation_.run_for(seconds(5));
    EXPECT_FALSE(child_.is_running);
  }

  void start(std::string_view settings) {
    ASSERT_TRUE(write_private(world_.storage, layout_.settings_file, settings));
    scope_.spawn(monitor_.run());
    simulation_.run_for(seconds(3));
  }
  protocol::Status status() {
    protocol::Status status{.faults = protocol::report_faults(world_.log.faults())};
    monitor_.add_to(status);
    return status;
  }
  std::string failure() {
    const std::vector<protocol::FaultReport> faults = status().faults;
    const auto found = std::ranges::find(faults, "MonitorNotRunning", &protocol::FaultReport::id);
    return found == faults.end() ? "" : found->detail;
  }
  Result<protocol::AlertsReport> test_alerts() {
    Result<protocol::AlertsReport> outcome = fail(ErrorCode::timeout, "no outcome");
    scope_.spawn(store_test_outcome(&monitor_, &outcome));
    simulation_.run_for(minutes(1));
    return outcome;
  }

  sim::Simulation simulation_{1};
  sim::Links links_{simulation_};
  sim::SimFabric fabric_{simulation_, links_};
  sim::SimBoard board_{simulation_, fabric_, "one", "192.168.1.14"};
  os::World world_ = board_.world();
  Layout layout_{.settings_file = "/boot/tripod.ini", .data_dir = "/data"};
  FakeMonitor child_{board_.queue()};
  ConsoleFacts console_;
  MonitorProcess monitor_{
      {.layout = layout_,
       .supervisor_token = "token",
       .read_status = read_own_status,
       .on_console_facts = [this](ConsoleFacts facts) { console_ = std::move(facts); },
       .on_line = [](std::string_view) {}},
      world_,
      child_};
  Scope scope_{world_.executor};
};

TEST_F(Monitoring, passes_settings_and_status_on_and_reports_what_comes_back) {
  child_.report = {.alerts = {.failures = 2, .failure = "refused"},
                   .faults = {{"CommonNameAccepted", "nas", "no alternative name"}}};
  start(member_settings);
  ASSERT_EQ(child_.requests.size(), 1U);
  EXPECT_EQ(from_base64(child_.requests[0].settings_base64), member_settings);
  EXPECT_EQ(child_.requests[0].status.name, "one");
  EXPECT_EQ(child_.requests[0].supervisor_token, "token");
  EXPECT_EQ(console_.virtual_ips, std::vector<std::string>{"192.168.1.10"});
  const protocol::Status reported = status();
  EXPECT_TRUE(reported.alerts->has_webhook && reported.alerts->has_heartbeat);
  EXPECT_EQ(reported.alerts->failures, 2);
  ASSERT_EQ(reported.faults.size(), 1U);
  EXPECT_EQ(reported.faults[0].item, "nas");
  EXPECT_EQ(reported.memory.supervisor_bytes, 1000U);
  simulation_.run_for(minutes(10));
  EXPECT_EQ(child_.requests.size(), 11U);
  EXPECT_EQ(child_.starts, 1);
}

TEST_F(Monitoring, a_new_monitor_gets_records_and_settings_that_the_disk_has_lost) {
  start(member_settings);
  child_.report.alerts.records = {{.alert = "BoardGone", .board = "two"}};
  child_.send_report();
  ASSERT_TRUE(write_private(world_.storage, layout_.settings_file, "nonsense"));
  child_.end(6);
  EXPECT_EQ(failure(), "it ended with signal 6");
  simulation_.run_for(seconds(3));
  ASSERT_EQ(child_.starts, 2);
  const MonitorRequest& request = child_.requests.back();
  ASSERT_EQ(request.status.alerts->records.size(), 1U);
  EXPECT_EQ(request.status.alerts->records[0].key(), "BoardGone/two");
  EXPECT_EQ(from_base64(request.settings_base64), member_settings);
  EXPECT_EQ(failure(), "");
}

TEST_F(Monitoring, after_repeated_crashes_the_fault_lasts_until_the_monitor_is_stable) {
  start(member_settings);
  for (int crash = 0; crash < 2; ++crash) {
    child_.end(6);
    simulation_.run_for(minutes(2));
  }
  EXPECT_TRUE(child_.is_running);
  EXPECT_NE(failure(), "");
  simulation_.run_for(minutes(4));
  EXPECT_EQ(failure(), "");
}

TEST_F(Monitoring, a_monitor_that_cannot_start_leaves_the_alerts_to_other_boards) {
  child_.behaviour = Behaviour::cannot_start;
  start(member_settings);
  simulation_.run_for(minutes(10));
  EXPECT_EQ(failure(), "it could not be started: out of memory");
  EXPECT_GT(child_.starts, 10);
  EXPECT_LT(child_.starts, 20);
  health::ClusterFacts facts;
  facts.has_quorum = true;
  facts.boards.resize(2);
  facts.boards[0].name = "one";
  facts.boards[0].status = status();
  facts.boards[1].name = "two";
  facts.boards[1].status.alerts = {.has_webhook = true, .has_heartbeat = true, .failures = 50};
  EXPECT_EQ(alerts::choose_sender(facts), "two");
  EXPECT_TRUE(alerts::sends_heartbeat(facts, "two"));
  const auto outcome = test_alerts();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, ErrorCode::unavailable);
}

TEST_F(Monitoring, replaces_a_silent_monitor) {
  child_.behaviour = Behaviour::hangs;
  start(member_settings);
  simulation_.run_for(seconds(35));
  EXPECT_EQ(failure(), "it gave no answer for 30 s");
  EXPECT_EQ(child_.starts, 2);
}

TEST_F(Monitoring, gives_a_busy_monitor_ten_minutes) {
  child_.behaviour = Behaviour::stays_busy;
  start(member_settings);
  simulation_.run_for(minutes(9));
  EXPECT_EQ(failure(), "");
  simulation_.run_for(minutes(2));
  EXPECT_EQ(failure(), "it gave no answer for 600 s");
  EXPECT_EQ(child_.starts, 2);
}

// The leader's status has the address of a webhook that runs in the cluster.
TEST_F(Monitoring, a_test_of_alerts_gets_the_status_of_its_own_board) {
  start(member_settings);
  ASSERT_TRUE(test_alerts());
  const auto test =
      std::ranges::find(child_.requests, MonitorTask::test_alerts, &MonitorRequest::task);
  ASSERT_NE(test, child_.requests.end());
  EXPECT_EQ(test->status.name, "one");
}

TEST_F(Monitoring, a_worker_has_a_monitor_only_for_a_test) {
  start(worker_settings);
  simulation_.run_for(minutes(5));
  EXPECT_EQ(child_.starts, 0);
  const auto outcome = test_alerts();
  ASSERT_TRUE(outcome) << outcome.error().message;
  EXPECT_EQ(outcome->failure, "refused");
  EXPECT_EQ(child_.requests.back().task, MonitorTask::test_alerts);
  EXPECT_FALSE(child_.is_running);
  EXPECT_EQ(failure(), "");
}

TEST_F(Monitoring, a_board_that_is_reset_stops_its_monitor_and_forgets_its_alerts) {
  child_.report.alerts.records = {{.alert = "BoardGone", .board = "two"}};
  start(member_settings);
  ASSERT_TRUE(write_private(world_.storage, alert_records_file(layout_), "{}"));
  ASSERT_TRUE(write_private(world_.storage, layout_.settings_file, ""));
  monitor_.reload();
  simulation_.run_for(seconds(5));
  EXPECT_FALSE(child_.is_running);
  EXPECT_TRUE(status().alerts->records.empty());
  EXPECT_FALSE(world_.storage.exists(alert_records_file(layout_)));
  EXPECT_EQ(failure(), "");
}

}  // namespace
}  // namespace tripod::management
