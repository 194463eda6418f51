#pragma once
// What follows the '=' of a line: the value, its quotes, and a comment behind it.

#include <string>
#include <string_view>

#include "platform/base/result.h"

namespace tripod::ini {

struct Value {
  std::string text;
  bool quoted = false;
};

/// A comment begins at a '#' or ';' that follows a blank and is outside quotes. The value, or each
/// item of a list, may be in quotes; there are no escapes. Fails on a quote that is not closed, and
/// on text behind a closing quote.
Result<Value> parse_value(std::string_view written);

/// Without the blanks around it, including the invisible ones that come with text from a web page.
std::string_view trim_blanks(std::string_view text);

}  // namespace tripod::ini
