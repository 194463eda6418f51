#pragma once
// Regular expressions in the syntax of Go's regexp, compiled by RE2: no back references, no
// look-around. Pattern and text may both come from outside: memory is limited, and the work is
// reported in steps, so that the caller can limit it. A step takes some tens of nanoseconds.
//
// A Regex may be used by several threads at once.

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "platform/base/result.h"

namespace re2 {
class RE2;
}

namespace tripod::regex {

/// What the texts that are searched consist of. A repeated Unicode class, as in \pL{1,256}, takes
/// megabytes for UTF-8 and a few kilobytes for ASCII.
enum class Alphabet : std::uint8_t { utf8, ascii };
Alphabet alphabet_of(std::string_view text);

class Regex {
 public:
  /// Fails in Go's words: "error parsing regexp: missing closing ): `(a`". Adds the work done to
  /// `steps`, also when it fails.
  static Result<Regex> parse(std::string_view pattern, Alphabet alphabet, std::uint64_t& steps);
  static Result<Regex> parse(std::string_view pattern);

  Regex(Regex&& other) noexcept;
  Regex& operator=(Regex&& other) noexcept;
  ~Regex();

  /// Anywhere in the text, unless the pattern has ^ and $.
  bool matches(std::string_view text) const;

  struct Match {
    std::size_t begin, end;
  };
  /// The first match that begins at `from` or later; of those that begin there, the one that Go
  /// would take.
  std::optional<Match> find(std::string_view text, std::size_t from = 0) const;

  /// The most that a search through so many bytes takes.
  std::uint64_t search_steps_max(std::size_t text_bytes) const;
  /// The most that the compiled program and the states of its searches occupy.
  std::size_t bytes_max() const;

 private:
  explicit Regex(std::unique_ptr<const re2::RE2> compiled);

  std::unique_ptr<const re2::RE2> compiled_;
  std::uint32_t width_;
};

}  // namespace tripod::regex
