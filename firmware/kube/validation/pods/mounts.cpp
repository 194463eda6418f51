// Where a container has its volumes: mounted, or as block devices.

#include "firmware/kube/validation/pods/pods.h"
#include "platform/base/concat.h"

namespace tripod::kube::validation {

namespace {

/// The names and the places in one of the two lists.
struct Uses {
  std::string_view list;
  std::string_view place;
  std::set<std::string_view> names = {};
  std::set<std::string_view> places = {};
};

void check_apart(const Scope& container, const Uses& own, const Uses& other) {
  container.each(own.list, [&](const Scope& use, std::size_t) {
    if (other.names.contains(use.text("name")))
      use.check("name", {concat({"must not already exist in ", other.list})});
    if (other.places.contains(use.text(own.place)))
      use.check(own.place, {concat({"must not already exist as a path in ", other.list})});
  });
}

void check_options(const Scope& mount, bool privileged) {
  check_descending(mount, "subPath");
  check_descending(mount, "subPathExpr");
  mount.one_of("mountPropagation", {"Bidirectional", "HostToContainer", "None"});
  const std::string_view propagation = mount.text("mountPropagation");
  if (propagation == "Bidirectional" && !privileged) {
    mount.add(
        forbidden(mount.path.child("mountPropagation"),
                  "Bidirectional mount propagation is available only to privileged containers"));
  }
  mount.one_of("recursiveReadOnly", {"Disabled", "Enabled", "IfPossible"});
  const std::string_view recursive = mount.text("recursiveReadOnly");
  if (recursive != "Enabled" && recursive != "IfPossible") return;
  const FieldPath path = mount.path.child("recursiveReadOnly");
  if (!json::get_bool(mount.value, "readOnly"))
    mount.add(forbidden(path, "may only be specified when readOnly is true"));
  if (!propagation.empty() && propagation != "None")
    mount.add(
        forbidden(path, "may only be specified when mountPropagation is None or not specified"));
}

/// The volume that it names, or null.
const json::Value* check_use(const Scope& use, Uses& uses, const Volumes& volumes) {
  const auto volume = volumes.find(use.text("name"));
  if (use.require("name") && volume == volumes.end())
    use.add(not_found(use.path.child("name"), use.text("name")));
  if (use.require(uses.place) && !uses.places.insert(use.text(uses.place)).second)
    use.check(uses.place, {"must be unique"});
  return volume == volumes.end() ? nullptr : volume->second;
}

}  // namespace

void check_mounts(const Scope& container, const Volumes& volumes) {
  const bool privileged = json::get_bool(container.value, "securityContext", "privileged");
  const bool has_devices = container.has("volumeDevices");
  Uses mounts{"volumeMounts", "mountPath"};
  Uses devices{"volumeDevices", "devicePath"};
  container.each(mounts.list, [&](const Scope& mount, std::size_t) {
    check_use(mount, mounts, volumes);
    if (has_devices) mounts.names.insert(mount.text("name"));
    if (!mount.text("subPath").empty() && !mount.text("subPathExpr").empty())
      mount.check("subPathExpr", {"subPathExpr and subPath are mutually exclusive"});
    check_options(container.at(mounts.list, mount.value), privileged);
  });
  if (!has_devices) return;
  container.each(devices.list, [&](const Scope& device, std::size_t) {
    const json::Value* volume = check_use(device, devices, volumes);
    if (volume && !json::find(*volume, "persistentVolumeClaim") &&
        !json::find(*volume, "ephemeral")) {
      device.check(
          "name",
          {"can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"});
    }
    if (!devices.names.insert(device.text("name")).second) device.check("name", {"must be unique"});
    if (steps_up(device.text("devicePath")))
      device.check("devicePath", {"can not contain backsteps ('..')"});
  });
  check_apart(container, mounts, devices);
  check_apart(container, devices, mounts);
}

}  // namespace tripod::kube::validation
