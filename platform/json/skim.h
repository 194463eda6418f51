#pragma once
// Reads JSON text without making a document of it, in a tenth of the time. It takes only what is
// exactly as serialize() writes it, and not all of that (no fractions, no \u): false means "parse
// it", never "it is wrong". Any bytes may be given.

#include <bit>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/json/json.h"

namespace tripod::json {

/// Each call takes one value from the front. After a failure it is of no use any more.
class Skimmer {
 public:
  explicit Skimmer(BytesView text) : at_(text.data()), end_(text.data() + text.size()) {}

  bool at_end() const { return at_ == end_; }
  /// The first byte of what comes; 0 at the end.
  char next() const { return at_end() ? '\0' : *at_; }
  /// Between two places: since(place()).
  const char* place() const { return at_; }
  BytesView since(const char* place) const { return {place, at_}; }

  /// What stands between the quotes, escapes as they are.
  std::optional<std::string_view> string() {
    if (!take('"')) return std::nullopt;
    const char* begin = at_;
    skip_plain();
    if (next() != '"' && !rest_of_string()) return std::nullopt;
    return BytesView(begin, at_++);
  }
  std::optional<std::int64_t> integer();
  bool boolean() { return take("true") || take("false"); }
  bool any();
  /// member(key) takes the value, or says false. No key may be there twice.
  template <typename Member>
  bool object(const Member& member);
  /// element() takes one, or says false.
  template <typename Element>
  bool array(const Element& element);

 private:
  static constexpr int depth_max = 48;
  static constexpr std::ptrdiff_t block_bytes = 64;

  bool take(char wanted) { return next() == wanted && ++at_; }
  bool take(std::string_view word);
  /// Goes to the next quote, backslash, control character or byte beyond ASCII, or to the end.
  void skip_plain() {
    if (at_ - block_ >= block_bytes || (specials_ >> (at_ - block_)) == 0) load_block();
    at_ += std::countr_zero(specials_ >> (at_ - block_));
  }
  /// Goes on in whole blocks until one has such a byte or the end.
  void load_block();
  /// Goes to the closing quote of a string with escapes or bytes beyond ASCII.
  bool rest_of_string();
  /// One of 64 bits. Keys with different bits differ, so most need not be compared.
  static std::uint64_t bit_of(std::string_view key) {
    if (key.empty()) return 1;
    return std::uint64_t{1} << ((7 * key.size() + static_cast<unsigned char>(key.back())) % 64);
  }
  /// Whether the keys from `first` on differ. May reorder them.
  bool keys_differ(std::size_t first);

  const char* at_;
  const char* end_;
  const char* block_ = at_;
  std::uint64_t specials_ = 0;  // a bit for each byte of the block at which skip_plain() stops
  int depth_ = 0;
  std::vector<std::string_view> keys_;  // of the objects that are open
};

/// What a string says that Skimmer::string() gave.
std::string unescaped(std::string_view between_quotes);

/// `text` without the members that are null in `unwanted`, as in a merge patch, but what is said of
/// a list holds for each of its elements. What is left out is not looked at beyond its brackets and
/// quotes. Nothing: it is not as serialize() writes it. With a `key`, `unwanted` is
/// about the member of that name instead of the whole text.
std::optional<Bytes> without(BytesView text, const Value& unwanted, std::string_view key = {});

/// The part of `text` that is the value at `path`; empty when there is none. `text` must be as
/// serialize() writes it, and the keys of `path` must need no escape.
BytesView find_text(BytesView text, Path path);

template <typename Member>
bool Skimmer::object(const Member& member) {
  if (!take('{') || depth_ == depth_max) return false;
  if (take('}')) return true;
  ++depth_;
  const std::size_t first = keys_.size();
  if (first == 0) keys_.reserve(64);
  std::uint64_t seen = 0;
  std::uint64_t seen_twice = 0;
  do {
    const auto key = string();
    if (!key || !take(':')) return false;
    keys_.push_back(*key);
    seen_twice |= seen & bit_of(*key);
    seen |= bit_of(*key);
    if (!member(*key)) return false;
  } while (take(','));
  --depth_;
  if (seen_twice != 0 && !keys_differ(first)) return false;
  keys_.erase(keys_.begin() + static_cast<std::ptrdiff_t>(first), keys_.end());
  return take('}');
}

template <typename Element>
bool Skimmer::array(const Element& element) {
  if (!take('[') || depth_ == depth_max) return false;
  if (take(']')) return true;
  ++depth_;
  do {
    if (!element()) return false;
  } while (take(','));
  --depth_;
  return take(']');
}

}  // namespace tripod::json
