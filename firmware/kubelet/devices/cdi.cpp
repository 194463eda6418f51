#include "firmware/kubelet/devices/cdi.h"

#include <format>
#include <ranges>
#include <set>

#include "firmware/kubelet/plugins/paths.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t cdi_spec_bytes_max = 1024 * 1024;

Result<json::Value> read_cdi_spec(os::PodGround& ground, const std::string& path) {
  const os::FilePiece file = TRY(ground.read_piece(path, 0, cdi_spec_bytes_max));
  if (file.size > cdi_spec_bytes_max) return fail(ErrorCode::too_large, "larger than 1 MiB");
  if (path.ends_with(".json")) return json::parse(file.bytes);
  return TRY(yaml::parse(file.bytes)).value;
}

/// Removes from `wanted` what the spec has. The spec's own edits apply once, before its devices'.
void take_from_spec(const json::Value& spec, std::set<std::string>& wanted, json::Value& edits) {
  bool is_used = false;
  for (const json::Value& device : json::items_of(spec, "devices")) {
    const auto number = json::get_int(device, "name");  // YAML makes one of `name: 0`
    const std::string name =
        number ? std::to_string(*number) : std::string(json::get_string(device, "name"));
    if (wanted.erase(std::format("{}={}", json::get_string(spec, "kind"), name)) == 0) continue;
    if (!std::exchange(is_used, true)) merge_edits(edits, json::find(spec, "containerEdits"));
    merge_edits(edits, json::find(device, "containerEdits"));
  }
}

Result<> add_cdi_devices(os::PodGround& ground, const std::vector<std::string>& spec_dirs,
                         json::Value& edits) {
  std::set<std::string> wanted;
  for (const json::Value& name : json::items_of(edits, "cdiDevices"))
    wanted.emplace(json::as_string(name));
  if (wanted.empty()) return {};
  std::string unreadable;
  for (const std::string& folder : spec_dirs | std::views::reverse) {
    for (const std::string& name : TRY(os::empty_if_missing(ground.names_in(folder)))) {
      if (!name.ends_with(".json") && !name.ends_with(".yaml")) continue;
      const std::string path = std::format("{}/{}", folder, name);
      const auto spec = read_cdi_spec(ground, path);
      if (spec) take_from_spec(*spec, wanted, edits);
      if (!spec) unreadable = std::format(" ({}: {})", path, spec.error().message);
      if (wanted.empty()) return {};
    }
  }
  return fail(ErrorCode::not_found,
              std::format("unresolvable CDI devices {}{}", join(wanted, ", "), unreadable));
}

Result<> complete_device_node(os::PodGround& ground, json::Value& node) {
  const std::string_view path = json::get_string(node, "path");
  if (path.empty()) return fail(ErrorCode::invalid, "a device node has no path");
  const std::string_view host_path = json::get_string(node, "hostPath");
  const auto host = ground.device_at(std::string(host_path.empty() ? path : host_path));
  const std::string_view type = json::get_string(node, "type");
  const bool is_described = type == "p" || (!type.empty() && json::get_int(node, "major"));
  if (!host && !is_described) return std::unexpected(host.error());
  if (is_described) json::merge_missing(node, json::Object{{"major", 0}, {"minor", 0}});
  if (!host) return {};
  json::merge_missing(node, json::Object{{"type", host->block ? "b" : "c"},
                                         {"major", host->major},
                                         {"minor", host->minor},
                                         {"fileMode", host->mode},
                                         {"uid", host->owner.user},
                                         {"gid", host->owner.group}});
  return {};
}

json::Object pick_fields(const json::Value& object, std::initializer_list<std::string_view> keys) {
  json::Object picked;
  for (const std::string_view key : keys)
    if (const json::Value* value = json::find(object, key)) picked[key] = *value;
  return picked;
}

void add_device_node(const json::Value& node, json::Value& bundle) {
  json::Array& devices = json::ensure_array(bundle, {"linux", "devices"});
  const auto same = std::ranges::find_if(devices, [&](const json::Value& other) {
    return json::get_string(other, "path") == json::get_string(node, "path");
  });
  if (same != devices.end()) devices.erase(same);
  devices.push_back(
      pick_fields(node, {"path", "type", "major", "minor", "fileMode", "uid", "gid"}));
  const std::string_view access = json::get_string(node, "permissions");
  if (json::get_string(node, "type") == "p" || access == "none") return;
  json::Object rule = pick_fields(node, {"type", "major", "minor"});
  rule["allow"] = true;
  rule["access"] = access.empty() ? "rwm" : access;
  json::ensure_array(bundle, {"linux", "resources", "devices"}).push_back(std::move(rule));
}

}  // namespace

void merge_edits(json::Value& edits, const json::Value* more) {
  if (more == nullptr || !more->is_object()) return;
  for (const auto& entry : more->get_object()) {
    const std::string_view list = entry.key();
    for (const json::Value& item : json::items_of(*more, list))
      json::ensure_array(edits, {list}).push_back(item);
  }
}

Result<> resolve_edits(os::PodGround& ground, const Options& options, json::Value& edits) {
  TRY(add_cdi_devices(ground, options.cdi_spec_dirs, edits));
  for (const auto& [list, field] :
       {std::pair("mounts", "hostPath"), std::pair("deviceNodes", "hostPath"),
        std::pair("hooks", "path")}) {
    for (json::Value& entry : json::ensure_array(edits, {list}))
      if (json::Value* path = json::find(entry, field))
        *path = to_node_path(options, json::as_string(*path));
  }
  if (json::find(edits, "netDevices") != nullptr)
    return fail(ErrorCode::unsupported, "netDevices of CDI are not supported by this node");
  for (json::Value& node : json::ensure_array(edits, {"deviceNodes"}))
    TRY(complete_device_node(ground, node));
  return {};
}

void apply_edits(const json::Value& edits, json::Value& bundle) {
  for (const json::Value& node : json::items_of(edits, "deviceNodes"))
    add_device_node(node, bundle);
  for (const json::Value& mount : json::items_of(edits, "mounts")) {
    json::Object entry = pick_fields(mount, {"type", "options"});
    entry["source"] = json::get_string(mount, "hostPath");
    entry["destination"] = json::get_string(mount, "containerPath");
    json::ensure_array(bundle, {"mounts"}).push_back(std::move(entry));
  }
  for (const json::Value& hook : json::items_of(edits, "hooks")) {
    json::ensure_array(bundle, {"hooks", json::get_string(hook, "hookName")})
        .push_back(pick_fields(hook, {"path", "args", "env", "timeout"}));
  }
  for (const json::Value& group : json::items_of(edits, "additionalGids")) {
    if (json::as_int(group) > 0)
      json::ensure_array(bundle, {"process", "user", "additionalGids"}).push_back(group);
  }
}

}  // namespace tripod::kubelet
