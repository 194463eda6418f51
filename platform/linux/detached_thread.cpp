#include "platform/linux/detached_thread.h"

#include <pthread.h>

#include <csignal>
#include <memory>

namespace tripod::linux_os {

ThreadWork start_detached(ThreadWork work) {
  const auto run = [](void* given) -> void* {
    const std::unique_ptr<ThreadWork> own(static_cast<ThreadWork*>(given));
    (*own)();
    return nullptr;
  };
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

}  // namespace tripod::linux_os
