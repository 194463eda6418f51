#pragma once
// An alternate signal stack for the thread that owns this object. Without one, no signal handler
// can run after a stack overflow.

#include <signal.h>

#include <cstddef>
#include <memory>

namespace tripod::linux_os {

class SignalStack {
 public:
  SignalStack() {
    const stack_t own{.ss_sp = memory_.get(), .ss_flags = 0, .ss_size = size_bytes};
    sigaltstack(&own, &previous_);
  }
  ~SignalStack() { sigaltstack(&previous_, nullptr); }
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  static constexpr std::size_t size_bytes = 64UL * 1024;

  // Not initialized, so its pages take no memory until a signal arrives.
  std::unique_ptr<std::byte[]> memory_ = std::make_unique_for_overwrite<std::byte[]>(size_bytes);
  stack_t previous_{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
};

}  // namespace tripod::linux_os
