#pragma once
// Answers of other name servers, for as long as they say, up to a limit. When it is full, what was
// asked for longest ago goes. Pure.

#include <list>
#include <map>
#include <string>

#include "platform/base/time.h"
#include "platform/dns/message.h"

namespace tripod::network {

class AnswerCache {
 public:
  static constexpr std::size_t bytes_max = 256 * 1024;
  static constexpr std::size_t answer_bytes_max = 4096;
  static constexpr std::uint32_t ttl_max_s = 300;
  static constexpr std::uint32_t negative_ttl_max_s = 30;

  /// Ignores what must not be cached: failures, truncated answers, and negative answers without an
  /// SOA record (RFC 2308, section 5).
  void put(const std::string& key, const dns::Message& answer, MonotonicTime now);
  /// The records have the time to live that is left.
  std::optional<dns::Message> get(const std::string& key, MonotonicTime now);
  void clear();
  std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string key;
    Bytes answer;  // encoded, which is a fraction of its size as a Message
    MonotonicTime expires_at;
  };
  using Entries = std::list<Entry>;
  static std::size_t size_of(const Entry& entry);
  void erase(Entries::iterator entry);

  Entries entries_;  // the one asked for last comes first
  std::map<std::string_view, Entries::iterator> by_key_;
  std::size_t bytes_ = 0;
};

}  // namespace tripod::network
