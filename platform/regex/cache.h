#pragma once
// The patterns that one piece of work has used last, compiled. Whoever has many patterns keeps
// their texts only, and a Cache while it matches: compiled patterns do not stay resident.
//
// Not thread-safe.

#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "platform/regex/regex.h"

namespace tripod::regex {

class Cache {
 public:
  /// Of all that it holds together, each counted at its upper limit.
  static constexpr std::size_t bytes_max = std::size_t{16} * 1024 * 1024;

  /// The result is valid until the next call. Adds the work done to `steps`.
  Result<const Regex*> find(std::string_view pattern, Alphabet alphabet, std::uint64_t& steps);

  std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string pattern;
    Alphabet alphabet;
    Result<Regex> compiled;  // a failure may take as long as a success

    std::size_t bytes() const;
  };

  std::list<Entry> entries_;  // the most recently used first
  std::size_t bytes_ = 0;
};

}  // namespace tripod::regex
