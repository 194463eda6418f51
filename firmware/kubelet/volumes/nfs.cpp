#include "firmware/kubelet/volumes/nfs.h"

#include <algorithm>
#include <format>
#include <optional>

#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

constexpr std::uint16_t usual_port = 2049;
constexpr std::string_view versions[] = {"4.2", "4.1", "4.0", "3"};
/// Those that the kernel does not know, and those that are set here.
constexpr std::string_view not_passed_on[] = {
    "_netdev", "addr",  "auto",    "bg",   "defaults", "fg",          "noauto",
    "nofail",  "retry", "nfsvers", "vers", "nouser",   "minorversion"};

std::string_view name_of(std::string_view option) {
  return option.substr(0, option.find('='));
}

/// Of the last option with that name; empty for one that has no value.
std::optional<std::string_view> value_of(const NfsShare& share, std::string_view name) {
  std::optional<std::string_view> value;
  for (std::string_view option : share.options)
    if (name_of(option) == name) value = option.substr(std::min(name.size() + 1, option.size()));
  return value;
}

std::vector<std::string> versions_of(const NfsShare& share) {
  std::string wanted(value_of(share, "nfsvers").value_or(value_of(share, "vers").value_or("")));
  if (const auto minor = value_of(share, "minorversion")) wanted = std::format("4.{}", *minor);
  std::vector<std::string> found;
  for (std::string_view version : versions)
    if (version.starts_with(wanted)) found.emplace_back(version);
  if (found.empty()) found.push_back(wanted);  // the kernel says what it thinks of it
  return found;
}

}  // namespace

std::uint16_t NfsShare::port() const {
  const auto given = to_number<std::uint16_t>(value_of(*this, "port").value_or("")).value_or(0);
  return given == 0 ? usual_port : given;
}

NfsShare read_nfs_share(const json::Value& source, const json::Array* mount_options) {
  std::string_view server = json::get_string(source, "server");
  if (server.starts_with('[') && server.ends_with(']'))
    server = server.substr(1, server.size() - 2);
  NfsShare share{.server = std::string(server),
                 .path = std::string(json::get_string(source, "path")),
                 .read_only = json::get_bool(source, "readOnly")};
  for (std::size_t i = 0; mount_options != nullptr && i < mount_options->size(); ++i) {
    for (std::string_view option : split(json::as_string((*mount_options)[i]), ','))
      if (!trim(option).empty()) share.options.emplace_back(trim(option));
  }
  return share;
}

std::vector<os::FileSystem> nfs_mounts(const NfsShare& share, std::string_view ip) {
  const std::string host = share.server.contains(':') ? "[" + share.server + "]" : share.server;
  const std::string_view transport = ip.contains(':') ? "tcp6" : "tcp";
  std::vector<os::FileSystem> mounts;
  for (const std::string& version : versions_of(share)) {
    std::vector<std::string> options{"vers=" + version, std::format("addr={}", ip)};
    if (!value_of(share, "proto") && !value_of(share, "udp") && !value_of(share, "tcp"))
      options.push_back(std::format("proto={}", transport));
    if (version == "3" && !value_of(share, "lock") && !value_of(share, "nolock"))
      options.emplace_back("nolock");
    for (const std::string& option : share.options)
      if (!std::ranges::contains(not_passed_on, name_of(option))) options.push_back(option);
    if (share.read_only) options.emplace_back("ro");
    mounts.push_back({.type = "nfs",
                      .source = std::format("{}:{}", host, share.path),
                      .options = std::move(options)});
  }
  return mounts;
}

}  // namespace tripod::kubelet
