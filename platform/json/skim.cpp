#include "platform/json/skim.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <functional>
#include <span>
#include <utility>

#include "platform/base/encoding/utf8.h"
#include "platform/json/plain.h"

namespace tripod::json {
namespace {

constexpr std::string_view escapes = "\"\\nrtbf";
constexpr std::string_view escaped = "\"\\\n\r\t\b\f";  // what they stand for

/// Behind the string that begins at `at`; npos when it has no end.
std::size_t end_of_string(BytesView text, std::size_t at) {
  for (++at; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    at += plain_bytes(text.substr(at));
    if (at == text.size()) break;
    if (text[at] == '"') return at + 1;
  }
  return text.npos;
}

/// The first 64 bytes of a text, filled up with zeros, for comparing them all at once.
struct Block {
  explicit Block(BytesView text) {
    if (text.size() >= sizeof bytes) {
      std::memcpy(&bytes, text.data(), sizeof bytes);  // a constant size needs no call
    } else if (!text.empty()) {
      std::memcpy(&bytes, text.data(), text.size());
    }
  }

  unsigned char __attribute__((vector_size(64))) bytes{};
};

/// The result of comparing a block's bytes, as a bit for each. The first byte has the lowest.
std::uint64_t mask_of(const auto& matches) {
  using Bits = bool __attribute__((ext_vector_type(sizeof(Block))));
  static_assert(std::endian::native == std::endian::little);
  return std::bit_cast<std::uint64_t>(__builtin_convertvector(matches, Bits));
}

/// Tells which bytes are inside strings, block after block. The quotes are paired by a prefix XOR,
/// so that there is no branch for each string, which the processor would often mispredict.
class StringMask {
 public:
  std::uint64_t next(const Block& block) {
    std::uint64_t literal = std::exchange(ends_in_escape_, false) ? 1 : 0;
    for (std::uint64_t left = mask_of(block.bytes == '\\') & ~literal; left != 0;) {
      const std::uint64_t backslash = left & -left;
      const std::uint64_t behind = backslash << 1U;
      literal |= behind;
      left &= ~(backslash | behind);
      ends_in_escape_ = behind == 0;
    }
    std::uint64_t inside = (mask_of(block.bytes == '"') & ~literal) ^ (ends_in_string_ ? 1U : 0U);
    for (unsigned shift = 1; shift < sizeof(Block); shift *= 2) inside ^= inside << shift;
    ends_in_string_ = (inside >> (sizeof(Block) - 1)) != 0;
    return inside;
  }

 private:
  bool ends_in_escape_ = false;
  bool ends_in_string_ = false;
};

bool opens(char c) {
  return c == '{' || c == '[';
}

/// Behind the object or array that begins at `at`; npos when it has no end.
std::size_t end_of_brackets(BytesView text, std::size_t at) {
  StringMask strings;
  for (std::ptrdiff_t depth = 0; at < text.size(); at += sizeof(Block)) {
    const Block block(text.substr(at));
    const auto curly = block.bytes | ('{' - '[');
    const std::uint64_t brackets = mask_of((curly == '{') | (curly == '}'));
    for (std::uint64_t left = brackets & ~strings.next(block); left != 0; left &= left - 1) {
      const std::size_t bracket = at + static_cast<std::size_t>(std::countr_zero(left));
      depth += opens(text[bracket]) ? 1 : -1;
      if (depth == 0) return bracket + 1;
    }
  }
  return text.npos;
}

/// The comma or bracket behind the value that begins at `at`; npos when there is none.
std::size_t end_of_value(BytesView text, std::size_t at) {
  while (at < text.size()) {
    const char c = text[at];
    if (c == ',' || c == '}' || c == ']') return at;
    at = c == '"' ? end_of_string(text, at) : opens(c) ? end_of_brackets(text, at) : at + 1;
  }
  return text.npos;
}

/// Where the member's value begins in the object that begins at `at`; npos when there is none.
std::size_t start_of_member(BytesView text, std::size_t at, std::string_view key) {
  for (char separator = '{'; at < text.size() && text[at] == separator; separator = ',') {
    if (!text.substr(at + 1).starts_with('"')) break;
    const std::size_t colon = end_of_string(text, at + 1);
    if (colon == text.npos) break;
    if (text.substr(at + 2, colon - at - 3) == key) return colon + 1;
    at = end_of_value(text, colon + 1);
  }
  return text.npos;
}

/// Each function takes a value, and says false when there is none.
struct Cutter {
  BytesView text;
  std::size_t at = 0;
  std::size_t kept_from = 0;  // what lies between it and `at` is wanted, and not yet in `out`
  Bytes out;

  bool take(char wanted) { return at < text.size() && text[at] == wanted && ++at; }
  bool skip() { return (at = end_of_value(text, at)) != text.npos; }

  bool value(const Value& unwanted) {
    if (!take('[')) return element(unwanted);
    do {
      if (!element(unwanted)) return false;
    } while (take(','));
    return take(']');
  }

  bool element(const Value& unwanted, std::string_view within = {}) {
    if (!take('{')) return skip();
    if (take('}')) return true;
    do {
      if (!member(unwanted, within)) return false;
    } while (take(','));
    return take('}');
  }

  bool member(const Value& unwanted, std::string_view within) {
    const std::size_t begin = at;
    if (!take('"') || (at = end_of_string(text, begin)) == text.npos || !take(':')) return false;
    const std::string_view key = text.substr(begin + 1, at - begin - 3);
    if (!within.empty()) return key == within ? value(unwanted) : skip();
    const Value* below = find(unwanted, key);
    if (!below) return skip();
    if (!below->is_null()) return value(*below);
    if (!skip()) return false;
    out += text.substr(kept_from, begin - kept_from);
    const bool is_last = text[at] != ',';
    if (is_last && out.ends_with(',')) out.pop_back();
    kept_from = is_last ? at : at + 1;
    return true;
  }
};

}  // namespace

bool Skimmer::take(std::string_view word) {
  if (!BytesView(at_, end_).starts_with(word)) return false;
  at_ += word.size();
  return true;
}

void Skimmer::load_block() {
  static_assert(sizeof(Block) == block_bytes);
  for (;; at_ += block_bytes) {
    const Block block({at_, end_});
    const auto& bytes = block.bytes;
    specials_ = mask_of((bytes < 0x20) | (bytes >= 0x80) | (bytes == '"') | (bytes == '\\'));
    if (specials_ != 0) break;
  }
  block_ = at_;
}

bool Skimmer::rest_of_string() {
  while (next() != '"') {
    if (take('\\')) {
      if (next() != '"' && !escapes.contains(next())) return false;
      ++at_;
      skip_plain();
    } else {
      const char* begin = at_;
      at_ += plain_bytes({at_, end_});
      if (at_ == begin || !is_utf8(since(begin))) return false;
    }
  }
  return true;
}

std::optional<std::int64_t> Skimmer::integer() {
  if (take('0')) return 0;
  std::int64_t number = 0;
  const auto [behind, error] = std::from_chars(at_, end_, number);
  if (error != std::errc() || BytesView(at_, behind).starts_with("-0")) return std::nullopt;
  at_ = behind;
  return number;
}

bool Skimmer::any() {
  switch (next()) {
    case '{': return object([this](std::string_view) { return any(); });
    case '[': return array([this] { return any(); });
    case '"': return string().has_value();
    case 'n': return take("null");
    case 't':
    case 'f': return boolean();
    default: return integer().has_value();
  }
}

bool Skimmer::keys_differ(std::size_t first) {
  constexpr std::size_t few = 32;
  const std::span keys = std::span(keys_).subspan(first);
  // Go sorts the keys of maps, and managed fields are sorted too.
  if (std::ranges::adjacent_find(keys, std::greater_equal()) == keys.end()) return true;
  if (keys.size() > few) {
    std::ranges::sort(keys);
    return std::ranges::adjacent_find(keys) == keys.end();
  }
  std::uint64_t seen = 0;
  for (auto key = keys.begin(); key != keys.end(); ++key) {
    if ((seen & bit_of(*key)) != 0 && std::ranges::contains(keys.begin(), key, *key)) return false;
    seen |= bit_of(*key);
  }
  return true;
}

std::string unescaped(std::string_view between_quotes) {
  if (!between_quotes.contains('\\')) return std::string(between_quotes);
  std::string text;
  for (std::size_t at = 0; at < between_quotes.size(); ++at) {
    const char c = between_quotes[at];
    text += c == '\\' ? escaped[escapes.find(between_quotes[++at])] : c;
  }
  return text;
}

std::optional<Bytes> without(BytesView text, const Value& unwanted, std::string_view key) {
  Cutter cutter{text};
  cutter.out.reserve(text.size());
  if (!cutter.element(unwanted, key)) return std::nullopt;
  cutter.out += text.substr(cutter.kept_from);
  return std::move(cutter.out);
}

BytesView find_text(BytesView text, Path path) {
  if (path.size() == 0) return text;
  std::size_t at = 0;
  for (const std::string_view key : path) at = start_of_member(text, at, key);
  const std::size_t end = end_of_value(text, at);
  return end == text.npos ? BytesView() : text.substr(at, end - at);
}

}  // namespace tripod::json
