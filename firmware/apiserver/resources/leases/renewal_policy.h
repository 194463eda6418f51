#pragma once
// How long the renewal of a Lease may wait to share a sync with other writes. A Lease does not
// state its holder's deadline, so the bound comes from how that holder has behaved.
// README.md has the argument for each rule. Pure.

#include <map>
#include <optional>
#include <string>

#include "platform/base/time.h"
#include "platform/json/json.h"

namespace tripod::apiserver {

struct LeaseRequest {
  std::string_view verb;
  std::string_view user_agent;
  std::string_view accept;
};

/// Whether the request is of client-go or of tripod. Their candidates count from the moment when
/// they see a renewal. Others may count from its renewTime, so a delay could make a second leader.
bool tolerates_renewal_delay(const LeaseRequest& request);

class RenewalPolicy {
 public:
  static constexpr std::chrono::seconds lease_duration_min{15};
  static constexpr Duration backoff_after_failure = std::chrono::minutes(5);
  static constexpr std::size_t leases_max = 1024;

  /// Zero turns it off.
  explicit RenewalPolicy(Milliseconds delay_max) : delay_max_(delay_max) {}

  Milliseconds delay_max() const { return delay_max_; }
  /// An update from `stored` to `wanted` is about to be written; returns how long it may wait.
  /// `timeout` is the client's, if it has stated one.
  Milliseconds on_update(const std::string& key, const json::Value& stored,
                         const json::Value& wanted, std::optional<Duration> timeout,
                         MonotonicTime now);
  void on_success(const std::string& key, std::int64_t revision, MonotonicTime now);
  /// Also when the client has given up.
  void on_failure(const std::string& key, MonotonicTime now);

 private:
  struct History {
    std::string resource_version;  // of the last answer; empty while an update is under way
    MonotonicTime answered;
    Duration pause{};  // between the answer before it and its request
    MonotonicTime backoff_until = MonotonicTime::min();
  };

  Milliseconds delay_max_;
  std::map<std::string, History> leases_;
  MonotonicTime pruned_at_;
};

}  // namespace tripod::apiserver
