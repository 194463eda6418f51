#include "platform/sim/board.h"

#include <cstring>
#include <format>

#include "platform/base/check.h"

#if __has_feature(address_sanitizer)
#include <sanitizer/lsan_interface.h>
#endif

namespace tripod::sim {

Simulation::EventId BoardQueue::at(MonotonicTime when, os::Callback callback) {
  return simulation_.at(when, [this, life = life_, callback = std::move(callback)]() mutable {
    run(life, std::move(callback));
  });
}

/// A callback that a power cut drops may be all that knows of a coroutine, which never ends then.
/// A copy of its bytes keeps LeakSanitizer from counting that as a leak.
static void remember_dropped([[maybe_unused]] const os::Callback& callback) {
#if __has_feature(address_sanitizer)
  auto* copy = new char[sizeof callback];
  std::copy_n(reinterpret_cast<const char*>(&callback), sizeof callback, copy);
  __lsan_ignore_object(copy);
#endif
}

void BoardQueue::run(std::uint64_t life, os::Callback callback) {
  if (life != life_) return remember_dropped(callback);
  if (paused_) {
    held_.push_back(std::move(callback));
  } else {
    simulation_.set_running(*this);
    callback();
  }
}

void BoardQueue::set_paused(bool paused) {
  paused_ = paused;
  if (paused) return;
  for (os::Callback& callback : std::exchange(held_, {})) post(std::move(callback));
}

void BoardQueue::power_off() {
  ++life_;
  powered_ = false;
  paused_ = false;
  std::ranges::for_each(held_, remember_dropped);
  held_.clear();
}

DriftingClock::DriftingClock(BoardQueue& queue)
    : queue_(queue), anchor_true_(queue.simulation().now()), anchor_board_(anchor_true_) {}

MonotonicTime DriftingClock::now() const {
  auto passed = static_cast<double>((queue_.simulation().now() - anchor_true_).count());
  return anchor_board_ + Duration(static_cast<Duration::rep>(passed * rate_));
}

WallTime DriftingClock::wall_now() const {
  constexpr WallTime start = std::chrono::sys_days(std::chrono::year(2026) / 11 / 21);
  auto passed = now().time_since_epoch() + wall_offset_;
  return start + std::chrono::duration_cast<std::chrono::microseconds>(passed);
}

void DriftingClock::set_rate(double rate) {
  CHECK(rate > 0);
  anchor_board_ = now();
  anchor_true_ = queue_.simulation().now();
  rate_ = rate;
}

MonotonicTime DriftingClock::true_time(MonotonicTime when) const {
  auto ahead = static_cast<double>((when - now()).count());
  if (ahead <= 0) return queue_.simulation().now();
  return queue_.simulation().now() + Duration(static_cast<Duration::rep>(ahead / rate_) + 1);
}

namespace {

/// A timer; it looks again when the clock changed its rate meanwhile.
class Timer final : public os::Operation {
 public:
  Timer(BoardQueue& queue, DriftingClock& clock, MonotonicTime when, os::Callback callback)
      : queue_(queue), clock_(clock), when_(when), callback_(std::move(callback)) {
    arm();
  }
  ~Timer() override {
    *alive_ = false;
    if (armed_) queue_.cancel(event_);
  }

 private:
  void arm() {
    armed_ = true;
    event_ = queue_.at(clock_.true_time(when_), [this, alive = alive_] {
      if (!*alive) return;
      armed_ = false;
      if (clock_.now() < when_) {
        arm();
        return;
      }
      os::Callback callback = std::move(callback_);
      callback();  // may destroy this
    });
  }

  BoardQueue& queue_;
  DriftingClock& clock_;
  MonotonicTime when_;
  os::Callback callback_;
  Simulation::EventId event_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  bool armed_ = false;
};

}  // namespace

std::unique_ptr<os::Operation> DriftingClock::call_at(MonotonicTime when, os::Callback callback) {
  return std::make_unique<Timer>(queue_, *this, when, std::move(callback));
}

void SimLane::run(os::Callback work, os::Callback done) {
  Simulation& simulation = queue_.simulation();
  MonotonicTime start = std::max(busy_until_, simulation.now());
  busy_until_ = start + simulation.random().between(low_, high_);
  // A power cut may drop the job, and with it the only reference to the coroutine that waits.
  const auto drop = [](os::Callback* callback) {
    if (*callback) remember_dropped(*callback);
    std::default_delete<os::Callback>()(callback);
  };
  std::shared_ptr<os::Callback> pending(std::make_unique<os::Callback>(std::move(done)).release(),
                                        drop);
  queue_.at(busy_until_, [this, work = std::move(work), pending]() mutable {
    if (before_) before_();
    work();
    if (after_ && !after_()) return;
    queue_.post(std::exchange(*pending, nullptr));
  });
}

void SimLane::set_latency(Duration low, Duration high) {
  CHECK(low <= high);
  low_ = low;
  high_ = high;
}

void SimLane::set_hooks(std::function<void()> before, std::function<bool()> after) {
  before_ = std::move(before);
  after_ = std::move(after);
}

void SimEntropy::fill(std::span<std::byte> out) {
  while (!out.empty()) {
    std::uint64_t word = random_.next();
    std::size_t bytes = std::min(out.size(), sizeof(word));
    std::memcpy(out.data(), &word, bytes);
    out = out.subspan(bytes);
  }
}

Result<Bytes> SimStorage::read_file(const std::string& path, std::size_t bytes_max) {
  std::shared_ptr<DiskFile> file = disk_.find(path);
  if (!file) return fail(ErrorCode::not_found, path);
  if (file->content().size() > bytes_max) return fail(ErrorCode::too_large, path);
  if (!file->is_readable(0, file->content().size())) return fail(ErrorCode::io, path);
  return Bytes(file->content());
}

namespace {

Result<> result_of(DiskError error, const std::string& path) {
  switch (error) {
    case DiskError::none: return {};
    case DiskError::full: return fail(ErrorCode::no_space, path);
    case DiskError::io: return fail(ErrorCode::io, path);
    case DiskError::read_only: return fail(ErrorCode::denied, path + " is read-only");
  }
  return {};
}

}  // namespace

Result<> SimStorage::replace_file(const std::string& path, BytesView content, unsigned) {
  TRY(result_of(disk_.admit(disk_.life(), content.size(), true), path));
  disk_.remove(path);
  std::shared_ptr<DiskFile> file = disk_.create(path);
  file->write(0, content);
  file->sync();
  return {};
}

namespace {

class SimWriter final : public os::FileWriter {
 public:
  SimWriter(Disk& disk, std::shared_ptr<DiskFile> file, std::string path)
      : disk_(disk), life_(disk.life()), file_(std::move(file)), path_(std::move(path)) {}
  Result<> append(BytesView content) override {
    TRY(admit(content.size(), false));
    file_->write(file_->content().size(), content);
    return {};
  }
  Result<> sync() override {
    TRY(admit(0, true));
    file_->sync();
    return {};
  }

 private:
  Result<> admit(std::uint64_t bytes, bool is_sync) {
    return result_of(disk_.admit(life_, bytes, is_sync), path_);
  }

  Disk& disk_;
  std::uint64_t life_;
  std::shared_ptr<DiskFile> file_;
  std::string path_;
};

}  // namespace

Result<std::unique_ptr<os::FileWriter>> SimStorage::create_file(const std::string& path, unsigned) {
  TRY(result_of(disk_.admit(disk_.life(), 0, false), path));
  disk_.remove(path);
  return std::make_unique<SimWriter>(disk_, disk_.create(path), path);
}

Result<> SimStorage::rename_file(const std::string& from, const std::string& to) {
  if (!disk_.find(from)) return fail(ErrorCode::not_found, from);
  TRY(result_of(disk_.admit(disk_.life(), 0, true), from));
  disk_.rename(from, to);
  return {};
}

Result<> SimStorage::make_directories(const std::string&, unsigned) {
  return {};
}

Result<> SimStorage::remove_file(const std::string& path) {
  if (!disk_.find(path)) return fail(ErrorCode::not_found, path);
  disk_.remove(path);
  return {};
}

bool SimStorage::exists(const std::string& path) {
  return disk_.find(path) != nullptr;
}

Result<std::vector<std::string>> SimStorage::list(const std::string& path) {
  if (exists(path)) return fail(ErrorCode::io, std::format("listing {}: not a directory", path));
  std::vector<std::string> names;
  std::string prefix = path.ends_with('/') ? path : path + "/";
  for (const std::string& file : disk_.paths()) {
    if (!file.starts_with(prefix)) continue;
    std::string name = file.substr(prefix.size());
    name = name.substr(0, name.find('/'));
    if (names.empty() || names.back() != name) names.push_back(name);
  }
  return names;
}

Result<std::uint64_t> SimStorage::free_bytes(const std::string& path) {
  if (disk_.read_only()) return std::unexpected(result_of(DiskError::read_only, path).error());
  std::uint64_t used = disk_.used_bytes();
  return used > disk_.capacity_bytes() ? 0 : disk_.capacity_bytes() - used;
}

void SimMachine::write(LogLevel level, std::string_view component, std::string_view line) {
  simulation_.trace(std::format("{} {} {} {}", hostname_, name_of(level), component, line));
}

SimBoard::SimBoard(Simulation& simulation, SimFabric& fabric, std::string name, std::string ip)
    : name_(std::move(name)),
      queue_(simulation),
      clock_(queue_),
      network_(fabric, queue_, std::move(ip)),
      disk_(name_, simulation.random()),
      storage_(disk_),
      storage_lane_(queue_, std::chrono::microseconds(200), std::chrono::milliseconds(3)),
      log_lane_(queue_, std::chrono::microseconds(200), std::chrono::milliseconds(3)),
      crypto_lane_(queue_, std::chrono::microseconds(500), std::chrono::milliseconds(2)),
      entropy_(simulation.random()),
      machine_(simulation, name_) {}

os::World SimBoard::world() {
  return {queue_,    clock_,       network_, storage_, storage_lane_,
          log_lane_, crypto_lane_, entropy_, machine_, machine_};
}

void SimBoard::set_disk_latency(Duration low, Duration high) {
  for (SimLane* lane : {&storage_lane_, &log_lane_}) lane->set_latency(low, high);
}

void SimBoard::set_disk_hooks(const std::function<void()>& before,
                              const std::function<bool()>& after) {
  for (SimLane* lane : {&storage_lane_, &log_lane_}) lane->set_hooks(before, after);
}

void SimBoard::power_off() {
  queue_.power_off();
  disk_.cut_power();
}

void SimBoard::power_on() {
  if (queue_.powered()) return;
  disk_.crash();
  queue_.power_on();
}

void SimBoard::restart_processes() {
  queue_.power_off();
  disk_.reopen();
  queue_.power_on();
}

}  // namespace tripod::sim
