#pragma once
// The environment of this process as a whole. os::Board gives a variable whose name is known.

#include <unistd.h>

#include <map>
#include <string>
#include <string_view>

namespace tripod::linux_os {

/// All variables of this process, by name.
inline std::map<std::string, std::string> read_environment() {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (const std::size_t equals = text.find('='); equals != std::string_view::npos)
      variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

}  // namespace tripod::linux_os
