// PersistentVolume and PersistentVolumeClaim: what ../../schema/core.v1.rules cannot say.

#include <format>

#include "firmware/kube/validation/pods/pods.h"
#include "firmware/kube/validation/rules.h"
#include "firmware/kube/validation/scheduling.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/class_change.h"

namespace tripod::kube::validation {

namespace {

constexpr std::string_view access_modes[] = {"ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce",
                                             "ReadWriteOncePod"};

Quantity quantity_at(const json::Value& object, json::Path path) {
  const json::Value* found = json::find(object, path);
  return found ? Quantity::parse(json::as_string(*found)).value_or(Quantity()) : Quantity();
}

void check_access_modes(const Scope& spec, std::string_view missing) {
  const FieldPath path = spec.path.child("accessModes");
  const json::Array* modes = json::get_array(spec.value, "accessModes");
  if (!modes || modes->empty()) {
    spec.add(required(path, missing));
    return;
  }
  bool has_pod = false;
  bool has_others = false;
  for (const json::Value& one : *modes) {
    const std::string_view mode = json::as_string(one);
    const bool is_known = std::ranges::find(access_modes, mode) != std::end(access_modes);
    if (!is_known)
      spec.add(not_supported(path, mode, {std::begin(access_modes), std::end(access_modes)}));
    (mode == "ReadWriteOncePod" ? has_pod : has_others) |= is_known;
  }
  if (has_pod && has_others)
    spec.add(forbidden(path, "may not use ReadWriteOncePod with other access modes"));
}

void check_storage(const Scope& scope, const FieldPath& path, const Quantity& size) {
  if (size.is_zero() || size.is_negative())
    scope.add(invalid(path, size.to_string(), "must be greater than zero"));
}

void check_capacity(const Scope& spec) {
  const FieldPath path = spec.path.child("capacity");
  const json::Object* capacity = json::get_object(spec.value, "capacity");
  if (!capacity || capacity->empty()) spec.add(required(path));
  if (!capacity || !capacity->contains("storage") || capacity->size() > 1) {
    spec.add(not_supported(path, capacity ? json::Value(*capacity) : json::Value(json::Object()),
                           {"storage"}));
    return;
  }
  check_storage(spec, path.key("storage"), quantity_at(spec.value, {"capacity", "storage"}));
}

/// Which of the sources the volume has; "" when there is none.
std::string_view check_volume_source(const Scope& spec) {
  std::string_view found;
  for (const schema::Field& source :
       schema::must_find_type("", "v1", "PersistentVolumeSource").fields) {
    if (!spec.has(source.name)) continue;
    if (!found.empty())
      spec.add(forbidden(spec.path.child(source.name), "may not specify more than 1 volume type"));
    if (found.empty()) found = source.name;
  }
  if (found.empty()) spec.add(required(spec.path, "must specify a volume type"));
  return found;
}

void check_secret_references(const Scope& csi) {
  for (std::string_view key : {"controllerPublishSecretRef", "controllerExpandSecretRef",
                               "nodePublishSecretRef", "nodeExpandSecretRef"}) {
    csi.with(key, [](const Scope& secret) {
      if (secret.require("name"))
        secret.check("name", check_dns1123_subdomain(secret.text("name")));
      if (secret.require("namespace"))
        secret.check("namespace", check_dns1123_label(secret.text("namespace")));
    });
  }
}

void check_volume(const Scope& volume) {
  volume.with("spec", [](const Scope& spec) {
    check_access_modes(spec, "");
    check_capacity(spec);
    spec.one_of("persistentVolumeReclaimPolicy", {"Delete", "Recycle", "Retain"});
    const std::string_view source = check_volume_source(spec);
    spec.with("csi", check_secret_references);
    if (source != "csi" && !source.empty()) check_source_of_kind(spec, source);
    spec.with("nodeAffinity", [](const Scope& affinity) {
      if (!affinity.has("required")) {
        affinity.add(
            required(affinity.path.child("required"), "must specify required node constraints"));
      }
      affinity.with("required", check_node_selector);
    });
    if (source == "local" && !json::find(spec.value, "nodeAffinity", "required")) {
      spec.add(required(spec.path.child("nodeAffinity"), "Local volume requires node affinity"));
    }
    if (source == "hostPath" && spec.text("persistentVolumeReclaimPolicy") == "Recycle" &&
        json::get_string(spec.value, "hostPath", "path") == "/") {
      spec.add(forbidden(spec.path.child("persistentVolumeReclaimPolicy"),
                         "may not be 'recycle' for a hostPath mount of '/'"));
    }
    if (spec.has("volumeAttributesClassName") && source != "csi") {
      spec.add(required(spec.path.child("csi"),
                        "has to be specified when using volumeAttributesClassName"));
    }
  });
}

void check_volume_update(const Scope& volume, const json::Value& old) {
  const json::Value* before = json::find(old, "spec");
  if (!before) return;
  volume.with("spec", [before](const Scope& spec) {
    for (const schema::Field& source :
         schema::must_find_type("", "v1", "PersistentVolumeSource").fields) {
      if (json::equal_semantic(spec.find(source.name), json::find(*before, source.name))) continue;
      spec.add(forbidden("spec.persistentvolumesource",
                         "spec.persistentvolumesource is immutable after creation"));
      break;
    }
    const json::Value* mode = spec.find("volumeMode");
    if (!json::equal_semantic(mode, json::find(*before, "volumeMode")))
      spec.add(invalid("volumeMode", mode ? *mode : json::Value(), immutable_wording));
    const json::Value* affinity = json::find(*before, "nodeAffinity");
    if (affinity && !json::equal_semantic(spec.find("nodeAffinity"), affinity)) {
      const json::Value* now = spec.find("nodeAffinity");
      spec.add(invalid("nodeAffinity", now ? *now : json::Value(), immutable_wording));
    }
  });
}

void check_data_source(const Scope& source) {
  source.require("name");
  source.require("kind");
  const std::string_view group = source.text("apiGroup");
  if (group.empty() && source.text("kind") != "PersistentVolumeClaim") {
    source.add(invalid(source.path, source.text("kind"),
                       "must be 'PersistentVolumeClaim' when referencing the default apiGroup"));
  }
  if (!group.empty()) source.check("apiGroup", check_dns1123_subdomain(group));
}

void check_claim(const Scope& claim) {
  claim.with("spec", check_claim_spec);
}

/// What stays as it was: all but what grows, and what is filled in once.
json::Value fixed_spec(const json::Value& claim, bool is_bound, bool had_volume, bool had_class) {
  const json::Value* spec = json::find(claim, "spec");
  json::Value fixed = spec ? *spec : json::Value();
  if (is_bound) {
    json::erase(fixed, {"resources", "requests", "storage"});
    json::erase(fixed, {"volumeAttributesClassName"});
  }
  if (!had_volume) json::erase(fixed, {"volumeName"});
  if (!had_class) json::erase(fixed, {"storageClassName"});
  return fixed;
}

void check_claim_update(const Scope& claim, const json::Value& old) {
  const bool is_bound = json::get_string(claim.value, "status", "phase") == "Bound";
  const bool rebinds = class_change::is_rebinding(claim.value, old);
  const bool had_volume = !rebinds && !json::get_string(old, "spec", "volumeName").empty();
  const bool had_class = !rebinds && json::find(old, "spec", "storageClassName") != nullptr;
  const json::Value now = fixed_spec(claim.value, is_bound, had_volume, had_class);
  const json::Value then = fixed_spec(old, is_bound, had_volume, had_class);
  if (!json::equal_semantic(&now, &then)) {
    claim.add(forbidden("spec",
                        "spec is immutable after creation except resources.requests and "
                        "volumeAttributesClassName for bound claims"));
  }
  const json::Path path = {"spec", "resources", "requests", "storage"};
  const Quantity size = quantity_at(claim.value, path);
  if (!rebinds && size < quantity_at(old, path) &&
      size <= quantity_at(old, {"status", "capacity", "storage"})) {
    claim.add(
        forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"));
  }
}

constexpr KindRules rules[] = {
    {"", "PersistentVolume", check_dns1123_subdomain, check_volume, check_volume_update},
    {"", "PersistentVolumeClaim", check_dns1123_subdomain, check_claim, check_claim_update},
};

}  // namespace

void check_claim_spec(const Scope& spec) {
  check_access_modes(spec, "at least 1 access mode is required");
  const FieldPath storage = spec.path.child("resources").key("storage");
  if (!json::find(spec.value, "resources", "requests", "storage")) {
    spec.add(required(storage));
  } else {
    check_storage(spec, storage, quantity_at(spec.value, {"resources", "requests", "storage"}));
  }
  spec.with("dataSource", check_data_source);
  spec.with("dataSourceRef", check_data_source);
  const json::Value* source = spec.find("dataSource");
  if (!source || !spec.has("dataSourceRef")) return;
  if (!json::get_string(spec.value, "dataSourceRef", "namespace").empty()) {
    spec.add(invalid(spec.path, spec.path.child("dataSource").text(),
                     "may not be specified when dataSourceRef.namespace is specified"));
  } else if (!json::equal_semantic(source, spec.find("dataSourceRef"))) {
    spec.add(invalid(spec.path, spec.path.child("dataSource").text(), "must match dataSourceRef"));
  }
}

std::span<const KindRules> volume_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
