#include "platform/boards/drivers/drivers.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <format>
#include <set>

#include "platform/base/text.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/machine_state.h"

namespace tripod::boards {
namespace {

constexpr std::chrono::seconds modprobe_timeout{60};
constexpr const char* udev_socket = "/run/udev/control";

CommandOutcome modprobe(const char* flags, std::vector<std::string> names,
                        std::chrono::seconds timeout = modprobe_timeout) {
  names.insert(names.begin(), {"/sbin/modprobe", flags, "--"});
  return run_to_completion(std::move(names), timeout);
}

std::string module_table(std::string_view name) {
  const Bytes release = read_text("/proc/sys/kernel/osrelease").value_or("");
  return read_text(std::format("/lib/modules/{}/modules.{}", trim(release), name)).value_or("");
}

bool udev_listens() {
  return ::access(udev_socket, F_OK) == 0;
}

std::vector<std::string> udev_trigger() {
  std::vector<std::string> command{"/usr/bin/udevadm", "trigger", "--action=add",
                                   "--wait-daemon=60", "--settle"};
  for (const char* subsystem : {"block", "drm", "tty", "usb", "video4linux"})
    command.push_back(std::format("--subsystem-match={}", subsystem));
  // Without loop devices and the 64 virtual terminals.
  command.insert(command.end(), {"--sysname-match=[!lt]*", "--sysname-match=tty[A-Z]*"});
  return command;
}

}  // namespace

std::vector<std::string> device_aliases(const std::string& sysfs) {
  std::vector<std::string> folders{sysfs + "/devices/system", sysfs + "/class/input"};
  for (const std::string& bus : os::empty_on_error(names_in(sysfs + "/bus"))) {
    if (bus != "usb") folders.push_back(std::format("{}/bus/{}/devices", sysfs, bus));
  }
  folders.push_back(sysfs + "/bus/usb/devices");
  std::vector<std::string> aliases;
  for (const std::string& folder : folders) {
    for (const std::string& device : os::empty_on_error(names_in(folder))) {
      const auto text = read_text(std::format("{}/{}/modalias", folder, device), 4096);
      const std::string_view alias = text ? trim(*text) : "";
      if (!alias.empty() && !std::ranges::contains(aliases, alias)) aliases.emplace_back(alias);
    }
  }
  return aliases;
}

void load_device_drivers(std::set<std::string>& seen) {
  // A driver may add devices of its own, as that of a bus does.
  while (true) {
    std::vector<std::string> aliases = device_aliases("/sys");
    std::erase_if(aliases, [&](const std::string& alias) { return !seen.insert(alias).second; });
    if (aliases.empty()) return;
    const auto deadline = uptime() + modprobe_timeout;
    modprobe("-abq", aliases);  // fails as a rule: many devices need no module
    if (uptime() < deadline) continue;
    // It was killed in a slow driver, before it came to the others.
    for (const std::string& alias : aliases) modprobe("-abq", {alias});
  }
}

Result<> load_named_modules(std::vector<std::string> names) {
  const CommandOutcome outcome = modprobe("-a", std::move(names));
  if (!outcome.succeeded) return fail(ErrorCode::unavailable, outcome.output);
  return {};
}

std::vector<std::string> missing_drivers() {
  const auto resolved = modprobe("-aqR", device_aliases("/sys"), std::chrono::seconds(3));
  std::string builtin = module_table("builtin");
  std::ranges::replace(builtin, '-', '_');
  const std::vector<std::string> loaded = os::empty_on_error(names_in("/sys/module"));
  std::set<std::string> missing;
  for (const std::string_view name : split(resolved.output, '\n')) {
    if (name.empty() || std::ranges::contains(loaded, name)) continue;
    if (!builtin.contains(std::format("/{}.ko", name))) missing.emplace(name);
  }
  return {missing.begin(), missing.end()};
}

void make_static_nodes() {
  const std::string table = module_table("devname");  // lines such as "tun net/tun c10:200"
  for (const std::string_view line : split(table, '\n')) {
    const auto fields = split(line, ' ');
    if (fields.size() != 3 || !fields[2].starts_with('c')) continue;
    const auto numbers = split(fields[2].substr(1), ':');
    const std::string node = std::format("/dev/{}", fields[1]);
    std::ignore = make_folders(node.substr(0, node.rfind('/')), 0755);
    ::mknod(node.c_str(), S_IFCHR | 0600,
            makedev(to_number<unsigned>(numbers.front()).value_or(0),
                    to_number<unsigned>(numbers.back()).value_or(0)));
  }
}

Result<int> start_udev() {
  ::unlink(udev_socket);
  return start_daemon({"/usr/lib/systemd/systemd-udevd", "--children-max=2"});
}

void replay_devices(std::chrono::seconds timeout) {
  if (poll_until(timeout, udev_listens)) run_to_completion(udev_trigger(), timeout);
}

bool begin_replaying_devices() {
  return udev_listens() && start_daemon(udev_trigger());
}

}  // namespace tripod::boards
