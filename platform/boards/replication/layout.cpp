#include "platform/boards/replication/layout.h"

#include <unistd.h>

#include <cstdio>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {

Result<std::string> Layout::find_layer(const std::string& layer) const {
  for (const std::string& device : TRY(os::empty_if_missing(names_in("/sys/block")))) {
    const auto name = read_text(std::format("/sys/block/{}/dm/name", device), 256);
    if (name && trim(*name) == layer_name(layer)) return "/dev/" + device;
  }
  return {};
}

std::string Layout::layer_node(const std::string& layer) const {
  return find_layer(layer).value_or("");
}

std::string read_link(const std::string& path) {
  std::string value(256, '\0');
  const ssize_t size = ::readlink(path.c_str(), value.data(), value.size());
  value.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  return value;
}

Result<> replace_link(const std::string& path, const std::string& value) {
  const std::string staged = path + ".new";
  ::unlink(staged.c_str());
  if (::symlink(value.c_str(), staged.c_str()) != 0) return os_failure("writing " + staged);
  if (::rename(staged.c_str(), path.c_str()) != 0) return os_failure("renaming " + staged);
  return {};
}

std::string Layout::marker(const std::string& name) const {
  return read_link(run_path(name));
}

std::int64_t Layout::number(const std::string& name) const {
  return to_number<std::int64_t>(marker(name)).value_or(0);
}

Result<> Layout::set_marker(const std::string& name, const std::string& value) const {
  return replace_link(run_path(name), value);
}

void Layout::remove_marker(const std::string& name) const {
  ::unlink(run_path(name).c_str());
}

Result<> run_tool(std::vector<std::string> command, std::chrono::seconds timeout) {
  const std::string name =
      std::format("{} {}", command[0].substr(command[0].rfind('/') + 1), command[1]);
  const CommandOutcome outcome = run_to_completion(std::move(command), timeout);
  if (outcome.succeeded) return {};
  return fail(ErrorCode::io, std::format("{}: {}", name, outcome.output));
}

}  // namespace tripod::boards::replication
