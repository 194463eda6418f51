#include "firmware/network/dns/cache.h"

#include <algorithm>

#include "platform/base/check.h"

namespace tripod::network {
namespace {

constexpr std::size_t entry_overhead_bytes = 160;  // its nodes in the list and the map

/// 0: it must not be cached.
std::uint32_t ttl_s_of(const dns::Message& answer) {
  const bool is_missing = answer.rcode == dns::Rcode::name_error;
  if (answer.truncated || (answer.rcode != dns::Rcode::no_error && !is_missing)) return 0;
  std::uint32_t ttl_s = AnswerCache::ttl_max_s;
  for (const auto* records : {&answer.answers, &answer.authorities, &answer.additionals}) {
    for (const dns::Record& record : *records) ttl_s = std::min(ttl_s, record.ttl_s);
  }
  const auto soa = std::ranges::find(answer.authorities, dns::Type::soa, &dns::Record::type);
  if (soa == answer.authorities.end()) return is_missing || answer.answers.empty() ? 0 : ttl_s;
  return std::min({ttl_s, dns::negative_ttl_s(*soa), AnswerCache::negative_ttl_max_s});
}

}  // namespace

std::size_t AnswerCache::size_of(const Entry& entry) {
  return entry.key.size() + entry.answer.capacity() + entry_overhead_bytes;
}

void AnswerCache::put(const std::string& key, const dns::Message& answer, MonotonicTime now) {
  if (const auto old = by_key_.find(key); old != by_key_.end()) erase(old->second);
  const std::chrono::seconds ttl(ttl_s_of(answer));
  if (ttl.count() == 0) return;
  const Bytes encoded = dns::encode(answer);
  if (encoded.size() > answer_bytes_max) return;
  entries_.push_front({key, encoded, now + ttl});
  by_key_.emplace(entries_.front().key, entries_.begin());
  bytes_ += size_of(entries_.front());
  while (bytes_ > bytes_max) erase(std::prev(entries_.end()));
}

std::optional<dns::Message> AnswerCache::get(const std::string& key, MonotonicTime now) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return std::nullopt;
  const Entries::iterator entry = found->second;
  if (now >= entry->expires_at) {
    erase(entry);
    return std::nullopt;
  }
  entries_.splice(entries_.begin(), entries_, entry);
  auto answer = dns::decode(entry->answer);
  if (!answer) return std::nullopt;
  const auto left = std::chrono::floor<std::chrono::seconds>(entry->expires_at - now);
  for (auto* records : {&answer->answers, &answer->authorities, &answer->additionals}) {
    for (dns::Record& record : *records) record.ttl_s = static_cast<std::uint32_t>(left.count());
  }
  return answer;
}

void AnswerCache::clear() {
  while (!entries_.empty()) erase(entries_.begin());
  CHECK(bytes_ == 0);
}

void AnswerCache::erase(Entries::iterator entry) {
  bytes_ -= size_of(*entry);
  by_key_.erase(entry->key);
  entries_.erase(entry);
}

}  // namespace tripod::network
