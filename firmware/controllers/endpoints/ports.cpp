#include "firmware/controllers/endpoints/ports.h"

#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

std::string_view protocol_of(const json::Value& port) {
  const std::string_view protocol = json::get_string(port, "protocol");
  return protocol.empty() ? "TCP" : protocol;
}

/// The number behind targetPort: itself, the container port of that name, or the service's port.
std::optional<std::int64_t> number_of(const json::Value& port,
                                      const TargetPorts::Resolution& resolution) {
  const json::Value* target = json::find(port, "targetPort");
  if (target == nullptr || target->is_null()) return json::get_int(port, "port");
  if (const auto number = json::as_int(*target))
    return *number == 0 ? json::get_int(port, "port") : number;
  const auto found = resolution.find({json::as_string(*target), protocol_of(port)});
  return found == resolution.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

TargetPorts::TargetPorts(const json::Value& service) : service_(service) {
  for (const json::Value& port : json::items_of(service, "spec", "ports")) {
    const std::string_view name = json::get_string(port, "targetPort");
    if (!name.empty()) names_.emplace(name, protocol_of(port));
  }
}

TargetPorts::Resolution TargetPorts::resolve(const json::Value& pod) const {
  Resolution resolution;
  if (names_.empty()) return resolution;
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      if (list != "containers" && json::get_string(container, "restartPolicy") != "Always")
        continue;
      for (const json::Value& port : json::items_of(container, "ports")) {
        const Name name(json::get_string(port, "name"), protocol_of(port));
        const auto number = json::get_int(port, "containerPort");
        if (number && names_.contains(name)) resolution.emplace(name, *number);
      }
    }
  }
  return resolution;
}

json::Array TargetPorts::ports(const Resolution& resolution) const {
  json::Array all;
  for (const json::Value& each : json::items_of(service_, "spec", "ports")) {
    const auto number = number_of(each, resolution);
    if (!number) continue;
    json::Object port;
    if (const auto name = json::get_string(each, "name"); !name.empty()) port["name"] = name;
    port["port"] = *number;
    port["protocol"] = protocol_of(each);
    if (const auto app = json::get_string(each, "appProtocol"); !app.empty())
      port["appProtocol"] = app;
    all.push_back(std::move(port));
  }
  return all;
}

}  // namespace tripod::controllers
