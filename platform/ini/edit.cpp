#include "platform/ini/edit.h"

#include <algorithm>
#include <format>
#include <ranges>

#include "platform/base/encoding/byte_order_mark.h"
#include "platform/base/text.h"
#include "platform/ini/document.h"
#include "platform/ini/value.h"

namespace tripod::ini {
namespace {

/// In quotes if it would be read as another value without.
Result<std::string> line_of(std::string_view key, std::string_view value) {
  for (const std::string_view quote : {"", "\"", "'"}) {
    const std::string written = std::format("{0}{1}{0}", quote, value);
    const auto read = parse_value(written);
    if (read && read->text == value && value.find_first_of("\r\n") == std::string_view::npos)
      return std::format("{} = {}", key, written);
  }
  return fail(ErrorCode::invalid,
              std::format("{}: expected one line, with at most one kind of quotes", key));
}

}  // namespace

Result<std::string> with_value(std::string_view text, std::string_view name,
                               std::optional<std::string_view> value) {
  const auto parts = split(name, '.');
  if (parts.size() != 2 || parts[0].empty() || parts[1].empty()) {
    return fail(ErrorCode::invalid,
                std::format("\"{}\": expected SECTION.KEY, for example node.log-level", name));
  }
  const std::string section = lower(parts[0]);
  const std::string key = lower(parts[1]);
  const std::vector<Entry> entries = TRY(parse(text, "tripod.ini"));
  std::string decoded = TRY(decode_by_byte_order_mark(text));
  if (!decoded.contains('\n')) std::ranges::replace(decoded, '\r', '\n');
  std::vector<std::string_view> lines = split(decoded, '\n');
  std::optional<int> position;
  for (const Entry& entry : entries | std::views::reverse) {
    if (entry.section != section) continue;
    if (entry.key == key) {
      if (value == entry.value) return decoded;
      position = entry.origin.line - 1;
      lines.erase(lines.begin() + *position);
    } else if (!position) {
      position = entry.origin.line;
    }
  }
  if (!value) return join(lines, "\n");
  const std::string line = TRY(line_of(key, *value));
  if (!position) {
    const auto header = std::ranges::find(lines, std::format("[{}]", section), trim);
    if (header == lines.end()) return std::format("{}\n[{}]\n{}\n", decoded, section, line);
    position = static_cast<int>(header - lines.begin()) + 1;
  }
  lines.insert(lines.begin() + *position, line);
  return join(lines, "\n");
}

}  // namespace tripod::ini
