#include "platform/linux/crash/crash_file.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <format>
#include <new>

#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/linux/crash/backtrace.h"
#include "platform/linux/files/file_storage.h"

namespace tripod::linux_os {
namespace {

using os::ExitCause;

constexpr std::uint32_t layout_version = 0x74637201;  // a file with another one is reset
constexpr std::uint32_t depth_max = 6;                // deeper work counts as its caller's
constexpr std::size_t vmstat_bytes_max = 64UL * 1024;

template <std::size_t capacity>
struct Text {
  std::uint32_t size;
  std::array<char, capacity> bytes;

  void set(std::string_view text) {
    size = static_cast<std::uint32_t>(text.copy(bytes.data(), capacity));
  }
  std::string get() const { return {bytes.data(), std::min<std::size_t>(size, capacity)}; }
};

/// Written by one thread. A frame is complete before `depth` includes it.
struct WorkStack {
  std::atomic<std::uint32_t> depth;
  std::atomic<std::uint32_t> outermost_count;
  std::array<Text<os::CrashRecord::work_bytes_max>, depth_max> frames;

  std::string innermost() const {
    const std::uint32_t used = std::min(depth.load(), depth_max);
    return used == 0 ? std::string() : frames[used - 1].get();
  }
};

// A signal handler has no argument that could lead to an object.
// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables)
constinit CrashFile* signal_target = nullptr;
constinit std::array<struct sigaction, fatal_signals.size()> previous_actions{};
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void restore_signal_actions() {
  for (std::size_t i = 0; i < fatal_signals.size(); ++i)
    sigaction(fatal_signals[i], &previous_actions[i], nullptr);
}

void on_fatal_signal(int number) {
  signal_target->record_exit(ExitCause::crash);
  restore_signal_actions();
  std::ignore = raise(number);
}

/// Of the whole machine since its boot; 0 if the kernel does not say.
std::uint32_t oom_kills() {
  constexpr std::string_view key = "\noom_kill ";
  const std::string text = FileStorage().read_file("/proc/vmstat", vmstat_bytes_max).value_or("");
  const std::size_t at = text.find(key);
  if (at == std::string::npos) return 0;
  std::string_view rest = std::string_view(text).substr(at + key.size());
  return take_number<std::uint32_t>(rest).value_or(0);
}

std::unexpected<Error> failure(std::string_view path, int number) {
  return fail(ErrorCode::unavailable, std::format("{}: {}", path, std::strerror(number)));
}

}  // namespace

/// The content of the file.
struct CrashFile::Layout {
  std::uint32_t version;
  std::atomic<ExitCause> cause;  // `killed` while the process runs
  std::atomic<std::uint32_t> crashed_thread;
  std::atomic<std::uint32_t> oom_kills;
  std::atomic<std::uint32_t> notes_saved;  // its lowest bit selects the valid notes
  std::array<WorkStack, threads_max> stacks;
  std::array<Text<notes_bytes_max>, 2> notes;
};

Result<std::unique_ptr<CrashFile>> CrashFile::open_on_tmpfs(const std::string& name) {
  for (const char* folder : {"/run", "/dev/shm"}) {
    struct statfs facts{};
    if (statfs(folder, &facts) != 0 || facts.f_type != TMPFS_MAGIC) continue;
    if (access(folder, W_OK) == 0) return open(std::format("{}/{}", folder, name));
  }
  return fail(ErrorCode::unavailable, "neither /run nor /dev/shm is a writable tmpfs");
}

Result<std::unique_ptr<CrashFile>> CrashFile::open(std::string path) {
  Descriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  struct stat facts{};
  if (!file || fstat(file.get(), &facts) != 0) return failure(path, errno);
  // Everybody may create files in /dev/shm.
  if (!S_ISREG(facts.st_mode) || facts.st_uid != geteuid() || facts.st_nlink != 1)
    return fail(ErrorCode::denied, path + ": expected a regular file of this user");
  if (flock(file.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::unavailable, path + ": in use by another process");
  // Without reserved pages, a write to the mapping would crash when the tmpfs is full.
  if (const int number = posix_fallocate(file.get(), 0, sizeof(Layout)); number != 0)
    return failure(path, number);
  void* memory = mmap(nullptr, sizeof(Layout), PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  if (memory == MAP_FAILED) return failure(path, errno);
  auto* layout = static_cast<Layout*>(memory);
  if (layout->version != layout_version) layout = new (memory) Layout{.version = layout_version};
  return std::unique_ptr<CrashFile>(new CrashFile(std::move(path), std::move(file), layout));
}

CrashFile::CrashFile(std::string path, Descriptor file, Layout* layout)
    : path_(std::move(path)),
      file_(std::move(file)),
      layout_(layout),
      last_exit_(read_last_exit()) {
  threads_[0] = pthread_self();
  for (WorkStack& stack : layout_->stacks) stack.depth = 0;
  layout_->crashed_thread = 0;
  layout_->cause = ExitCause::killed;
  update_oom_kills();
}

CrashFile::~CrashFile() {
  if (signal_target == this) {
    restore_signal_actions();
    signal_target = nullptr;
  }
  layout_->cause = ExitCause::none;
  if (notes().empty()) unlink(path_.c_str());
  munmap(layout_, sizeof(Layout));
}

os::LastExit CrashFile::read_last_exit() const {
  os::LastExit last{.cause = layout_->cause};
  if (last.cause == ExitCause::none) return last;
  if (const std::uint32_t thread = layout_->crashed_thread; thread < threads_max)
    last.work = layout_->stacks[thread].innermost();
  if (last.cause != ExitCause::killed || oom_kills() <= layout_->oom_kills) return last;
  last.cause = ExitCause::out_of_memory;
  for (std::uint32_t lane = 1; lane < threads_max && last.lane_work.empty(); ++lane)
    last.lane_work = layout_->stacks[lane].innermost();
  return last;
}

void CrashFile::record_fatal_signals() {
  CHECK(signal_target == nullptr);
  signal_target = this;
  struct sigaction action{};
  action.sa_handler = on_fatal_signal;
  action.sa_flags = SA_ONSTACK;  // see signal_stack.h
  for (std::size_t i = 0; i < fatal_signals.size(); ++i)
    CHECK(sigaction(fatal_signals[i], &action, &previous_actions[i]) == 0);
}

void CrashFile::record_exit(ExitCause cause) {
  ExitCause running = ExitCause::killed;
  if (layout_->cause.compare_exchange_strong(running, cause) && cause == ExitCause::crash)
    layout_->crashed_thread = find_thread();
}

void CrashFile::update_oom_kills() {
  // A read that failed must not make all earlier kills look new.
  layout_->oom_kills = std::max(layout_->oom_kills.load(), oom_kills());
}

std::optional<std::uint32_t> CrashFile::loop_work() const {
  const WorkStack& stack = layout_->stacks[0];
  if (stack.depth == 0) return std::nullopt;
  return stack.outermost_count.load();
}

std::uint32_t CrashFile::find_thread() const {
  const pthread_t self = pthread_self();
  std::uint32_t index = 0;
  while (index < threads_max && threads_[index].load(std::memory_order_relaxed) != self) ++index;
  return index;
}

void CrashFile::begin(std::string_view work) {
  std::uint32_t thread = find_thread();
  for (std::uint32_t index = 1; thread == threads_max && index < threads_max; ++index) {
    pthread_t unused{};
    if (threads_[index].compare_exchange_strong(unused, pthread_self())) thread = index;
  }
  if (thread == threads_max) return;
  WorkStack& stack = layout_->stacks[thread];
  const std::uint32_t depth = stack.depth.load(std::memory_order_relaxed);
  if (depth == 0) stack.outermost_count.fetch_add(1, std::memory_order_relaxed);
  if (depth < depth_max) stack.frames[depth].set(work);
  stack.depth.store(depth + 1, std::memory_order_release);
}

void CrashFile::end() {
  const std::uint32_t thread = find_thread();
  if (thread == threads_max) return;
  const std::uint32_t depth = layout_->stacks[thread].depth.fetch_sub(1, std::memory_order_release);
  CHECK(depth > 0, "end() without begin()");
}

std::string CrashFile::current() const {
  const std::uint32_t thread = find_thread();
  return thread == threads_max ? std::string() : layout_->stacks[thread].innermost();
}

std::string CrashFile::notes() const {
  return layout_->notes[layout_->notes_saved % 2].get();
}

void CrashFile::save_notes(std::string_view text) {
  CHECK(text.size() <= notes_bytes_max);
  layout_->notes[(layout_->notes_saved + 1) % 2].set(text);
  ++layout_->notes_saved;
}

}  // namespace tripod::linux_os
