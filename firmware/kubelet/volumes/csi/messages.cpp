#include "firmware/kubelet/volumes/csi/messages.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/plugins/paths.h"

namespace tripod::kubelet::csi {
namespace {

using kube::protobuf::WireField;
using kube::protobuf::Writer;

/// An empty one when there is none.
Result<WireField> field_of(BytesView message, std::uint32_t number) {
  return TRY(PluginMessage::parse(message)).field(number);
}

void write_map(Writer& out, std::uint32_t field, const Texts& texts) {
  for (const auto& [key, value] : texts) {
    const std::size_t entry = out.open(field);
    out.bytes(1, key);
    out.bytes(2, value);
    out.close(entry);
  }
}

/// VolumeCapability.AccessMode.Mode
std::uint64_t access_mode_of(const Driver& driver, std::string_view mode) {
  enum : std::uint8_t {
    node_writes = 1,
    all_read = 3,
    all_write = 5,
    one_writes = 6,
    pods_write = 7
  };
  if (mode == "ReadOnlyMany") return all_read;
  if (mode == "ReadWriteMany") return all_write;
  if (!driver.knows_single_writers) return node_writes;
  return mode == "ReadWriteOncePod" ? one_writes : pods_write;
}

void write_capability(Writer& out, std::uint32_t field, const Driver& driver,
                      const Volume& volume) {
  const std::size_t capability = out.open(field);
  const std::size_t mount = out.open(volume.block ? 1 : 2);
  if (!volume.block) {
    out.bytes(1, volume.file_system);
    for (const std::string& option : volume.mount_options) out.bytes(2, option);
    if (driver.takes_mount_group) out.bytes(3, volume.mount_group);
  }
  out.close(mount);
  const std::size_t access = out.open(3);
  out.number(1, access_mode_of(driver, volume.access_mode));
  out.close(access);
  out.close(capability);
}

}  // namespace

Result<Driver> read_plugin_info(BytesView message) {
  const BytesView type = TRY(field_of(message, 1)).bytes;
  if (type != "CSIPlugin") {
    return fail(ErrorCode::unsupported,
                std::format("plugins of type \"{}\" are not supported by this node", type));
  }
  const bool speaks_one = std::ranges::any_of(
      TRY(PluginMessage::parse(message)).texts(4), [](const std::string& version) {
        return version.starts_with("1.") || version.starts_with("v1.");
      });
  if (!speaks_one) return fail(ErrorCode::unsupported, "expected a driver of CSI version 1");
  BytesView endpoint = TRY(field_of(message, 3)).bytes;
  constexpr std::string_view scheme = "unix://";
  if (endpoint.starts_with(scheme)) endpoint.remove_prefix(scheme.size());
  const BytesView name = TRY(field_of(message, 2)).bytes;
  // It becomes the name of a folder.
  if (name.empty() || name.starts_with('.') || name.contains('/'))
    return fail(ErrorCode::invalid, std::format("\"{}\" is not a name for a driver", name));
  return Driver{.name = std::string(name), .endpoint = std::string(endpoint)};
}

Result<> read_node_info(BytesView message, Driver& driver) {
  driver.node_id = TRY(field_of(message, 1)).bytes;
  if (driver.node_id.empty()) return fail(ErrorCode::invalid, "the driver tells no node id");
  driver.volumes_max = static_cast<std::int64_t>(TRY(field_of(message, 2)).value);
  const BytesView topology = TRY(field_of(message, 3)).bytes;
  const PluginMessage segments = TRY(PluginMessage::parse(topology));
  for (const PluginMessage& segment : TRY(segments.messages(1)))
    driver.topology[segment.text(1)] = segment.text(2);
  return {};
}

Result<> read_node_capabilities(BytesView message, Driver& driver) {
  const PluginMessage capabilities = TRY(PluginMessage::parse(message));
  for (const PluginMessage& capability : TRY(capabilities.messages(1))) {
    const std::uint64_t type = TRY(field_of(capability.field(1).bytes, 1)).value;
    if (type == 1) driver.stages = true;                // STAGE_UNSTAGE_VOLUME
    if (type == 3) driver.expands = true;               // EXPAND_VOLUME
    if (type == 5) driver.knows_single_writers = true;  // SINGLE_NODE_MULTI_WRITER
    if (type == 6) driver.takes_mount_group = true;     // VOLUME_MOUNT_GROUP
  }
  return {};
}

std::string Driver::own_path(const std::string& path) const {
  if (mapped_root.empty() || !path.starts_with(mapped_root)) return path;
  return std::string(standard_root) + path.substr(mapped_root.size());
}

Bytes stage_request(const Driver& driver, const Volume& volume, const Texts& secrets) {
  Writer out;
  out.bytes(1, volume.handle);
  write_map(out, 2, volume.publish_context);
  out.bytes(3, driver.own_path(volume.staging));
  write_capability(out, 4, driver, volume);
  write_map(out, 5, secrets);
  write_map(out, 6, volume.attributes);
  return std::move(out).take();
}

Bytes publish_request(const Driver& driver, const Volume& volume, const Texts& secrets) {
  Writer out;
  out.bytes(1, volume.handle);
  write_map(out, 2, volume.publish_context);
  out.bytes(3, driver.own_path(volume.staging));
  out.bytes(4, driver.own_path(volume.target));
  write_capability(out, 5, driver, volume);
  out.number(6, volume.read_only ? 1 : 0);
  write_map(out, 7, secrets);
  // What the node says of the pod counts before what the pod's author says.
  Texts context = volume.pod_attributes;
  context.insert(volume.attributes.begin(), volume.attributes.end());
  write_map(out, 8, context);
  return std::move(out).take();
}

Bytes expand_request(const Driver& driver, const Volume& volume, std::int64_t size_bytes,
                     const Texts& secrets) {
  Writer out;
  out.bytes(1, volume.handle);
  out.bytes(2, driver.own_path(volume.target));
  const std::size_t range = out.open(3);
  out.number(1, static_cast<std::uint64_t>(size_bytes));
  out.close(range);
  out.bytes(4, driver.own_path(volume.staging));
  write_capability(out, 5, driver, volume);
  write_map(out, 6, secrets);
  return std::move(out).take();
}

Bytes removal_request(std::string_view handle, std::string_view path) {
  Writer out;
  out.bytes(1, handle);
  out.bytes(2, path);
  return std::move(out).take();
}

}  // namespace tripod::kubelet::csi
