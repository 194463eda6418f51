#pragma once
// How much clients may ask the DNS server of this node. Pure.

#include <map>
#include <string>

#include "platform/base/time.h"

namespace tripod::network {

/// Limits the queries of each client and of all together. Clients that ask little draw on a budget
/// of their own, so that they are answered however many others flood.
class QueryLimits {
 public:
  static constexpr std::size_t clients_max = 1024;  // further ones count as one

  /// One client may ask `per_second` times a second, and as much in a burst. The first twentieth of
  /// that comes out of the quiet clients' budget. Each of the two budgets is twice `per_second`.
  explicit QueryLimits(int per_second);

  /// Counts the query, if it is admitted.
  bool admit(const std::string& client, MonotonicTime now);
  /// An answer has cost as much as so many further queries.
  void charge(const std::string& client, std::size_t queries, MonotonicTime now);

 private:
  /// Each query costs a part of a second. These say when all are paid for.
  struct Client {
    MonotonicTime paid_at;
    MonotonicTime quiet_paid_at;
  };
  Client& find(const std::string& client, MonotonicTime now);

  Duration cost_;
  std::map<std::string, Client> clients_;
  MonotonicTime quiet_paid_at_;
  MonotonicTime busy_paid_at_;
  MonotonicTime swept_at_;
};

}  // namespace tripod::network
