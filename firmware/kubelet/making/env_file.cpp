#include "firmware/kubelet/making/env_file.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::kubelet {

Result<std::string> value_in_env_file(std::string_view text, std::string_view key) {
  const auto refuse = [text](std::size_t at, std::string_view expected) {
    return fail(ErrorCode::invalid,
                std::format("line {}: expected {}",
                            1 + std::ranges::count(text.substr(0, at), '\n'), expected));
  };
  const auto end_of_line = [text](std::size_t at) {
    return std::min(text.find('\n', at), text.size());
  };
  for (std::size_t at = 0;
       (at = text.find_first_not_of(" \t\r\n", at)) != std::string_view::npos;) {
    const std::string_view line = text.substr(at, end_of_line(at) - at);
    if (line.starts_with('#')) {
      at += line.size();
      continue;
    }
    const std::string_view name = line.substr(0, line.find('='));
    if (name.empty() || name == line || name != trim(name)) return refuse(at, "NAME='VALUE'");
    at += name.size() + 1;
    std::string_view value;  // empty also if a blank follows the equals sign
    if (text.substr(at).starts_with('\'')) {
      const std::size_t end = text.find('\'', at + 1);
      if (end == std::string_view::npos) return refuse(at, "a closing quote");
      value = text.substr(at + 1, end - at - 1);
      at = end + 1;
      const std::string_view rest = trim(text.substr(at, end_of_line(at) - at));
      if (!rest.empty() && !rest.starts_with('#')) return refuse(at, "nothing after the value");
    } else if (at < text.size() && !std::string_view(" \t\r\n").contains(text[at])) {
      return refuse(at, "a value in single quotes");
    }
    if (name == key) return std::string(value);
    at = end_of_line(at);
  }
  return std::string();
}

}  // namespace tripod::kubelet
