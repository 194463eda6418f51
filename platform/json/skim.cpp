#include "platform/json/skim.h"

#include <algorithm>
#include <charconv>

#include "platform/base/encoding/utf8.h"
#include "platform/json/plain.h"

namespace tripod::json {
namespace {

constexpr std::string_view escapes = "\"\\nrtbf";
constexpr std::string_view escaped = "\"\\\n\r\t\b\f";  // what they stand for

/// Behind the string that begins at `at`; npos when it has no end.
std::size_t end_of_string(BytesView text, std::size_t at) {
  for (++at; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    at += plain_bytes<Plain::any>(text.substr(at));
    if (at == text.size()) break;
    if (text[at] == '"') return at + 1;
  }
  return text.npos;
}

/// The comma or bracket behind the value that begins at `at`; npos when there is none.
std::size_t end_of_value(BytesView text, std::size_t at) {
  for (std::size_t depth = 0; at < text.size();) {
    const char c = text[at];
    if (c == '"') {
      at = end_of_string(text, at);
      continue;
    }
    const bool closes = c == '}' || c == ']';
    if (depth == 0 && (closes || c == ',')) return at;
    if (closes) --depth;
    if (c == '{' || c == '[') ++depth;
    ++at;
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

std::optional<std::string_view> Skimmer::string() {
  if (!take('"')) return std::nullopt;
  const char* begin = at_;
  at_ += plain_bytes<Plain::ascii>({at_, end_});
  if (next() == '"') return BytesView(begin, at_++);
  const char* unusual = at_;
  while (next() != '"') {
    if (take('\\')) {
      if (!escapes.contains(next())) return std::nullopt;
    } else if (static_cast<unsigned char>(next()) < 0x20) {
      return std::nullopt;
    }
    ++at_;
    at_ += plain_bytes<Plain::any>({at_, end_});
  }
  if (unusual != at_ && !is_utf8(since(unusual))) return std::nullopt;
  return BytesView(begin, at_++);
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

bool Skimmer::end_keys(std::size_t first) {
  constexpr std::size_t few = 16;
  const auto begin = keys_.begin() + static_cast<std::ptrdiff_t>(first);
  if (keys_.size() - first > few) {
    std::sort(begin, keys_.end());
    if (std::adjacent_find(begin, keys_.end()) != keys_.end()) return false;
  } else {
    for (auto key = begin; key != keys_.end(); ++key) {
      if (std::find(begin, key, *key) != key) return false;
    }
  }
  keys_.resize(first);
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

}  // namespace tripod::json
