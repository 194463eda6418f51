#include "firmware/kube/dns/directives.h"

#include <algorithm>
#include <format>

namespace tripod::kube {
namespace {

constexpr std::size_t block_depth_max = 8;

/// The size of the token that `text` begins with: a blank, a comment, a quoted text or a word.
/// It exceeds the text if a quote is not closed.
std::size_t token_size(std::string_view text) {
  if (!text.starts_with('"')) {
    const std::size_t end = text.find_first_of(text.starts_with('#') ? "\n" : " \t\r\n#");
    return std::clamp<std::size_t>(end, 1, text.size());
  }
  std::size_t end = 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
  return end + 1;
}

}  // namespace

Result<std::vector<Directive>> parse_directives(std::string_view text) {
  std::vector<Directive> top;
  std::vector<std::vector<Directive>*> open{&top};
  int line = 1;
  bool continues = false;  // the next word belongs to the last directive
  const auto unexpected = [&](std::string_view what) {
    return fail(ErrorCode::invalid, std::format("unexpected {} in line {}", what, line));
  };
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
  while (!text.empty()) {
    const std::size_t size = token_size(text);
    if (size > text.size()) return unexpected("quote");
    const std::string_view token = text.substr(0, size);
    text.remove_prefix(size);
    std::vector<Directive>& block = *open.back();
    if (token == "{") {
      if (block.empty() || open.size() > block_depth_max) return unexpected(token);
      open.push_back(&block.back().block);
      continues = false;
    } else if (token == "}") {
      if (open.size() == 1) return unexpected(token);
      open.pop_back();
      continues = false;
    } else if (token == "\n") {
      continues = continues && block.back().words.back().ends_with(',');
    } else if (!std::string_view(" \t\r#").contains(token.front())) {
      if (!continues) block.push_back({.line = line});
      block.back().words.push_back(token.starts_with('"') ? token.substr(1, size - 2) : token);
      continues = true;
    }
    line += static_cast<int>(std::ranges::count(token, '\n'));
  }
  if (open.size() > 1) return unexpected("end");
  return top;
}

}  // namespace tripod::kube
