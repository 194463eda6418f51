#include "platform/boards/containers/output_reader.h"

#include <pthread.h>

#include <csignal>
#include <functional>

namespace tripod::boards {
namespace {

using ThreadWork = std::move_only_function<void()>;

/// Without a thread to be had, it does the work itself.
void run_detached(ThreadWork work) {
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
  if (is_started) {
    ::pthread_detach(thread);
  } else {
    run(given);
  }
}

}  // namespace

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
