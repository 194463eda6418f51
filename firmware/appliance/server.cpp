#include "firmware/appliance/server.h"

#include <algorithm>
#include <array>
#include <format>

#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::appliance {
namespace {

constexpr int signal_shut_down = 10;  // SIGUSR1: the server ends its pods first
constexpr int signal_stop = 15;
constexpr std::string_view record_prefix = "crash-";
/// How lines begin that say why a process ends.
constexpr std::array<std::string_view, 2> reasons{"tripod: ", "fatal: "};

}  // namespace

RecordNames plan_records(std::vector<std::string> names, std::size_t records_max) {
  std::erase_if(names, [](const std::string& name) { return !name.starts_with(record_prefix); });
  std::ranges::sort(names);
  int last = 0;
  if (!names.empty()) {
    std::string_view digits = std::string_view(names.back()).substr(record_prefix.size());
    last = take_number<int>(digits).value_or(0);
  }
  RecordNames plan{.next = std::format("{}{:06}.txt", record_prefix, last + 1), .surplus = {}};
  for (std::size_t i = 0; i + records_max <= names.size(); ++i) plan.surplus.push_back(names[i]);
  return plan;
}

Server::Server(Options options, os::World world, boards::Launcher& launcher, Scope& scope)
    : options_(std::move(options)),
      world_(world),
      launcher_(launcher),
      scope_(scope),
      log_(world.log, "board.server") {}

void Server::start() {
  restart_.reset();
  if (preparing_) return;
  preparing_ = true;
  scope_.spawn(prepare_and_launch());
}

Task<void> Server::prepare_and_launch() {
  if (options_.before_start) co_await options_.before_start();
  preparing_ = false;
  if (!stopping_) launch();
}

void Server::launch() {
  CHECK(!state_.running);
  spec_ = options_.child();
  auto child = launcher_.start(
      spec_, {.on_output = [this](BytesView bytes) { tail_.add(bytes, options_.print); },
              .on_end = [this](const boards::ChildEnd& end) { ended(end); },
              .on_heartbeat = [this](BytesView bytes) { read_heartbeats(bytes); }});
  started_ = world_.clock.now();
  if (!child) {
    log_.error("cannot start the server", LogField("error", child.error().to_string()));
    restart_ = world_.clock.call_at(started_ + backoff_.next(Duration(0)) + std::chrono::seconds(1),
                                    [this] { start(); });
    return;
  }
  child_ = std::move(*child);
  state_.running = true;
  state_.serving = false;
  state_.last_sign = started_;
  state_.sick_since.reset();
  log_.info("server started", LogField("pid", pid()), LogField("restarts", restarts_));
}

void Server::resume() {
  if (state_.running) return;
  stopping_ = false;
  backoff_ = boards::Backoff();
  last_end_.clear();
  last_exit_ = protocol::ExitReason::none;
  start();
}

void Server::read_heartbeats(BytesView bytes) {
  heartbeats_ += bytes;
  while (true) {
    std::size_t end = heartbeats_.find('\n');
    if (end == std::string::npos) break;
    auto heartbeat = boards::decode_heartbeat(std::string_view(heartbeats_).substr(0, end));
    if (heartbeat) hear(*heartbeat);
    heartbeats_.erase(0, end + 1);
  }
  if (heartbeats_.size() > boards::heartbeat_bytes_max) heartbeats_.clear();
}

void Server::hear(const boards::Heartbeat& heartbeat) {
  state_.last_sign = world_.clock.now();
  if (heartbeat.health != boards::Health::starting) state_.serving = true;
  if (heartbeat.health == boards::Health::ready) state_.crashes = 0;
  if (heartbeat.health != boards::Health::sick) {
    state_.sick_since.reset();
  } else if (!state_.sick_since) {
    state_.sick_since = state_.last_sign;
  }
  options_.heard(heartbeat);
}

std::string Server::explain(const boards::ChildEnd& end) {
  if (end.is_out_of_memory) {
    return std::format("killed for using more than its {} MiB of memory ([board] memory-max)",
                       spec_.memory_bytes_max >> 20);
  }
  const std::string said = boards::ended_with_reason(end) ? tail_.last_of(reasons) : "";
  return said.empty() ? end.text : std::format("{}: {}", end.text, said);
}

void Server::ended(const boards::ChildEnd& end) {
  CHECK(state_.running);
  heartbeats_.clear();
  state_.running = false;
  state_.sick_since.reset();
  last_end_ = explain(end);
  last_exit_ = end.signal == 0 && end.exit_code == exit_data_lost ? protocol::ExitReason::data_lost
                                                                  : protocol::ExitReason::failed;
  child_.reset();
  options_.on_end();
  const Duration lived = world_.clock.now() - started_;
  if (stopping_) {
    log_.info("server ended", LogField("end", last_end_));
    gone_.notify();
    return;
  }
  const bool crashed = (end.signal != 0 || end.exit_code != 0) && !boards::ended_with_reason(end);
  state_.crashes = crashed ? state_.crashes + 1 : 0;
  ++restarts_;
  const Duration wait = backoff_.next(lived);
  using std::chrono::duration_cast;
  log_.error("server ended", LogField("end", last_end_),
             LogField("lived_ms", duration_cast<Milliseconds>(lived).count()),
             LogField("again_in_ms", duration_cast<Milliseconds>(wait).count()));
  scope_.spawn(
      record(std::format("{}: the server ended after {} ms: {}\nIts last lines:\n{}",
                         to_rfc3339(world_.clock.wall_now()),
                         duration_cast<Milliseconds>(lived).count(), last_end_, tail_.text())));
  tail_.clear();
  restart_ = world_.clock.call_at(world_.clock.now() + wait, [this] { start(); });
}

Task<void> Server::record(std::string text) {
  if (options_.crash_folder.empty()) co_return;
  os::Storage* storage = &world_.storage;
  auto kept = co_await async::run_on(
      world_.storage_lane, [storage, folder = options_.crash_folder, text]() -> Result<> {
        TRY(storage->make_directories(folder, 0700));
        auto names = TRY(storage->list(folder));
        RecordNames plan = plan_records(std::move(names), crash_records_max);
        for (const std::string& name : plan.surplus) {
          std::ignore = storage->remove_file(folder + "/" + name);
        }
        return storage->replace_file(folder + "/" + plan.next, text, 0600);
      });
  if (!kept) log_.warn("crash not recorded", LogField("error", kept.error().to_string()));
  if (!kept && kept.error() != ErrorCode::no_space && options_.on_disk_failure)
    options_.on_disk_failure();
}

Task<void> Server::stop(Duration patience, bool ends_pods) {
  stopping_ = true;
  restart_.reset();
  if (!state_.running) co_return;
  child_->signal(ends_pods ? signal_shut_down : signal_stop);
  auto hard = world_.clock.call_at(world_.clock.now() + patience, [this] {
    log_.warn("server does not stop; killing it");
    if (child_) child_->signal(boards::signal_kill);
  });
  while (state_.running) {
    if (auto gone = co_await gone_.wait(); !gone) co_return;
  }
}

}  // namespace tripod::appliance
