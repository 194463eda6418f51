#include "firmware/kubelet/volumes/csi/messages.h"

#include <algorithm>
#include <format>

#include "firmware/kube/protobuf/wire.h"

namespace tripod::kubelet::csi {
namespace {

using kube::protobuf::WireField;
using kube::protobuf::Writer;

Result<std::vector<WireField>> fields_of(BytesView message) {
  kube::protobuf::Reader reader(message);
  std::vector<WireField> fields;
  for (WireField field; reader.next(field); field = {}) fields.push_back(field);
  if (!reader.ok()) return fail(ErrorCode::invalid, "the driver's answer is not valid protobuf");
  return fields;
}

/// An empty one when there is none.
Result<WireField> field_of(BytesView message, std::uint32_t number) {
  WireField found;
  for (const WireField& field : TRY(fields_of(message)))
    if (field.number == number) found = field;
  return found;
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
  const std::size_t mount = out.open(2);
  out.bytes(1, volume.file_system);
  for (const std::string& option : volume.mount_options) out.bytes(2, option);
  if (driver.takes_mount_group) out.bytes(3, volume.mount_group);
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
  const bool speaks_one = std::ranges::any_of(TRY(fields_of(message)), [](const WireField& field) {
    return field.number == 4 && (field.bytes.starts_with("1.") || field.bytes.starts_with("v1."));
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
  for (const WireField& segment : TRY(fields_of(topology))) {
    if (segment.number != 1) continue;
    const BytesView key = TRY(field_of(segment.bytes, 1)).bytes;
    const BytesView value = TRY(field_of(segment.bytes, 2)).bytes;
    driver.topology[std::string(key)] = value;
  }
  return {};
}

Result<> read_node_capabilities(BytesView message, Driver& driver) {
  for (const WireField& capability : TRY(fields_of(message))) {
    const BytesView call = TRY(field_of(capability.bytes, 1)).bytes;
    const std::uint64_t type = TRY(field_of(call, 1)).value;
    if (type == 1) driver.stages = true;                // STAGE_UNSTAGE_VOLUME
    if (type == 5) driver.knows_single_writers = true;  // SINGLE_NODE_MULTI_WRITER
    if (type == 6) driver.takes_mount_group = true;     // VOLUME_MOUNT_GROUP
  }
  return {};
}

Bytes registration_status(const Result<>& outcome) {
  Writer out;
  out.number(1, outcome ? 1 : 0);
  if (!outcome) out.bytes(2, outcome.error().message);
  return std::move(out).take();
}

Bytes stage_request(const Driver& driver, const Volume& volume, const Texts& secrets) {
  Writer out;
  out.bytes(1, volume.handle);
  write_map(out, 2, volume.publish_context);
  out.bytes(3, volume.staging);
  write_capability(out, 4, driver, volume);
  write_map(out, 5, secrets);
  write_map(out, 6, volume.attributes);
  return std::move(out).take();
}

Bytes publish_request(const Driver& driver, const Volume& volume, const Texts& secrets) {
  Writer out;
  out.bytes(1, volume.handle);
  write_map(out, 2, volume.publish_context);
  out.bytes(3, volume.staging);
  out.bytes(4, volume.target);
  write_capability(out, 5, driver, volume);
  out.number(6, volume.read_only ? 1 : 0);
  write_map(out, 7, secrets);
  // What the node says of the pod counts before what the pod's author says.
  Texts context = volume.pod_attributes;
  context.insert(volume.attributes.begin(), volume.attributes.end());
  write_map(out, 8, context);
  return std::move(out).take();
}

Bytes removal_request(std::string_view handle, std::string_view path) {
  Writer out;
  out.bytes(1, handle);
  out.bytes(2, path);
  return std::move(out).take();
}

}  // namespace tripod::kubelet::csi
