#pragma once
// What a candidate for a lease is told. Fields are named as the flags --leader-elect-...

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "platform/base/result.h"

namespace tripod::election {

enum class Lock : std::uint8_t { leases, endpoints };

struct Config {
  bool leader_elect = true;  // false: lead at once, alone
  std::chrono::milliseconds lease_duration{15'000};
  std::chrono::milliseconds renew_deadline{10'000};
  std::chrono::milliseconds retry_period{2'000};
  Lock resource_lock = Lock::leases;
  std::string resource_namespace = "kube-system";
  std::string resource_name;  // "kube-controller-manager"
  std::string identity;       // make_identity()
  /// A holder adds this much to its lease and its deadline, and more the slower its writes are.
  /// Others wait by the duration in the record. Both zero: the lease is exactly as configured.
  std::chrono::seconds extension_min{0};
  std::chrono::seconds extension_max{0};
  /// How long the API server would delay a renewal now, so that it shares a sync. At most a fifth
  /// of renew_deadline. Null: never. It outlives the election.
  const std::function<std::chrono::nanoseconds()>* server_delay = nullptr;

  std::chrono::nanoseconds renewal_delay() const {
    return server_delay != nullptr ? (*server_delay)() : std::chrono::nanoseconds();
  }

  /// How long a holder leaves its lease alone. client-go renews every retry_period; each renewal is
  /// a durable write on every board, so while all goes well half of the deadline has to do. After a
  /// failure it is retry_period again.
  std::chrono::milliseconds renew_period() const {
    return std::max(retry_period, renew_deadline / 2);
  }
  /// As client-go checks it: lease_duration > renew_deadline > 1.2 * retry_period.
  Result<> validate() const;
};

}  // namespace tripod::election
