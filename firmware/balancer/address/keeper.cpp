#include "firmware/balancer/address/keeper.h"

#include <cmath>

namespace tripod::balancer {
namespace {

constexpr Duration write_patience = std::chrono::seconds(1);
constexpr Duration retry_pause = Milliseconds(100);
constexpr Duration ask_interval = Milliseconds(250);
constexpr Duration leader_ask_interval = Milliseconds(1500);  // it comes forward last
constexpr Duration look_timeout_max = std::chrono::seconds(10);
constexpr Duration ask_again_pause = Milliseconds(50);
constexpr Duration drain_patience = Milliseconds(400);
constexpr Duration farewell_pause = Milliseconds(100);  // for the successor to be there
constexpr Duration stop_patience = std::chrono::seconds(2);
constexpr int pause_per_extension = 6;
constexpr int announcements = 5;  // one a look

}  // namespace

Keeper::Keeper(Options options, Means means, os::World world, metrics::Registry& metrics)
    : options_(std::move(options)),
      means_(std::move(means)),
      clock_(world.clock),
      logger_(world.log, "balancer.address"),
      contest_(options_.self, options_.preferred, options_.times),
      held_(metrics.gauge("tripod_balancer_virtual_ip_held",
                          "1 while this board answers at the address that all boards share.")),
      answer_timeout_(options_.times.extended(options_.times.extension).look_max),
      look_timeout_(answer_timeout_),
      scope_(world.executor) {
  held_.set(0);
  for (const std::string& address : options_.addresses) {
    places_.push_back({address.substr(0, address.find('/')), options_.port});
  }
}

Keeper::~Keeper() {
  held_.set(std::nan(""));
}

void Keeper::start() {
  means_.record.observe([this] { changed_.notify(); });
  scope_.spawn(run());
  scope_.spawn(watch_over_holder());
}

Task<void> Keeper::stop() {
  contest_.leave(clock_.now());
  changed_.notify();
  auto limit =
      clock_.call_at(clock_.now() + stop_patience, [left = left_]() mutable { left.set(); });
  co_await left_.uncancellable();
  scope_.cancel();
  co_await scope_.join();
  co_await withdraw({});
  means_.front.end_at(places_);
}

Task<void> Keeper::run() {
  while (!scope_.cancelled()) {
    contest_.set_well(means_.is_well(), clock_.now());
    contest_.set_leads(means_.leads());
    bool good = co_await look();
    if (answers_ && !contest_.is_holder()) {
      co_await withdraw({});  // another board has it, and the kernel has taken it from this one
      means_.front.end_at(places_);
    }
    good = good && co_await move();
    if (contest_.may_answer(clock_.now())) {
      prolong();
    } else if (clock_.now() >= lapses_at_) {
      held_.set(0);  // no look succeeds, and the kernel has taken the address away
    }
    moved_.notify();
    if (contest_.has_left()) break;
    // A look that came too late to count is not made up for by the next one in its time.
    if (contest_.is_holder() && !contest_.may_answer(clock_.now())) good = false;
    const Duration pause = good ? contest_.pause(clock_.now()) : retry_pause;
    std::ignore = co_await async::with_timeout(clock_, pause, changed_.wait());
  }
  left_.set();
}

Task<bool> Keeper::look() {
  const MonotonicTime began = clock_.now();
  auto entry = co_await async::with_timeout(clock_, look_timeout_, means_.record.read());
  // A late look renews nothing, but it tells a slow board who the holder is.
  look_timeout_ = entry ? answer_timeout_ : std::min(2 * look_timeout_, look_timeout_max);
  if (!entry) co_return false;
  contest_.allow_extension(means_.allows_extension());
  contest_.saw(entry->version, to_record(entry->text), began, clock_.now());
  co_return true;
}

/// False: to be tried again.
Task<bool> Keeper::move() {
  Move next = contest_.next(clock_.now());
  if (next.kind == Move::Kind::none) co_return true;
  if (next.kind == Move::Kind::take_over) {
    for (const os::Address& place : places_) {
      if (!co_await means_.front.is_answered(place)) continue;
      say_trouble("another machine still answers there");
      co_return false;
    }
    if (!co_await async::sleep_until(clock_, next.when)) co_return false;
  }
  if (next.kind != Move::Kind::give_up) co_return co_await write(std::move(next.record));
  co_await withdraw(drain_patience);
  contest_.gave_up();
  const bool written = co_await write(std::move(next.record));
  // Clients come again as soon as their connection ends.
  std::ignore = co_await async::sleep_for(clock_, farewell_pause);
  means_.front.end_at(places_);
  co_return written;
}

Task<bool> Keeper::write(Record record) {
  const MonotonicTime began = clock_.now();
  auto version = co_await async::with_timeout(
      clock_, write_patience, means_.record.replace(contest_.version(), to_text(record)));
  if (!version) co_return false;
  if (*version == 0) {
    changed_.notify();  // another board was faster
  } else {
    contest_.saw(*version, std::move(record), began, clock_.now());
  }
  co_return true;
}

/// What is in the way; empty when this board answers.
std::string Keeper::take() {
  for (const std::string& address : options_.addresses) {
    auto held = means_.addresses.hold(address, contest_.lifetime());
    if (held) continue;
    contest_.cannot(clock_.now());
    return held.error().to_string();
  }
  // On one machine, where all boards have the address, a frozen process may still listen there.
  for (const os::Address& place : places_) {
    auto opened = means_.front.open_at(place);
    if (!opened) return opened.error().to_string();
  }
  return {};
}

void Keeper::prolong() {
  if (!std::exchange(answers_, true)) announcements_ = announcements;
  std::string trouble = take();
  if (!contest_.may_answer(clock_.now())) {
    release();  // this process stood still meanwhile
    return;
  }
  held_.set(trouble.empty() ? 1 : 0);
  lapses_at_ = clock_.now() + contest_.lifetime();
  say_trouble(std::move(trouble));
  if (announcements_ == 0 || !trouble_.empty()) return;
  if (announcements_ == announcements)
    logger_.info("this board takes the address", LogField("address", options_.addresses.front()));
  --announcements_;
  for (const std::string& address : options_.addresses) means_.addresses.announce(address);
}

void Keeper::say_trouble(std::string trouble) {
  if (trouble == trouble_) return;
  trouble_ = std::move(trouble);
  if (trouble_.empty()) return;
  logger_.warn("this board cannot have the address",
               LogField("address", options_.addresses.front()), LogField("why", trouble_));
}

void Keeper::release() {
  for (const std::string& address : options_.addresses) means_.addresses.release(address);
}

Task<void> Keeper::withdraw(Duration patience) {
  if (answers_) co_await means_.front.close_at(places_, patience);
  release();  // and what the process before this one has left
  if (!std::exchange(answers_, false)) co_return;
  held_.set(0);
  logger_.info("this board has given the address up");
}

/// A slow board's process may wait for the disk or the processor for seconds. If its kernel still
/// accepts connections when the silence begins, the holder gets more time.
Task<bool> Keeper::is_paused(os::Address server, bool was_silent) {
  const Duration extension = options_.times.extension;
  if (extension == Duration{}) co_return false;
  if (!was_silent) {
    const auto connected =
        co_await async::with_timeout(clock_, answer_timeout_, means_.connect(std::move(server)));
    paused_until_ = clock_.now() + (connected ? pause_per_extension * extension : Duration{});
  }
  co_return clock_.now() < paused_until_;
}

/// The record says nothing of a holder that died.
Task<void> Keeper::watch_over_holder() {
  Duration pause = ask_interval;
  bool silent = false;
  while (co_await async::sleep_for(clock_, std::exchange(pause, ask_interval))) {
    const bool was_silent = std::exchange(silent, false);
    while (contest_.is_holder()) {  // no timer of its own wakes the board meanwhile
      if (!co_await moved_.wait()) co_return;
    }
    const Candidate holder = contest_.record().holder;
    if (holder.nobody() || holder.board == options_.self.board) continue;
    contest_.set_well(means_.is_well(), clock_.now());
    Result<> answered = fail(ErrorCode::timeout, "has no server");
    if (auto server = os::parse_address(holder.server)) {
      answered = co_await async::with_timeout(clock_, answer_timeout_, means_.ask(*server));
      silent = !answered && answered.error() == ErrorCode::timeout &&
               co_await is_paused(*server, was_silent);
      if (silent) continue;
    }
    if (contest_.record().holder != holder) continue;
    contest_.heard(answered.has_value(), clock_.now());
    // One that says that it is not ready may be so in a moment. Only the first silence is looked at
    // twice: a server that refuses this board at once and for ever would be claimed from, in vain,
    // every few seconds, and each claim is written to the disks.
    silent = !answered && answered.error() != ErrorCode::unavailable;
    if (silent && !was_silent) pause = ask_again_pause;
    if (answered && means_.leads()) pause = leader_ask_interval;
    if (contest_.next(clock_.now()).kind != Move::Kind::none) changed_.notify();
  }
}

}  // namespace tripod::balancer
