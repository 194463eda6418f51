#pragma once
// The command lines of etcd, kube-apiserver, kube-controller-manager and kube-scheduler, read as
// settings. A flag that is a key of the component's section needs no row here. Pure.

#include <array>
#include <map>

#include "firmware/node/config/config.h"

namespace tripod::node {

enum class Component : std::uint8_t { etcd, apiserver, controller_manager, scheduler };
constexpr std::array<std::string_view, 4> names_of(Component) {
  return {"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"};
}

struct ComponentFlags {
  /// The keys of the settings. Each entry's origin is its flag.
  std::vector<ini::Entry> entries;
  /// The flags that the process itself honours, by their names without dashes.
  std::map<std::string, std::string, std::less<>> process_flags;
  std::vector<std::string> warnings;

  /// Null if no flag has set it. `name`: "section.key".
  const ini::Entry* find(std::string_view name) const;
  ini::Entry* find(std::string_view name);
  /// Does nothing if a flag has set it.
  void set_default(std::string_view name, std::string value);
  std::string process_flag(std::string_view flag, std::string_view fallback = "") const;
};

/// Takes `--flag=value`, `--flag value`, and both with one dash. etcd also takes
/// its flags from ETCD_NAME and the like. Fails with a line
/// for each flag that it refuses.
Result<ComponentFlags> read_component_flags(Component component,
                                            std::span<const std::string> arguments,
                                            const std::map<std::string, std::string>& environment);

}  // namespace tripod::node
