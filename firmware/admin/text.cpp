#include "firmware/admin/text.h"

#include <algorithm>

#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::operations {

std::string as_sentence(std::string_view phrase) {
  std::string text = printable(trim(phrase));
  if (text.empty()) return text;
  // A name such as board-1 or nas.lan keeps its spelling.
  const auto is_letter = [](unsigned char c) { return std::isalpha(c) != 0; };
  if (std::ranges::all_of(text.substr(0, text.find(' ')), is_letter))
    text[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(text[0])));
  if (!text.ends_with('.') && !text.ends_with('?')) text += '.';
  return text;
}

std::string printable(std::string_view text) {
  std::string out = to_utf8(text);
  for (std::size_t i = 0; i < out.size(); ++i) {
    const auto byte = static_cast<unsigned char>(out[i]);
    if ((byte < ' ' && byte != '\n' && byte != '\t') || byte == 0x7f) out[i] = '?';
    if (byte == 0xc2 && static_cast<unsigned char>(out[i + 1]) < 0xa0) out.replace(i, 2, "??");
  }
  return out;
}

std::string format_table(const Table& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i].empty() ? "-" : row[i];
      if (i + 1 < row.size())
        text.append(widths[i] + 2 - std::max<std::size_t>(row[i].size(), 1), ' ');
    }
    text += '\n';
  }
  return text;
}

}  // namespace tripod::operations
