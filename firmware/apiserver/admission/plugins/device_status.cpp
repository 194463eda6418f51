// DeviceStatus: the right to resourceclaims/status alone changes nothing there. The allocation
// needs resourceclaims/binding, and the status of a device needs resourceclaims/driver for its
// driver.

#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/nodes/device_key.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {
namespace {

constexpr std::string_view device_group = "resource.k8s.io";

bool is_claim_status_write(const Write& write) {
  return write.old != nullptr && write.context.subresource == "status" &&
         write.row.group_resource() == kube::GroupResource{device_group, "resourceclaims"};
}

std::set<kube::DeviceKey> allocated_devices(const json::Value& claim) {
  std::set<kube::DeviceKey> keys;
  for (const json::Value& result :
       json::items_of(claim, "status", "allocation", "devices", "results"))
    keys.insert(kube::DeviceKey::of(result));
  return keys;
}

/// Those with an entry in status.devices that is new, changed or gone.
std::set<std::string_view> changed_drivers(const json::Value& claim, const json::Value& old) {
  std::map<kube::DeviceKey, const json::Value*> before;
  for (const json::Value& device : json::items_of(old, "status", "devices"))
    before.emplace(kube::DeviceKey::of(device), &device);
  std::set<std::string_view> drivers;
  for (const json::Value& device : json::items_of(claim, "status", "devices")) {
    const auto was = before.extract(kube::DeviceKey::of(device));
    if (!was || !json::equal_semantic(was.mapped(), &device))
      drivers.insert(json::get_string(device, "driver"));
  }
  for (const auto& [key, device] : before) drivers.insert(key.driver);
  return drivers;
}

/// The caller has the token of a pod on the one node that the claim is allocated for.
bool is_on_allocated_node(const Caller& caller, const json::Value& claim) {
  const auto terms =
      json::items_of(claim, "status", "allocation", "nodeSelector", "nodeSelectorTerms");
  if (terms.size() != 1 || !json::items_of(terms[0], "matchExpressions").empty()) return false;
  const auto fields = json::items_of(terms[0], "matchFields");
  if (fields.size() != 1 || json::get_string(fields[0], "key") != "metadata.name" ||
      json::get_string(fields[0], "operator") != "In")
    return false;
  const auto names = json::items_of(fields[0], "values");
  return names.size() == 1 && caller.user.starts_with("system:serviceaccount:") &&
         std::ranges::any_of(caller.extra, [&](const auto& extra) {
           return extra.first == "authentication.kubernetes.io/node-name" &&
                  extra.second.size() == 1 && extra.second[0] == json::as_string(names[0]);
         });
}

void check_driver_rights(Write& write, kube::FieldErrors& errors) {
  const std::string associated = std::format("associated-node:{}", write.context.verb);
  const std::string arbitrary = std::format("arbitrary-node:{}", write.context.verb);
  const bool is_local = is_on_allocated_node(write.context.user, write.object);
  for (const std::string_view driver : changed_drivers(write.object, *write.old)) {
    const auto may = [&](std::string_view verb) {
      return write.cluster.may_in(write.name_space, verb, {device_group, "resourceclaims/driver"},
                                  driver);
    };
    if ((is_local && may(associated)) || may(arbitrary)) continue;
    errors.push_back(kube::forbidden(
        "status.devices",
        std::format("changing status.devices requires resource=\"resourceclaims/driver\", "
                    "verb=\"[{}{}]\" permission for the name {}",
                    is_local ? associated + " " : "", arbitrary, kube::go_quote(driver))));
  }
}

}  // namespace

kube::Outcome<> drop_deallocated_devices(Write& write) {
  if (!is_claim_status_write(write)) return {};
  const std::set<kube::DeviceKey> before = allocated_devices(*write.old);
  const std::set<kube::DeviceKey> now = allocated_devices(write.object);
  json::Array kept;
  for (const json::Value& device : json::items_of(write.object, "status", "devices")) {
    const kube::DeviceKey key = kube::DeviceKey::of(device);
    if (now.contains(key) || !before.contains(key)) kept.push_back(device);
  }
  if (kept.empty()) {
    json::erase(write.object, {"status", "devices"});
  } else {
    json::set(write.object, {"status", "devices"}, std::move(kept));
  }
  return {};
}

kube::Outcome<> check_claim_status_rights(Write& write) {
  if (!is_claim_status_write(write)) return {};
  const auto is_changed = [&](std::string_view field) {
    return !json::equal_semantic(json::find(write.object, "status", field),
                                 json::find(*write.old, "status", field));
  };
  kube::FieldErrors errors;
  if ((is_changed("allocation") || is_changed("reservedFor")) &&
      !write.cluster.may(write.context.verb, {device_group, "resourceclaims/binding"}, {})) {
    errors.push_back(kube::forbidden(
        "status", std::format("changing status.allocation or status.reservedFor requires "
                              "resource=\"resourceclaims/binding\", verb=\"{}\" permission",
                              write.context.verb)));
  }
  // Whoever ends the allocation also removes the status of its devices.
  if (json::get_object(write.object, "status", "allocation") != nullptr ||
      !json::items_of(write.object, "status", "devices").empty())
    check_driver_rights(write, errors);
  if (errors.empty()) return {};
  return std::unexpected(
      kube::errors::invalid({device_group, "ResourceClaim"}, write.object_name(), errors));
}

}  // namespace tripod::apiserver::admission
