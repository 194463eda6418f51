#pragma once
// Slows the guessing of passwords. After three failures an address waits 2 s, and then twice as
// long each time, up to a minute. Addresses beyond the first 16 count as one. Pure.

#include <map>

#include "platform/base/time.h"

namespace tripod::console {

class LoginThrottle {
 public:
  /// Zero: the attempt may go on, and counts as a failure until on_success(). Else the wait.
  Duration admit(const std::string& address, MonotonicTime now);
  void on_success(const std::string& address) { failures_.erase(address); }
  /// Whether all failures are old enough to be forgotten.
  bool is_idle(MonotonicTime now);

 private:
  struct Failures {
    int count = 0;
    MonotonicTime next_attempt = {};
  };

  void forget_old(MonotonicTime now);

  std::map<std::string, Failures> failures_;
};

}  // namespace tripod::console
