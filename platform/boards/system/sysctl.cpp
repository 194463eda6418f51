#include "platform/boards/system/sysctl.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

constexpr std::string_view sysctl_folder = "/proc/sys/";

}  // namespace

std::string Sysctl::path() const {
  std::string relative = name;
  if (!name.contains('/')) std::ranges::replace(relative, '.', '/');
  return std::string(sysctl_folder) + relative;
}

std::string Sysctl::read() const {
  return std::string(trim(read_text(path()).value_or("")));
}

Result<Sysctl> parse_sysctl(std::string_view text) {
  const std::size_t equals = std::min(text.find('='), text.size());
  Sysctl setting{std::string(trim(text.substr(0, equals))),
                 std::string(trim(text.substr(std::min(equals + 1, text.size()))))};
  const std::string path = setting.path();
  if (setting.value.empty() || setting.value.contains('=') ||
      setting.name.find_first_of("./") == std::string::npos || setting.name.contains(' ') ||
      path.contains("..") || path.contains("//") || path.ends_with('/'))
    return fail(ErrorCode::invalid,
                std::format("\"{}\": expected NAME=VALUE, for example vm.max_map_count=262144, "
                            "with commas between several",
                            text));
  constexpr std::string_view reserved[] = {"kernel/panic", "kernel/panic_on_oops",
                                           "net/ipv4/icmp_echo_ignore_all",
                                           "net/ipv6/icmp/echo_ignore_all"};
  if (std::ranges::contains(reserved, path.substr(sysctl_folder.size())))
    return fail(
        ErrorCode::invalid,
        std::format("{}: the board needs its own value to recover from faults", setting.name));
  return setting;
}

std::vector<Sysctl> default_sysctls() {
  return {// All containers that run as one user share these.
          {"fs.inotify.max_user_instances", "8192"},
          {"fs.inotify.max_user_watches", "524288"},
          // QUIC asks for buffers of 7 MiB.
          {"net.core.rmem_max", "7500000"},
          {"net.core.wmem_max", "7500000"}};
}

Result<> apply_sysctls(std::span<const Sysctl> settings) {
  Result<> outcome;
  for (const Sysctl& each : settings) {
    Result<> written = write_text(each.path(), each.value);
    if (outcome && !written) outcome = wrap(each.name + "=" + each.value, written.error());
  }
  return outcome;
}

}  // namespace tripod::boards
