#include "platform/boards/containers/container_pipes.h"

#include <pthread.h>
#include <sys/socket.h>

#include <array>
#include <csignal>
#include <functional>

#include "platform/linux/stream_relay.h"

namespace tripod::boards {
namespace {

using ThreadWork = std::move_only_function<void()>;

/// Returns the work if there is no thread to be had.
ThreadWork start_detached(ThreadWork work) {
  const auto run = [](void* given) -> void* {
    const std::unique_ptr<ThreadWork> own(static_cast<ThreadWork*>(given));
    (*own)();
    return nullptr;
  };
  // Signals must reach the loop's thread, for this one may hang.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  ThreadWork* given = std::make_unique<ThreadWork>(std::move(work)).release();
  pthread_t thread{};
  const bool is_started = ::pthread_create(&thread, nullptr, run, given) == 0;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (!is_started) return std::move(*std::unique_ptr<ThreadWork>(given));
  ::pthread_detach(thread);
  return nullptr;
}

void run_detached(ThreadWork work) {
  if (ThreadWork left = start_detached(std::move(work))) left();
}

}  // namespace

Result<Descriptor> relay_input(Descriptor pipe) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return os_failure("making a pair of sockets");
  Descriptor ours(ends[0]);
  if (start_detached([from = Descriptor(ends[1]), to = std::move(pipe)] {
        linux_os::copy_until_end(from.get(), to.get());
      }))
    return fail(ErrorCode::exhausted, "there is no thread for the container's input");
  return ours;
}

OutputReader::OutputReader(Descriptor file)
    : file_(std::make_shared<Descriptor>(std::move(file))) {}

OutputReader::~OutputReader() {
  run_detached([last = std::move(file_)]() mutable { last.reset(); });
}

Result<Bytes> OutputReader::read(Duration timeout) {
  if (!is_pending()) {
    std::promise<Result<Bytes>> promise;
    result_ = promise.get_future();
    run_detached([file = file_, done = std::move(promise)]() mutable {
      done.set_value(read_available(file->get()));
    });
  }
  if (result_.wait_for(timeout) != std::future_status::ready) return Bytes();
  return result_.get();
}

}  // namespace tripod::boards
