#include "firmware/alerts/notifier.h"

#include <algorithm>
#include <format>

#include "firmware/alerts/message.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/http/network_transport.h"
#include "platform/https/url.h"
#include "platform/os/text_file.h"
#include "platform/tls/stream.h"

namespace tripod::alerts {
namespace {

constexpr std::size_t file_bytes_max = 256 * 1024;
constexpr std::size_t answer_bytes_max = 64 * 1024;
constexpr Duration answer_patience = std::chrono::seconds(10);
constexpr Duration interval_max = std::chrono::seconds(10);
constexpr Duration pause_max = std::chrono::minutes(5);

Result<http::TlsConnect> sessions(os::World world, const std::string& ca_file, std::string host) {
  auto authority = TRY(os::read_text_file(world.storage, ca_file, file_bytes_max));
  auto context = TRY(tls::Context::open(tls::Context::Side::client,
                                        {.certificate_pem = {},
                                         .key_pem = {},
                                         .authority_pem = std::move(authority),
                                         .alpn = {"http/1.1"}},
                                        world.entropy));
  return [world, context, name = std::move(host)](std::unique_ptr<os::Stream> lower) {
    return tls::connect(world, context, std::move(lower), name);
  };
}

}  // namespace

Notifier::Notifier(Options options, os::World world, Notes& notes, std::string file,
                   std::function<Facts()> look)
    : options_(std::move(options)),
      world_(world),
      notes_(notes),
      file_(std::move(file)),
      look_(std::move(look)),
      log_(world.log, "alerts"),
      book_(options_.patience) {
  kept_ = world.storage.read_file(file_, file_bytes_max).value_or("");
  for (std::string_view line : split(kept_, '\n')) {
    if (auto alert = read_note(line)) unnoted_.push_back(std::move(*alert));
  }
}

Task<void> Notifier::run() {
  const Duration interval = std::min<Duration>(options_.patience / 4, interval_max);
  // First a pause: the other boards are not there in the moment in which this one starts.
  while (co_await async::sleep_for(world_.clock, interval)) co_await look_around();
}

Task<void> Notifier::look_around() {
  const Facts facts = look_();
  if (!facts.board.disk_free_bytes) co_return;  // this board has just begun
  const auto known = co_await told();
  if (!known) co_return;
  const std::vector<Alert> news = book_.look(facts, *known, moment());
  if (!news.empty() && world_.clock.now() >= next_try_) {
    // Two messages: readers look at the status of the whole.
    for (const bool over : {false, true}) {
      std::vector<Alert> alike;
      std::ranges::copy_if(news, std::back_inserter(alike),
                           [over](const Alert& alert) { return alert.ended.has_value() == over; });
      if (!alike.empty()) std::ignore = co_await tell(std::move(alike));
    }
  }
  co_await settle();
}

Task<Result<std::vector<Alert>>> Notifier::told() {
  std::vector<Alert> all = unnoted_;
  const std::vector<Bytes> notes = CO_TRY(co_await notes_.read());
  for (const Bytes& text : notes) {
    auto alert = read_note(text);
    if (!alert || std::ranges::contains(over_, alert->subject())) continue;
    if (!std::ranges::contains(all, alert->subject(), &Alert::subject))
      all.push_back(std::move(*alert));
  }
  co_return all;
}

Task<void> Notifier::report_damage(std::string board, std::string why) {
  Alert alert{.finding = {{Kind::data_damaged, std::move(board)}, std::move(why), true},
              .began = world_.clock.wall_now()};
  if (std::ranges::contains(unnoted_, alert.subject(), &Alert::subject)) co_return;
  if (co_await tell({std::move(alert)})) co_await keep_file();
}

Task<bool> Notifier::tell(std::vector<Alert> alerts) {
  const auto sent = co_await post(message(alerts));
  if (!sent) {
    if (sent.error() == ErrorCode::cancelled) co_return false;
    if (pause_ == Duration())
      log_.warn("sending alerts failed", LogField("why", sent.error().message));
    pause_ = std::clamp<Duration>(pause_ * 2, std::chrono::seconds(1), pause_max);
    next_try_ = world_.clock.now() + pause_;
    co_return false;
  }
  pause_ = {};
  for (Alert& alert : alerts) {
    const Subject subject = alert.subject();
    log_.info(alert.ended ? "alert resolved" : "alert sent", LogField("alert", name_of(subject)));
    std::erase_if(unnoted_, [&](const Alert& other) { return other.subject() == subject; });
    std::erase(over_, subject);
    if (alert.ended) {
      over_.push_back(subject);
    } else {
      unnoted_.push_back(std::move(alert));
    }
  }
  co_return true;
}

Task<Result<>> Notifier::post(std::string body) {
  const https::Url url = CO_TRY(https::parse_web_url(options_.webhook));
  http::NetworkOptions options;
  options.host = url.host;
  options.port = url.port;
  if (url.tls) options.tls = CO_TRY(sessions(world_, options_.webhook_ca_file, url.host));
  http::NetworkTransport server(world_.executor, world_.clock, world_.network, std::move(options));
  http::RequestHead head{.method = "POST",
                         .path = url.path,
                         .query = url.query,
                         .authority = {},
                         .headers = {{"content-type", "application/json"}}};
  const auto answer = co_await async::with_timeout(
      world_.clock, answer_patience,
      http::fetch(server, std::move(head), std::move(body), answer_bytes_max));
  co_await server.drain();
  if (!answer) co_return std::unexpected(answer.error());
  if (answer->head.status < 200 || answer->head.status > 299) {
    co_return fail(ErrorCode::unavailable,
                   std::format("{} answered with {}", url.host, answer->head.status));
  }
  co_return Result<>{};
}

Task<void> Notifier::settle() {
  while (!over_.empty()) {
    const Subject subject = over_.front();
    if (!co_await notes_.remove(name_of(subject))) break;
    over_.erase(over_.begin());
  }
  while (!unnoted_.empty()) {
    const Alert alert = unnoted_.front();
    if (!co_await notes_.put(name_of(alert.subject()), note_of(alert))) break;
    unnoted_.erase(unnoted_.begin());
  }
  co_await keep_file();
}

Task<void> Notifier::keep_file() {
  std::string now;
  for (const Alert& alert : unnoted_) now += note_of(alert) + '\n';
  if (now == kept_) co_return;
  const auto written = co_await async::run_on(
      world_.storage_lane, [this, &now] { return world_.storage.replace_file(file_, now, 0600); });
  // Without the file a restart repeats what is wrong: better than silence.
  if (!written) log_.warn("not remembered", LogField("why", written.error().message));
  kept_ = std::move(now);
}

}  // namespace tripod::alerts
