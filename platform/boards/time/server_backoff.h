#pragma once
// Time servers that have sent a kiss-o'-death (RFC 5905, section 7.4). Pure.

#include <algorithm>
#include <map>
#include <string>

#include "platform/base/result.h"
#include "platform/base/time.h"

namespace tripod::boards {

class ServerBackoff {
 public:
  /// `error` is that of decode_sntp_answer(). After DENY or RSTR the server is not asked again;
  /// after each RATE, half as often.
  void on_error(const std::string& server, ErrorCode error, MonotonicTime now) {
    if (error != ErrorCode::denied && error != ErrorCode::refused) return;
    Limit& limit = limits_[server];
    limit.interval = std::min<Duration>(2 * limit.interval, std::chrono::hours(36));
    limit.next = error == ErrorCode::denied ? MonotonicTime::max() : now + limit.interval;
  }

  /// Whether a request may go out now; if so, it is counted.
  bool admit(const std::string& server, MonotonicTime now) {
    const auto found = limits_.find(server);
    if (found == limits_.end()) return true;
    if (now < found->second.next) return false;
    found->second.next = now + found->second.interval;
    return true;
  }

 private:
  struct Limit {
    Duration interval = std::chrono::minutes(17);  // the usual one
    MonotonicTime next;
  };
  std::map<std::string, Limit> limits_;
};

}  // namespace tripod::boards
