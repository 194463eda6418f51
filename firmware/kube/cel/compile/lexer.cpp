// The words of an expression.

#include <algorithm>
#include <format>
#include <optional>

#include "firmware/kube/cel/compile/parser.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::kube::cel {

namespace {

constexpr std::size_t mistakes_max = 100;

constexpr std::string_view symbols[] = {"==", "!=", "<=", ">=", "&&", "||", "<", ">",
                                        "[",  "]",  "{",  "}",  "(",  ")",  ".", ",",
                                        "-",  "!",  "?",  ":",  "+",  "*",  "/", "%"};

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
bool is_hex(char c) {
  return is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}
bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

class Lexer {
 public:
  Lexer(std::string_view text, std::size_t& at) : text_(text), at_(at) {}

  Token next() {
    skip_blanks();
    token_.position = static_cast<std::uint32_t>(at_);
    if (at_ == text_.size()) return token_;
    if (is_digit(peek()) || (peek() == '.' && is_digit(peek(1)))) return number();
    if (const auto prefix = quote_prefix()) return quoted(*prefix);
    if (is_letter(peek())) {
      const std::size_t begin = at_;
      while (is_letter(peek()) || is_digit(peek())) ++at_;
      return finish(Token::Kind::name, text_.substr(begin, at_ - begin));
    }
    for (std::string_view symbol : symbols) {
      if (!text_.substr(at_).starts_with(symbol)) continue;
      at_ += symbol.size();
      return finish(Token::Kind::symbol, symbol);
    }
    std::size_t end = at_ + 1;
    while (end < text_.size() && !begins_character(text_[end])) ++end;  // the whole character
    const std::string_view wrong = text_.substr(at_, end - at_);
    return bad(std::format("Syntax error: token recognition error at: '{}'", wrong));
  }

 private:
  char peek(std::size_t ahead = 0) const {
    return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
  }

  Token finish(Token::Kind kind, std::string_view text) {
    token_.kind = kind;
    token_.text = text;
    return std::move(token_);
  }
  Token bad(std::string_view why) {
    at_ = text_.size();
    return finish(Token::Kind::bad, why);
  }

  void skip_blanks() {
    while (at_ < text_.size()) {
      if (text_.substr(at_).starts_with("//")) {
        at_ = std::min(text_.find('\n', at_), text_.size());
      } else if (std::string_view(" \t\r\n\f").contains(text_[at_])) {
        ++at_;
      } else {
        return;
      }
    }
  }

  Token number() {
    const std::size_t begin = at_;
    bool is_real = false;
    if (peek() == '0' && peek(1) == 'x' && is_hex(peek(2))) {
      for (at_ += 2; is_hex(peek());) ++at_;
    } else {
      while (is_digit(peek())) ++at_;
      if (peek() == '.' && is_digit(peek(1))) {
        is_real = true;
        for (++at_; is_digit(peek());) ++at_;
      }
      const std::size_t sign = peek(1) == '+' || peek(1) == '-' ? 1 : 0;
      if ((peek() == 'e' || peek() == 'E') && is_digit(peek(1 + sign))) {
        is_real = true;
        for (at_ += 1 + sign; is_digit(peek());) ++at_;
      }
    }
    const std::string_view digits = text_.substr(begin, at_ - begin);
    if (is_real) return finish(Token::Kind::real, digits);
    if (peek() != 'u' && peek() != 'U') return finish(Token::Kind::integer, digits);
    ++at_;
    return finish(Token::Kind::uinteger, digits);
  }

  struct Prefix {
    std::size_t size = 0;
    bool raw = false;
    bool bytes = false;
  };
  std::optional<Prefix> quote_prefix() const {
    Prefix prefix;
    for (; prefix.size < 3; ++prefix.size) {
      const char c = peek(prefix.size);
      if (c == '"' || c == '\'') return prefix;
      if ((c == 'b' || c == 'B') && !prefix.bytes && !prefix.raw) {
        prefix.bytes = true;
      } else if ((c == 'r' || c == 'R') && !prefix.raw) {
        prefix.raw = true;
      } else {
        return std::nullopt;
      }
    }
    return std::nullopt;
  }

  Token quoted(const Prefix& prefix) {
    const std::size_t begin = at_;
    at_ += prefix.size;
    const std::string three(3, peek());
    const bool is_long = text_.substr(at_).starts_with(three);
    const std::string_view quote = std::string_view(three).substr(0, is_long ? 3 : 1);
    at_ += quote.size();
    std::string meaning;
    while (!text_.substr(at_).starts_with(quote)) {
      if (at_ == text_.size() || (!is_long && (peek() == '\n' || peek() == '\r'))) {
        return bad(std::format("Syntax error: token recognition error at: '{}'",
                               text_.substr(begin, at_ - begin)));
      }
      if (peek() == '\\' && !prefix.raw) {
        if (!escape(meaning, prefix.bytes)) return bad("unable to unescape string");
        continue;
      }
      if (peek() == '\r') {  // line ends are \n
        meaning += '\n';
        at_ += peek(1) == '\n' ? 2 : 1;
        continue;
      }
      meaning += text_[at_++];
    }
    at_ += quote.size();
    return finish(prefix.bytes ? Token::Kind::bytes : Token::Kind::text, meaning);
  }

  bool escape(std::string& meaning, bool bytes) {
    constexpr std::string_view names = "abfnrtv\\'\"`?", values = "\a\b\f\n\r\t\v\\'\"`?";
    const char name = peek(1);
    at_ += 2;
    if (const std::size_t known = names.find(name); name != '\0' && known != names.npos) {
      meaning += values[known];
      return true;
    }
    std::size_t digits = 0;
    char32_t base = 16;
    if (name == 'x' || name == 'X') digits = 2;
    if (!bytes && name == 'u') digits = 4;
    if (!bytes && name == 'U') digits = 8;
    if (name >= '0' && name <= '3') {
      digits = 3;
      base = 8;
      --at_;
    }
    char32_t value = 0;
    for (std::size_t i = 0; i < digits; ++i, ++at_) {
      const char c = peek();
      if (!is_hex(c) || (base == 8 && c > '7')) return false;
      const int digit = is_digit(c) ? c - '0' : (c | 0x20) - 'a' + 10;
      value = value * base + static_cast<char32_t>(digit);
    }
    if (digits == 0 || value > 0x10ffff || (value >= 0xd800 && value < 0xe000)) return false;
    if (bytes) {
      meaning += static_cast<char>(value);
    } else {
      append_utf8(meaning, value);
    }
    return true;
  }

  std::string_view text_;
  std::size_t& at_;
  Token token_;
};

}  // namespace

Token next_token(std::string_view text, std::size_t& at) {
  return Lexer(text, at).next();
}

void add_mistake(Mistakes& mistakes, std::uint32_t position, std::string text) {
  const bool is_kept = mistakes.size() < 2 * mistakes_max;
  mistakes.push_back(is_kept ? Mistake{position, std::move(text)} : Mistake{UINT32_MAX, {}});
}

std::string describe(std::string_view text, Mistakes mistakes) {
  constexpr std::size_t described_bytes_max = 8192;  // each mistake repeats its line
  constexpr std::size_t line_max = 16384;
  std::ranges::stable_sort(mistakes, {}, &Mistake::position);
  std::string described;
  std::size_t i = 0;
  for (; i < std::min(mistakes.size(), mistakes_max) && described.size() < described_bytes_max;
       ++i) {
    const std::size_t at = std::min<std::size_t>(mistakes[i].position, text.size());
    const std::string_view before = text.substr(0, at);
    const std::size_t begin = before.rfind('\n') + 1;  // npos + 1 is 0
    std::string line(text.substr(begin, text.find('\n', begin) - begin));
    std::ranges::replace(line, '\t', ' ');
    if (i > 0) described += '\n';
    described += std::format("ERROR: <input>:{}:{}: {}", std::ranges::count(before, '\n') + 1,
                             count_characters(before.substr(begin)) + 1, mistakes[i].text);
    if (line.size() > line_max) continue;
    described += "\n | " + line + "\n | ";
    for (std::size_t c = begin; c < at; ++c) {
      // Wide characters get a wide dot.
      if (begins_character(text[c])) described += (text[c] & 0x80) == 0 ? "." : "．";
    }
    described += at < text.size() && (text[at] & 0x80) != 0 ? "＾" : "^";
  }
  if (mistakes.size() > i)
    described += std::format("\n{} more errors were truncated", mistakes.size() - i);
  return described;
}

}  // namespace tripod::kube::cel
