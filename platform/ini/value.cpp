#include "platform/ini/value.h"

#include <algorithm>
#include <format>

namespace tripod::ini {
namespace {

// No-break space, zero-width space, byte order mark, and the end-of-file mark of DOS.
constexpr std::string_view blanks[] = {" ",  "\t",     "\r",     "\n",     "\v",
                                       "\f", "\u00A0", "\u200B", "\uFEFF", "\x1A"};

struct Quotes {
  std::string_view open;
  std::string_view close;
};
// Some editors replace straight quotes with typographic ones while one types.
constexpr Quotes all_quotes[] = {{"\"", "\""},         {"'", "'"},           {"\u201C", "\u201D"},
                                 {"\u2018", "\u2019"}, {"\u201E", "\u201C"}, {"\u201D", "\u201D"}};

bool is_visible_ascii(char letter) {
  return letter > ' ' && letter <= '~';
}

/// The length of the blank that `text` begins with, or 0.
std::size_t leading_blank(std::string_view text) {
  if (text.empty() || is_visible_ascii(text.front())) return 0;
  for (const std::string_view blank : blanks) {
    if (text.starts_with(blank)) return blank.size();
  }
  return 0;
}

std::size_t trailing_blank(std::string_view text) {
  if (text.empty() || is_visible_ascii(text.back())) return 0;
  for (const std::string_view blank : blanks) {
    if (text.ends_with(blank)) return blank.size();
  }
  return 0;
}

std::string_view skip_blanks(std::string_view text) {
  while (const std::size_t size = leading_blank(text)) text.remove_prefix(size);
  return text;
}

bool is_comment(std::string_view text) {
  return text.starts_with('#') || text.starts_with(';');
}

/// In place of the value, "# none" is a comment and "#abc" is a value.
bool is_comment_only(std::string_view text) {
  const std::size_t end = std::min(text.find_first_not_of('#'), text.size());
  return text.starts_with(';') || (end > 0 && leading_blank(text.substr(end)) > 0);
}

/// Takes one item off `rest`, which then is empty or begins with the comma before the next item.
Result<> take_item(std::string_view& rest, Value& value) {
  const std::string_view item = skip_blanks(rest);
  const auto* quotes = std::ranges::find_if(
      all_quotes, [&](const Quotes& each) { return item.starts_with(each.open); });
  if (quotes == std::end(all_quotes)) {
    for (; !rest.empty() && !rest.starts_with(','); rest.remove_prefix(1)) {
      if (const std::size_t blank = leading_blank(rest); blank && is_comment(rest.substr(blank))) {
        value.text.resize(trim_blanks(value.text).size());
        rest = {};
        break;
      }
      value.text += rest.front();
    }
    return {};
  }
  const std::size_t end = item.find(quotes->close, quotes->open.size());
  if (end == std::string_view::npos) {
    return fail(ErrorCode::invalid,
                std::format("the quote is not closed; expected {} at the end", quotes->close));
  }
  value.text += item.substr(quotes->open.size(), end - quotes->open.size());
  value.quoted = true;
  rest = skip_blanks(item.substr(end + quotes->close.size()));
  if (is_comment(rest)) rest = {};
  if (rest.empty() || rest.starts_with(',')) return {};
  return fail(ErrorCode::invalid,
              "text follows the closing quote; expected quotes around the whole value");
}

}  // namespace

std::string_view trim_blanks(std::string_view text) {
  text = skip_blanks(text);
  while (const std::size_t size = trailing_blank(text)) text.remove_suffix(size);
  return text;
}

Result<Value> parse_value(std::string_view written) {
  std::string_view rest = trim_blanks(written);
  Value value;
  if (is_comment_only(rest)) return value;
  for (;;) {
    TRY(take_item(rest, value));
    if (rest.empty()) return value;
    value.text += ',';
    rest.remove_prefix(1);
  }
}

}  // namespace tripod::ini
