// Compact text, with numbers as Go's encoding/json prints them.

#include <charconv>
#include <cmath>
#include <cstring>
#include <utility>

#include "platform/base/check.h"
#include "platform/base/shrink.h"
#include "platform/json/json.h"
#include "platform/json/plain.h"
#include "platform/json/prune.h"

namespace tripod::json {

namespace {

constexpr std::size_t usual_bytes = 8192;  // of an object of the API

/// Appends to a string through a pointer; the string has its right size again when this dies.
/// std::string would check its room and write its size and its last zero for each character.
class Output {
 public:
  explicit Output(std::string& text) : text_(text) { open(text.size(), 0); }
  ~Output() { text_.resize(written()); }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  void put(char c) {
    if (at_ == end_) open(written(), 1);
    *at_++ = c;
  }
  void append(std::string_view part) {
    if (static_cast<std::size_t>(end_ - at_) < part.size()) open(written(), part.size());
    at_ += part.copy(at_, part.size());
  }
  /// In quotes, if it is as most keys and values are: short, and in need of no escape.
  bool quote_short(std::string_view text) {
    if (text.size() < 4 || text.size() > 16 || end_ - at_ < 18) return false;
    const bool is_plain = text.size() < 8 ? copy_ends<std::uint32_t>(text, at_ + 1)
                                          : copy_ends<std::uint64_t>(text, at_ + 1);
    if (!is_plain) return false;
    at_[0] = at_[text.size() + 1] = '"';
    at_ += text.size() + 2;
    return true;
  }

 private:
  /// Copies its first word and its last one, which are all of it. False: a byte needs an escape.
  template <typename Word>
  static bool copy_ends(std::string_view text, char* out) {
    constexpr Word ones = ~Word{0} / 0xff;
    const auto below = [](Word word, Word bound) { return (word - ones * bound) & ~word; };
    Word found = 0;
    for (const std::size_t at : {std::size_t{0}, text.size() - sizeof(Word)}) {
      Word word;
      std::memcpy(&word, text.data() + at, sizeof word);
      std::memcpy(out + at, &word, sizeof word);
      found |= below(word, 0x20) | below(word ^ (ones * '"'), 1) | below(word ^ (ones * '\\'), 1);
    }
    return (found & (ones * 0x80)) == 0;
  }

  std::size_t written() const { return static_cast<std::size_t>(at_ - text_.data()); }
  /// Makes all room of the string its own, with `more` bytes behind the first `size`.
  [[gnu::noinline]] void open(std::size_t size, std::size_t more) {
    if (size + more > text_.capacity()) text_.reserve(size + more);  // it doubles at least
    text_.resize_and_overwrite(text_.capacity(), [](char*, std::size_t room) { return room; });
    at_ = text_.data() + size;
    end_ = text_.data() + text_.size();
  }

  std::string& text_;
  char* at_ = nullptr;
  char* end_ = nullptr;
};

template <typename Integer>
void append_integer(Output& out, Integer number) {
  char text[24];
  out.append({text, std::to_chars(text, text + sizeof text, number).ptr});
}

/// Shortest digits that read back the same; an exponent below 1e-6 and from 1e21 on, without
/// leading zeros.
void append_double(Output& out, double number) {
  CHECK(std::isfinite(number));
  const double magnitude = std::fabs(number);
  const bool exponent = magnitude != 0 && (magnitude < 1e-6 || magnitude >= 1e21);
  char text[64];
  const auto format = exponent ? std::chars_format::scientific : std::chars_format::fixed;
  std::string_view digits(text, std::to_chars(text, text + sizeof text, number, format).ptr);
  const std::size_t size = digits.size();
  if (exponent && size > 4 && digits[size - 4] == 'e' && digits[size - 3] == '-' &&
      digits[size - 2] == '0') {
    out.append(digits.substr(0, size - 2));
    out.append(digits.substr(size - 1));
    return;
  }
  out.append(digits);
}

void append_escaped(Output& out, unsigned char c) {
  static constexpr char hex[] = "0123456789abcdef";
  switch (c) {
    case '"': return out.append("\\\"");
    case '\\': return out.append("\\\\");
    case '\n': return out.append("\\n");
    case '\r': return out.append("\\r");
    case '\t': return out.append("\\t");
    case '\b': return out.append("\\b");
    case '\f': return out.append("\\f");
    default:
      out.append("\\u00");
      out.put(hex[c >> 4]);
      out.put(hex[c & 15]);
  }
}

void append_string(Output& out, std::string_view text) {
  if (out.quote_short(text)) return;
  out.put('"');
  while (true) {
    const std::size_t clean = plain_bytes(text);
    out.append(text.substr(0, clean));
    if (clean == text.size()) break;
    append_escaped(out, static_cast<unsigned char>(text[clean]));
    text.remove_prefix(clean + 1);
  }
  out.put('"');
}

void append_value(Output& out, const Value& value) {
  switch (value.kind()) {
    case boost::json::kind::null: return out.append("null");
    case boost::json::kind::bool_: return out.append(value.get_bool() ? "true" : "false");
    case boost::json::kind::int64: return append_integer(out, value.get_int64());
    case boost::json::kind::uint64: return append_integer(out, value.get_uint64());
    case boost::json::kind::double_: return append_double(out, value.get_double());
    case boost::json::kind::string:
      return append_string(out, {value.get_string().data(), value.get_string().size()});
    case boost::json::kind::array: {
      char separator = '[';
      for (const Value& element : value.get_array()) {
        out.put(std::exchange(separator, ','));
        append_value(out, element);
      }
      if (separator == '[') out.put('[');
      return out.put(']');
    }
    case boost::json::kind::object: {
      char separator = '{';
      for (const auto& [key, member] : value.get_object()) {
        if (is_prune_marker(key)) continue;
        out.put(std::exchange(separator, ','));
        append_string(out, {key.data(), key.size()});
        out.put(':');
        append_value(out, member);
      }
      if (separator == '{') out.put('{');
      return out.put('}');
    }
  }
}

}  // namespace

void serialize_string_to(std::string& out, std::string_view text) {
  Output output(out);
  append_string(output, text);
}

void serialize_to(std::string& out, const Value& value) {
  Output output(out);
  append_value(output, value);
}

std::string serialize(const Value& value) {
  std::string out;
  out.reserve(usual_bytes);
  serialize_to(out, value);
  shrink(out);
  return out;
}

}  // namespace tripod::json
