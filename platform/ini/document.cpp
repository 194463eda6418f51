#include "platform/ini/document.h"

#include <ini.h>

#include <algorithm>
#include <cstring>
#include <format>

#include "platform/base/encoding/byte_order_mark.h"
#include "platform/base/text.h"
#include "platform/ini/problems.h"
#include "platform/ini/value.h"

namespace tripod::ini {
namespace {

/// One parse under way: feeds inih line by line, so that the line of each entry is known.
struct Parse {
  BytesView rest;
  std::string file;
  int line = 0;
  int long_line = 0;  // the first line above line_bytes_max, or 0
  std::vector<Entry> entries;
  Problems problems;

  bool next_line(char* out, int capacity) {
    if (rest.empty()) return false;
    ++line;
    const std::size_t length = std::min(rest.find('\n'), rest.size() - 1) + 1;
    BytesView text = rest.substr(0, length);
    rest.remove_prefix(length);
    if (length >= static_cast<std::size_t>(capacity)) {
      if (long_line == 0) long_line = line;
      text = {};
    }
    // Only its beginning is trimmed: the end belongs to Entry::verbatim.
    const BytesView trimmed = trim_blanks(text);
    text = trimmed.empty() ? "\n" : text.substr(text.find(trimmed));
    std::memcpy(out, text.data(), text.size());
    out[text.size()] = '\0';
    return true;
  }
};

std::string_view without_semicolon_comment(std::string_view written) {
  if (written.starts_with(';')) return {};
  return trim(written.substr(0, std::min(written.find(" ;"), written.find("\t;"))));
}

char* read_line(char* out, int capacity, void* parse) {
  return static_cast<Parse*>(parse)->next_line(out, capacity) ? out : nullptr;
}

int keep_entry(void* user, const char* section, const char* key, const char* value) {
  auto* parse = static_cast<Parse*>(user);
  Entry entry{.section = lower(trim_blanks(section)),
              .key = lower(trim_blanks(key)),
              .origin = {parse->file, parse->line},
              .verbatim = std::string(without_semicolon_comment(value))};
  if (auto read = parse_value(value)) {
    entry.value = std::move(read->text);
    entry.delimited = read->quoted;
    parse->entries.push_back(std::move(entry));
  } else if (!parse->problems.any()) {
    parse->problems.add(std::format("{}: [{}] {} = {}: {}", entry.origin.to_string(), entry.section,
                                    entry.key, value, read.error().message));
  }
  return 1;
}

}  // namespace

std::string Origin::to_string() const {
  return line == 0 ? file : std::format("{}:{}", file, line);
}

Result<std::vector<Entry>> parse(BytesView text, const std::string& file) {
  if (text.size() > file_bytes_max) {
    return fail(ErrorCode::too_large, std::format("{}: {} bytes; expected at most {}", file,
                                                  text.size(), file_bytes_max));
  }
  auto decoded = decode_by_byte_order_mark(text);
  if (!decoded) return wrap(file, decoded.error());
  if (decoded->contains('\0')) {
    return fail(ErrorCode::invalid,
                std::format("{}: holds a zero byte; expected text in UTF-8, or in UTF-16 with a "
                            "byte order mark",
                            file));
  }
  if (!decoded->contains('\n')) std::ranges::replace(*decoded, '\r', '\n');
  ini_use_stack = false;
  ini_max_line = line_bytes_max;
  ini_initial_alloc = line_bytes_max;
  ini_allow_multiline = false;
  ini_allow_inline_comments = false;  // inih knows no quotes
  Parse state{*decoded, file};
  int bad_line = ini_parse_stream(read_line, &state, keep_entry, &state);
  if (state.long_line > 0) {
    return fail(ErrorCode::too_large, std::format("{}:{}: line too long; expected at most {} bytes",
                                                  file, state.long_line, line_bytes_max));
  }
  if (bad_line != 0) {
    return fail(
        ErrorCode::invalid,
        std::format("{}:{}: expected \"[section]\", \"key = value\" or a comment", file, bad_line));
  }
  if (state.problems.any()) return state.problems.error();
  return std::move(state.entries);
}

Result<Entry> parse_argument(std::string_view argument) {
  std::size_t equals = argument.find('=');
  std::size_t dot = argument.find('.');
  if (!argument.starts_with("--") || equals == std::string_view::npos || dot > equals || dot == 2) {
    return fail(
        ErrorCode::invalid,
        std::format("\"{}\": expected --section.key=value, as --etcd.name=board-1", argument));
  }
  std::string_view name = argument.substr(0, equals);
  return Entry{std::string(name.substr(2, dot - 2)),     std::string(name.substr(dot + 1)),
               std::string(argument.substr(equals + 1)), {std::string(name), 0},
               std::string(argument.substr(equals + 1)), true};
}

}  // namespace tripod::ini
