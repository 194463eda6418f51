#include "firmware/management/monitor/monitor_process.h"

#include <format>
#include <limits>

#include "firmware/alerts/notifier.h"
#include "firmware/management/identity.h"
#include "firmware/protocol/faults.h"

namespace tripod::management {
namespace {

/// Changes come in bursts, and each check asks all boards.
constexpr Duration check_pause_min = std::chrono::seconds(2);
constexpr Duration monitor_silence_max = std::chrono::seconds(30);
constexpr Duration monitor_answer_timeout = std::chrono::minutes(10);
constexpr Duration monitor_stop_timeout = std::chrono::seconds(2);
constexpr std::size_t monitor_line_bytes_max = 2048;
/// A new monitor needs three checks to see that a problem lasts. One that keeps failing before it
/// has made twice as many may never send an alert.
constexpr int checks_until_stable = 6;

}  // namespace

MonitorProcess::MonitorProcess(Options options, os::World world, boards::Launcher& launcher)
    : options_(std::move(options)), world_(world), launcher_(launcher), log_(world.log, "monitor") {
  report_.alerts.records = alerts::read_records(world.storage, alert_records_file(options_.layout));
}

Task<void> MonitorProcess::run() {
  while (co_await async::sleep_for(world_.clock, std::min(check_pause_min, interval()))) {
    if (const Result<> read = co_await read_settings(); !read) co_await forget_cluster();
    if (!settings_.has_member) {
      co_await stop_when_idle();
    } else if (child_ || world_.clock.now() >= next_start_) {
      co_await check_health();
    }
    const Duration rest =
        settings_.has_member && !child_ ? next_start_ - world_.clock.now() : interval();
    std::ignore = co_await async::with_timeout(
        world_.clock, std::max(rest - check_pause_min, Duration::zero()), wake_.wait());
  }
}

Task<Result<>> MonitorProcess::read_settings() {
  settings_ = CO_TRY(co_await async::run_on(world_.storage_lane, [this] {
    const Layout& layout = options_.layout;
    const auto load = [&](const std::string& file) -> Result<Settings> {
      Bytes text = world_.storage.read_file(file, ini::file_bytes_max).value_or("");
      const node::Config config = TRY(node::load_config(text, layout.settings_file, {}));
      return Settings{std::move(text), config.alerts,
                      config.has(node::Role::etcd) || config.has(node::Role::apiserver)};
    };
    return load(layout.settings_file).or_else([&](const Error&) {
      return load(layout.state("last-good.ini"));
    });
  }));
  co_return Result<>{};
}

/// Does nothing unless the board is blank.
Task<void> MonitorProcess::forget_cluster() {
  const bool has_left = co_await async::run_on(
      world_.storage_lane, [this] { return is_blank(world_.storage, options_.layout); });
  if (!has_left) co_return;
  settings_ = {};
  co_await stop();
  if (std::exchange(report_, {}).alerts.records.empty()) co_return;
  const Result<> removed = co_await async::run_on(world_.storage_lane, [this] {
    return world_.storage.remove_file(alert_records_file(options_.layout));
  });
  if (!removed) log_.warn("old alerts are still stored", LogField("why", removed.error().message));
}

Task<void> MonitorProcess::check_health() {
  protocol::Status status = co_await options_.read_status();
  auto answer = co_await ask(MonitorTask::check_health, std::move(status));
  if (!answer) co_return;
  options_.on_console_facts(std::move(answer->console));
  if (!connection_ || checks_ == checks_until_stable) co_return;
  ++checks_;
  if (checks_ == checks_until_stable) backoff_ = boards::Backoff();
  if (backoff_.failures() <= 1) set_failure("");
}

Task<void> MonitorProcess::stop_when_idle() {
  if (!pending_.empty()) co_return;
  co_await stop();
  set_failure("");
  report_ = {.alerts = {.records = std::move(report_.alerts.records)}};
}

Task<void> MonitorProcess::stop() {
  disconnect();  // The monitor then finishes its writes, and ends.
  std::ignore = co_await async::with_timeout(world_.clock, monitor_stop_timeout, wait_for_end());
  if (child_ && !connection_) child_->signal(boards::signal_kill);
}

Task<Result<>> MonitorProcess::wait_for_end() {
  while (child_ && !connection_) CO_TRY(co_await ended_.wait());
  co_return Result<>{};
}

Task<Result<protocol::AlertsReport>> MonitorProcess::test_alerts() {
  CO_TRY(co_await read_settings());
  protocol::Status status = co_await options_.read_status();
  auto answer = co_await ask(MonitorTask::test_alerts, std::move(status));
  if (!settings_.has_member) reload();
  co_return CO_TRY(std::move(answer)).test_outcome;
}

Duration MonitorProcess::interval() const {
  return alerts::interval_of(settings_.alerts);
}

protocol::AlertsReport MonitorProcess::alerts_report() const {
  protocol::AlertsReport report = report_.alerts;
  report.has_webhook = !settings_.alerts.webhook.empty();
  // While this monitor fails, the other boards must not leave alerts and heartbeats to it.
  report.has_heartbeat = !settings_.alerts.heartbeat_url.empty() && failure_.empty();
  if (!failure_.empty()) report.failures = std::numeric_limits<std::int32_t>::max();
  return report;
}

void MonitorProcess::add_to(protocol::Status& status) const {
  status.alerts = alerts_report();
  for (const protocol::FaultReport& fault : report_.faults) {
    const auto is_same = [&](const protocol::FaultReport& other) {
      return other.id == fault.id && other.item == fault.item;
    };
    if (std::ranges::none_of(status.faults, is_same)) status.faults.push_back(fault);
  }
  if (child_) status.memory.supervisor_bytes += child_->private_bytes();
}

Task<Result<MonitorAnswer>> MonitorProcess::ask(MonitorTask task, protocol::Status status) {
  const async::ScopeCore& scope = co_await async::current_scope();
  if (scope.cancelled()) co_return fail(ErrorCode::cancelled, "the board stops");
  if (!child_) start();
  const std::uint64_t id = ++last_id_;
  async::Channel<MonitorAnswer> answers(1);
  if (connection_) {
    status.alerts = alerts_report();
    connection_->send(json::write_fields(MonitorRequest{
        id, task, to_base64(settings_.text), options_.supervisor_token, std::move(status)}));
    pending_[id] = &answers;
  } else {
    answers.close();
  }
  auto answer = co_await wait_for_answer(&answers);
  pending_.erase(id);
  if (answer || answer.error() != ErrorCode::closed) co_return answer;
  co_return fail(ErrorCode::unavailable,
                 "the board's monitor does not run" + (failure_.empty() ? "" : ": " + failure_));
}

/// It counts its own waits, so a pause of the whole machine does not look like a hang.
Task<Result<MonitorAnswer>> MonitorProcess::wait_for_answer(
    async::Channel<MonitorAnswer>* answers) {
  Duration silence{};
  for (Duration waited = monitor_report_interval;; waited += monitor_report_interval) {
    const std::uint64_t reports_before = reports_;
    auto answer =
        co_await async::with_timeout(world_.clock, monitor_report_interval, answers->pop());
    if (answer || answer.error() != ErrorCode::timeout) co_return answer;
    silence = reports_ == reports_before ? silence + monitor_report_interval : Duration();
    if (connection_ && (silence >= monitor_silence_max || waited >= monitor_answer_timeout)) {
      child_->signal(boards::signal_kill);
      on_failure(std::format("it gave no answer for {} s", waited / std::chrono::seconds(1)));
    }
  }
}

void MonitorProcess::start() {
  CHECK(!child_ && !connection_);
  const auto on_output = [this](BytesView more) {
    split_lines(more, partial_line_, monitor_line_bytes_max, options_.on_line);
  };
  // The program's file may be gone by now, or be that of another release.
  auto started = launcher_.start(
      {.program = "/proc/self/exe",
       .arguments = {std::string(monitor_command), options_.layout.settings_file,
                     options_.layout.data_dir},
       .killed_last = true,
       .has_connection = true},
      {.on_output = on_output, .on_end = [this](const boards::ChildEnd& end) { on_end(end); }});
  if (!started) return on_failure("it could not be started: " + started.error().message);
  child_ = std::move(*started);
  std::unique_ptr<os::Stream> stream = child_->take_connection();
  CHECK(stream != nullptr);
  connection_.emplace(std::move(stream), [this](const json::Value& line) { on_report(line); });
  partial_line_.clear();
  checks_ = 0;
}

void MonitorProcess::on_report(const json::Value& message) {
  report_ = {};
  json::read_fields(message, report_);
  ++reports_;
  auto answer = std::exchange(report_.answer, std::nullopt);
  if (answer && pending_.contains(answer->id)) {
    async::Channel<MonitorAnswer>* answers = pending_.at(answer->id);
    answers->try_push(std::move(*answer));
  }
}

void MonitorProcess::on_end(const boards::ChildEnd& end) {
  child_.reset();
  if (connection_) on_failure("it ended with " + end.text);
  ended_.notify();
}

void MonitorProcess::on_failure(std::string why) {
  log_.error("the monitor has failed", LogField("why", why));
  set_failure(std::move(why));
  next_start_ = world_.clock.now() + backoff_.next(Duration::zero());
  disconnect();
  wake_.notify();
}

void MonitorProcess::set_failure(std::string why) {
  failure_ = std::move(why);
  log_.set_fault(protocol::faults::monitor, failure_);
}

void MonitorProcess::disconnect() {
  connection_.reset();
  for (const auto& [id, answers] : std::exchange(pending_, {})) answers->close();
}

}  // namespace tripod::management
