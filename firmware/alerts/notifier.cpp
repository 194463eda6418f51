#include "firmware/alerts/notifier.h"

#include <algorithm>
#include <format>

#include "firmware/alerts/aliases.h"
#include "firmware/alerts/delivery.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/https/connect.h"
#include "platform/tls/common_name.h"

namespace tripod::alerts {
namespace {

constexpr std::size_t file_bytes_max = 2 << 20;
constexpr Duration interval_max = std::chrono::minutes(1);
constexpr std::int64_t backoff_exponent_max = 8;  // 256 s

bool is_duty(const Duties& duties, const AlertRecord& alert) {
  const health::Needs needs = health::find_check(alert.alert)->needs;
  return duties.all_alerts ||
         (!alert.board.empty() && alert.board == duties.own_board &&
          (needs == health::Needs::board || needs == health::Needs::ready_board));
}

}  // namespace

std::string encode_record(const AlertRecord& record) {
  return json::serialize(json::write_fields(record));
}

AlertRecord decode_record(BytesView text) {
  AlertRecord record;
  json::read_fields(json::parse(text).value_or(json::Value()), record);
  return record;
}

Records read_records(os::Storage& storage, const std::string& file) {
  Records records;
  const Bytes text = storage.read_file(file, file_bytes_max).value_or("");
  for (const std::string_view line : split(text, '\n')) {
    if (AlertRecord record = decode_record(line); !record.alert.empty())
      records.push_back(std::move(record));
  }
  return records;
}

Duration interval_of(const Options& options) {
  const Duration for_alerts = std::min<Duration>(options.patience / 3, interval_max);
  return options.heartbeat_url.empty()
             ? for_alerts
             : std::min<Duration>(for_alerts, options.heartbeat_interval / 2);
}

Notifier::Notifier(os::World world, std::string file, std::function<void()> on_records)
    : world_(world),
      file_(std::move(file)),
      on_records_(std::move(on_records)),
      log_(world.log, "alerts"),
      addresses_(world, file_ + ".addresses") {
  tracker_.merge(read_records(world.storage, file_), world.clock.wall_now());
}

void Notifier::configure(const Options& options) {
  if (options == options_) return;
  if (options.webhook != options_.webhook || options.format != options_.format) clear_failure();
  for (const auto url : {&Options::webhook, &Options::heartbeat_url}) {
    if (const auto old = request_for(options_.*url); old && options.*url != options_.*url)
      tls::report_common_name(world_.log, old->url.host, false);
  }
  options_ = options;
  next_attempt_ = next_heartbeat_ = {};
}

protocol::AlertsReport Notifier::report() const {
  return {.has_webhook = !options_.webhook.empty(),
          .has_heartbeat = !options_.heartbeat_url.empty(),
          .failures = failures_,
          .failure = failure_,
          .heartbeat_failure = heartbeat_failure_,
          .records = tracker_.records()};
}

Tracker::Round Notifier::round() const {
  // The hash is too short to confirm a guess of the URL.
  const std::uint64_t receiver = fnv1a(options_.format + options_.webhook) & 0xffffU;
  return {world_.clock.now(), world_.clock.wall_now(), options_.patience,
          std::format("{:04x}", receiver)};
}

Task<void> Notifier::merge(Records sent) {
  if (!tracker_.merge(sent, world_.clock.wall_now())) co_return;
  clear_failure();
  if (on_records_) on_records_();
  co_await save();
}

Task<void> Notifier::notify(const health::ClusterFacts* facts, const health::Problems* problems,
                            Duties duties) {
  co_await learn_addresses(facts);
  health::Problems tracked = *problems;
  if (has_labels(options_))
    std::ranges::move(aliases_of(*facts, *problems, tracker_.records()),
                      std::back_inserter(tracked));
  const Records due = tracker_.update(*facts, tracked, round());
  for (const bool fires : {true, false}) {
    Records alike = due;
    std::erase_if(alike, [&](const AlertRecord& each) {
      return each.is_firing() != fires || !is_duty(duties, each);
    });
    if (!options_.webhook.empty()) co_await send_due(std::move(alike));
  }
  if (!duties.heartbeat || options_.heartbeat_url.empty()) {
    heartbeat_failure_.clear();
  } else if (world_.clock.now() + interval() > next_heartbeat_) {  // the next round would be late
    std::ignore = co_await send_heartbeat();
  }
}

Task<void> Notifier::learn_addresses(const health::ClusterFacts* facts) {
  std::vector<std::string> hosts;
  for (const std::string& text : {options_.webhook, options_.heartbeat_url}) {
    auto request = request_for(text);
    if (!request) continue;
    // Only the route's first host is wanted, which may be a proxy.
    request->url.tls = false;
    if (const auto route = https::route_to(world_, options_.outgoing, request->url, nullptr))
      hosts.push_back(route->host);
  }
  if (const protocol::AppReport* apps = facts->apps()) {
    for (const protocol::HostedServer& server : apps->servers) {
      if (!server.addresses.empty()) addresses_.set_local(server.host, server.addresses);
    }
  }
  for (const std::string& host : hosts) co_await addresses_.refresh(host);
  co_await addresses_.save(std::move(hosts));
}

Task<void> Notifier::send_now(health::Problem problem) {
  Records due = tracker_.fire_now(problem, round());
  if (!due.empty() && !options_.webhook.empty()) std::ignore = co_await send(std::move(due));
}

Task<Result<>> Notifier::send_test(std::string board) {
  return send({make_test_alert(std::move(board), world_.clock.wall_now())});
}

Task<void> Notifier::send_due(Records alerts) {
  std::vector<Records> messages;
  if (has_labels(options_)) {
    messages = split_off_aliases(alerts);
  } else {
    // These were sent before the format changed. They end, but their problem may not be over.
    Records aliases;
    std::ranges::copy_if(alerts, std::back_inserter(aliases), is_always_alias);
    std::erase_if(alerts, is_always_alias);
    co_await merge(std::move(aliases));
    if (!alerts.empty()) messages.push_back(std::move(alerts));
  }
  for (Records& message : messages) {
    if (world_.clock.now() < next_attempt_ || !co_await send(std::move(message))) break;
  }
}

Task<Result<>> Notifier::send(Records alerts) {
  const Result<> answer = co_await deliver_alerts(addresses_.world(), options_, alerts);
  if (!answer) {
    if (answer.error() == ErrorCode::cancelled) co_return std::unexpected(answer.error());
    failure_ = to_utf8(answer.error().message);
    if (failures_ == 0) log_.warn("sending alerts failed", LogField("why", failure_));
    next_attempt_ =
        world_.clock.now() + std::chrono::seconds(1 << std::min(failures_, backoff_exponent_max));
    ++failures_;
    co_return std::unexpected(answer.error());
  }
  clear_failure();
  for (const AlertRecord& alert : alerts)
    log_.info(alert.is_firing() ? "alert sent" : "alert resolved", LogField("alert", alert.key()));
  co_await merge(std::move(alerts));
  co_return Result<>{};
}

Task<Result<>> Notifier::send_heartbeat() {
  const MonotonicTime began = world_.clock.now();
  const Result<> answer = co_await deliver_heartbeat(addresses_.world(), options_);
  heartbeat_failure_ = answer ? "" : to_utf8(answer.error().message);
  next_heartbeat_ = answer ? began + options_.heartbeat_interval : began;
  if (!answer) co_return std::unexpected(answer.error());
  co_return Result<>{};
}

void Notifier::clear_failure() {
  failures_ = 0;
  failure_.clear();
  next_attempt_ = {};
}

Task<void> Notifier::save() {
  std::string text;
  for (const AlertRecord& record : tracker_.records()) text += encode_record(record) + '\n';
  const auto written = co_await async::run_on(
      world_.storage_lane, [&] { return world_.storage.replace_file(file_, text, 0600); });
  // Without the file a restart repeats what is wrong: better than silence.
  if (!written) log_.warn("not remembered", LogField("why", written.error().message));
}

}  // namespace tripod::alerts
