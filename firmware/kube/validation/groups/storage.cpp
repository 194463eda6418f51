// Storage classes, CSI drivers and what they attach: what ../../schema/storage.v1.rules cannot say.

#include <format>
#include <set>

#include "firmware/kube/validation/rules.h"
#include "firmware/kube/volumes/rancher_classes.h"

namespace tripod::kube::validation {

namespace {

constexpr std::string_view group = "storage.k8s.io";
constexpr std::size_t parameters_max = 512;
constexpr std::size_t parameters_bytes_max = 256 * 1024;
constexpr std::size_t node_id_bytes_max = 256;

void check_parameters(const Scope& object, std::string_view key) {
  const json::Object* parameters = json::get_object(object.value, key);
  if (!parameters) return;
  const FieldPath path = object.path.child(key);
  if (parameters->size() > parameters_max) {
    object.add(too_long(path, parameters_max));
    return;
  }
  std::size_t bytes = 0;
  for (const auto& [name, value] : *parameters) {
    if (name.empty()) object.add(invalid(path, "", "field can not be empty."));
    bytes += name.size() + json::as_string(value).size();
  }
  if (bytes > parameters_bytes_max) object.add(too_long(path, parameters_bytes_max));
}

void check_storage_class(const Scope& object) {
  check_parameters(object, "parameters");
  object.each("allowedTopologies", [](const Scope& term, std::size_t) {
    std::set<std::string_view> keys;
    term.each("matchLabelExpressions", [&keys](const Scope& expression, std::size_t) {
      const std::string_view key = expression.text("key");
      const json::Array* values = json::get_array(expression.value, "values");
      if (!values || values->empty()) expression.add(required(expression.path.child("values")));
      if (!keys.insert(key).second) expression.add(duplicate(expression.path.child("key"), key));
      expression.check("key", check_qualified_name(key));
    });
  });
}

void forbid_class_update(const Scope& object, const json::Value& old, std::string_view key) {
  if (!json::equal_semantic(object.find(key), json::find(old, key)))
    object.add(forbidden(key, std::format("updates to {} are forbidden.", key)));
}

void check_storage_class_update(const Scope& object, const json::Value& old) {
  // The built-in class returns at once when it is deleted, so only an update can replace it.
  if (rancher_classes::replaces_built_in(object.value, old)) return;
  for (std::string_view key : {"provisioner", "parameters", "reclaimPolicy"})
    forbid_class_update(object, old, key);
  check_immutable(object, old, "volumeBindingMode");
}

void check_attributes_class(const Scope& object) {
  check_parameters(object, "parameters");
}

void check_attributes_class_update(const Scope& object, const json::Value& old) {
  for (std::string_view key : {"driverName", "parameters"}) forbid_class_update(object, old, key);
}

void check_attachment(const Scope& attachment) {
  attachment.with("spec", [](const Scope& spec) {
    static const json::Value nothing = json::Object();
    if (spec.text("nodeName").empty()) spec.check("nodeName", check_dns1123_subdomain(""));
    const json::Value* found = spec.find("source");
    const Scope source = spec.at("source", found ? *found : nothing);
    const bool has_inline = source.has("inlineVolumeSpec");
    const bool has_name = source.has("persistentVolumeName");
    constexpr std::string_view one =
        "must specify exactly one of inlineVolumeSpec and persistentVolumeName";
    if (!has_inline && !has_name) source.add(required(source.path, one));
    if (has_inline && has_name) source.add(forbidden(source.path, one));
    if (has_inline || !has_name) return;
    const std::string_view name = source.text("persistentVolumeName");
    if (name.empty()) {
      source.add(required(source.path.child("persistentVolumeName"),
                          "must specify non empty persistentVolumeName"));
    } else {
      source.check("persistentVolumeName", check_dns1123_subdomain(name));
    }
  });
}

void check_csi_node(const Scope& node) {
  node.with("spec", [](const Scope& spec) {
    std::set<std::string_view> drivers;
    spec.each("drivers", [&drivers](const Scope& driver, std::size_t) {
      const std::string_view name = driver.text("name");
      const std::string_view id = driver.text("nodeID");
      if (id.size() > node_id_bytes_max) {
        driver.add(invalid(driver.path.child("nodeID"), id,
                           std::format("must be {} characters or less", node_id_bytes_max)));
      }
      if (!drivers.insert(name).second) driver.add(duplicate(driver.path.child("name"), name));
      std::set<std::string_view> keys;
      driver.each("topologyKeys", [&](const Scope& key, std::size_t) {
        const std::string_view text = json::as_string(key.value);
        if (text.empty()) driver.add(required(driver.path));
        if (!keys.insert(text).second) driver.add(duplicate(driver.path, text));
        for (const std::string& complaint : check_qualified_name(text))
          driver.add(invalid(driver.path, text, complaint));
      });
    });
  });
}

/// What a driver said of itself stays, but for how many volumes it can attach.
void check_csi_node_update(const Scope& node, const json::Value& old) {
  const json::Array* before = json::get_array(old, "spec", "drivers");
  const json::Array* now = json::get_array(node.value, "spec", "drivers");
  if (!before || !now) return;
  for (json::Value driver : *now) {
    json::erase(driver, {"allocatable"});
    for (json::Value was : *before) {
      json::erase(was, {"allocatable"});
      if (json::get_string(was, "name") == json::get_string(driver, "name") &&
          !json::equal_semantic(&was, &driver))
        node.add(invalid("spec.drivers", driver, immutable_wording));
    }
  }
}

void check_csi_driver(const Scope& driver) {
  driver.with("spec", [](const Scope& spec) {
    // Kubernetes misspells the field here, on purpose or not.
    if (!spec.has("attachRequired")) spec.add(required(spec.path.child("attachedRequired")));
    const FieldPath modes = spec.path.child("volumeLifecycleModes");
    spec.each("volumeLifecycleModes", [&](const Scope& mode, std::size_t) {
      const std::string_view name = json::as_string(mode.value);
      if (name != "Persistent" && name != "Ephemeral")
        spec.add(not_supported(modes, name, {"Persistent", "Ephemeral"}));
    });
    std::set<std::string_view> audiences;
    spec.each("tokenRequests", [&audiences](const Scope& request, std::size_t) {
      const std::string_view audience = request.text("audience");
      if (!audiences.insert(audience).second) {
        request.add(duplicate(request.path.child("audience"), audience));
        return;
      }
      const auto seconds = json::get_int(request.value, "expirationSeconds");
      const FieldPath path = request.path.child("expirationSeconds");
      if (seconds && *seconds < 600)
        request.add(invalid(path, *seconds, "may not specify a duration less than 10 minutes"));
      if (seconds && *seconds > 1LL << 32U)
        request.add(invalid(path, *seconds, "may not specify a duration larger than 2^32 seconds"));
    });
    if (spec.has("serviceAccountTokenInSecrets") && audiences.empty()) {
      spec.add(invalid(spec.path.child("serviceAccountTokenInSecrets"),
                       *spec.find("serviceAccountTokenInSecrets"),
                       "serviceAccountTokenInSecrets is set but no tokenRequests are specified"));
    }
  });
}

void check_csi_driver_update(const Scope& driver, const json::Value& old) {
  const json::Value* now = json::find(driver.value, "spec", "attachRequired");
  if (!json::equal_semantic(now, json::find(old, "spec", "attachRequired"))) {
    driver.add(invalid("spec.attachedRequired", now ? *now : json::Value(), immutable_wording));
  }
}

constexpr KindRules rules[] = {
    {group, "StorageClass", check_dns1123_subdomain, check_storage_class,
     check_storage_class_update},
    {group, "VolumeAttributesClass", check_dns1123_subdomain, check_attributes_class,
     check_attributes_class_update},
    {group, "VolumeAttachment", check_dns1123_subdomain, check_attachment, nullptr},
    {group, "CSINode", check_dns1123_subdomain, check_csi_node, check_csi_node_update},
    {group, "CSIDriver", check_dns1123_subdomain, check_csi_driver, check_csi_driver_update},
    {group, "CSIStorageCapacity", check_dns1123_subdomain, nullptr, nullptr},
};

}  // namespace

std::span<const KindRules> storage_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
