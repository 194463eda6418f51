#include "platform/regex/cache.h"

#include <algorithm>

namespace tripod::regex {

std::size_t Cache::Entry::bytes() const {
  constexpr std::size_t bytes_min = std::size_t{256} * 1024;  // keeps the list short
  return std::max(compiled ? compiled->bytes_max() : pattern.size(), bytes_min);
}

Result<const Regex*> Cache::find(std::string_view pattern, Alphabet alphabet,
                                 std::uint64_t& steps) {
  constexpr std::uint64_t compared_per_step = 256;
  steps += 1 + std::uint64_t{entries_.size()} * (pattern.size() + 16) / compared_per_step;
  const auto known = std::ranges::find_if(entries_, [&](const Entry& entry) {
    return entry.alphabet == alphabet && entry.pattern == pattern;
  });
  if (known != entries_.end()) {
    entries_.splice(entries_.begin(), entries_, known);
  } else {
    entries_.emplace_front(std::string(pattern), alphabet, Regex::parse(pattern, alphabet, steps));
    bytes_ += entries_.front().bytes();
    for (; bytes_ > bytes_max && entries_.size() > 1; entries_.pop_back())
      bytes_ -= entries_.back().bytes();
  }
  const Result<Regex>& compiled = entries_.front().compiled;
  if (!compiled) return std::unexpected(compiled.error());
  return &*compiled;
}

}  // namespace tripod::regex
