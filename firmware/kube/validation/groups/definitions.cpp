// CustomResourceDefinitions. The schemas inside are judged by ../../structural.

#include <format>
#include <set>

#include "firmware/kube/cel/rules/rules.h"
#include "firmware/kube/object.h"
#include "firmware/kube/structural/api_approval.h"
#include "firmware/kube/structural/definition.h"
#include "firmware/kube/structural/sources.h"
#include "firmware/kube/validation/resources.h"
#include "firmware/kube/validation/rules.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

constexpr std::size_t selectable_max = 8;

void check_names(const Scope& names) {
  for (std::string_view key : {"plural", "singular", "kind", "listKind"}) names.require(key);
  for (std::string_view key : {"kind", "listKind"}) {
    const std::string name = lower(names.text(key));
    const Complaints complaints = name.empty() ? Complaints() : check_dns1035_label(name);
    if (!complaints.empty()) {
      names.add(invalid(names.path.child(key), names.text(key),
                        "may have mixed case, but should otherwise match: " + complaints[0]));
    }
  }
  if (!names.text("kind").empty() && names.text("kind") == names.text("listKind")) {
    names.add(invalid(names.path.child("listKind"), names.text("listKind"),
                      "kind and listKind may not be the same"));
  }
}

/// ".spec.replicas", below one of `roots` when there are any.
void check_json_path(const Scope& scope, std::string_view key, const FieldPath& path,
                     std::initializer_list<std::string_view> roots = {},
                     std::string_view why = {}) {
  const std::string_view text = scope.text(key);
  if (text.empty()) {
    scope.add(required(path));
  } else if (text[0] != '.') {
    scope.add(invalid(path, text, "must be a simple json path starting with ."));
  } else if (roots.size() > 0 && std::ranges::none_of(roots, [text](std::string_view root) {
               return text.starts_with(root);
             })) {
    scope.add(invalid(path, text, why));
  }
}

void check_subresources(const Scope& version, bool /*has_status*/) {
  const json::Value* found = json::find(version.value, "subresources", "scale");
  if (!found) return;
  const Scope scale = version.at("scale", *found);
  check_json_path(scale, "specReplicasPath", scale.path.child("specReplicasPath"), {".spec."},
                  "should be a json path under .spec");
  check_json_path(scale, "statusReplicasPath", scale.path.child("statusReplicasPath"), {".status."},
                  "should be a json path under .status");
  if (scale.text("labelSelectorPath").empty()) return;
  check_json_path(scale, "labelSelectorPath", scale.path.child("labelSelectorPath"),
                  {".spec.", ".status."}, "should be a json path under either .spec or .status");
}

void check_columns(const Scope& version, bool /*has_status*/) {
  constexpr std::string_view types = "boolean,date,integer,number,string";
  constexpr std::string_view formats = "byte,date,date-time,double,float,int32,int64,password";
  const json::Array* columns = json::get_array(version.value, "additionalPrinterColumns");
  for (std::size_t i = 0; columns && i < columns->size(); ++i) {
    const Scope column{(*columns)[i], version.path.index(i), version.errors};
    column.require("name");
    const auto check_word = [&column](std::string_view key, std::string_view known) {
      const std::string_view word = column.text(key);
      const std::string list = std::format(",{},", known);
      if (word.contains(',') || !list.contains(std::format(",{},", word))) {
        column.add(invalid(column.path.child(key), word, std::format("must be one of {}", known)));
      }
    };
    if (column.require("type", std::format("must be one of {}", types))) check_word("type", types);
    if (!column.text("format").empty()) check_word("format", formats);
    check_json_path(column, "jsonPath", column.path.child("JSONPath"));
  }
}

/// The schema of the field at ".spec.color"; null when there is no such field, with the reason.
const json::Value* schema_at(const json::Value& schema, std::string_view path, std::string& why) {
  const json::Value* found = &schema;
  while (!path.empty()) {
    if (path[0] != '.') {
      why = path[0] == '[' ? "array notation is not allowed"
                           : std::format("expected [ or . but got: {}",
                                         path.substr(0, path.find_first_of(".[]")));
      return nullptr;
    }
    path.remove_prefix(1);
    const std::string_view name = path.substr(0, path.find_first_of(".[]"));
    path.remove_prefix(name.size());
    const json::Value* member = json::find(*found, "properties", name);
    found = member || json::find(*found, "properties") ? member
                                                       : json::find(*found, "additionalProperties");
    if (found && found->is_object()) continue;
    why = "does not refer to a valid field";
    return nullptr;
  }
  return found;
}

void check_selectable(const Scope& version, bool /*has_status*/) {
  static const json::Value nothing = json::Object();
  const json::Value* schema = json::find(version.value, "schema", "openAPIV3Schema");
  const json::Array* fields = json::get_array(version.value, "selectableFields");
  std::set<std::string_view> seen;
  for (std::size_t i = 0; fields && i < fields->size(); ++i) {
    const Scope field{(*fields)[i], version.path.index(i), version.errors};
    if (!field.require("jsonPath")) continue;
    const std::string_view text = field.text("jsonPath");
    const FieldPath path = field.path.child("jsonPath");
    std::string why;
    const json::Value* found = schema_at(schema ? *schema : nothing, text, why);
    if (!found) {
      field.add(invalid(path, text, "is an invalid path: " + why));
      continue;
    }
    if (text == ".metadata" || text.starts_with(".metadata."))
      field.add(invalid(path, text, "must not point to fields in metadata"));
    const std::string_view type = json::get_string(*found, "type");
    if (type != "string" && type != "boolean" && type != "integer") {
      field.add(invalid(path, text,
                        "must point to a field of type string, boolean or integer. Enum string "
                        "fields and strings with formats are allowed."));
    }
    if (!seen.insert(text).second) field.add(duplicate(path, text));
  }
  if (seen.size() > selectable_max)
    version.add(too_many(version.path, seen.size(), selectable_max));
}

void check_schema(const Scope& version, bool has_status) {
  const json::Value* schema = json::find(version.value, "schema", "openAPIV3Schema");
  if (!schema) return;
  const FieldPath path = version.path.child("openAPIV3Schema");
  const std::size_t before = version.errors.size();
  const bool is_structural =
      structural::check_definition(*schema, path, has_status, check_resources, version.errors);
  cel::check_rules(*schema, structural::Tree(*schema).root(), path, is_structural, version.errors);
  if (!structural::is_readable(*schema) && version.errors.size() == before)
    version.add(invalid(path, "", "OpenAPIV3Schema 'schema' is not supported"));
}

/// What each version has. Kubernetes keeps what is the same in all of them once, and speaks of it
/// under that name.
struct Part {
  std::string_view key, shared_name;
  /// Of a version, at the path of the part.
  void (*check)(const Scope& version, bool has_status);
};
constexpr Part parts[] = {
    {"schema", "validation", check_schema},
    {"subresources", "subresources", check_subresources},
    {"additionalPrinterColumns", "additionalPrinterColumns", check_columns},
    {"selectableFields", "selectableFields", check_selectable},
};

void check_parts(const Scope& spec, const json::Array& versions) {
  const auto has_status = [](const json::Value& version) {
    return json::find(version, "subresources", "status") != nullptr;
  };
  for (const Part& part : parts) {
    const json::Value* first = json::find(versions[0], part.key);
    const bool is_shared = std::ranges::all_of(versions, [&](const json::Value& version) {
      return json::equal_semantic(json::find(version, part.key), first);
    });
    if (is_shared) {
      part.check({versions[0], spec.path.child(part.shared_name), spec.errors},
                 std::ranges::any_of(versions, has_status));
      continue;
    }
    for (std::size_t i = 0; i < versions.size(); ++i) {
      part.check({versions[i], spec.path.child("versions").index(i).child(part.key), spec.errors},
                 has_status(versions[i]));
    }
  }
}

void check_version(const Scope& version) {
  if (!json::find(version.value, "schema", "openAPIV3Schema"))
    version.add(required(version.path.child("schema").child("openAPIV3Schema")));
  const json::Value* warning = version.find("deprecationWarning");
  if (warning && !json::get_bool(version.value, "deprecated")) {
    version.add(invalid(version.path.child("deprecationWarning"), *warning,
                        "can only be set for deprecated versions"));
  } else if (warning && json::as_string(*warning).empty()) {
    version.add(
        invalid(version.path.child("deprecationWarning"), *warning, "must not be an empty string"));
  }
}

void check_versions(const Scope& spec) {
  std::set<std::string_view> names;
  std::size_t stored = 0;
  std::size_t count = 0;
  spec.each("versions", [&](const Scope& version, std::size_t) {
    names.insert(version.text("name"));
    ++count;
    stored += json::get_bool(version.value, "storage") ? 1 : 0;
    check_version(version);
  });
  const FieldPath path = spec.path.child("versions");
  const json::Value* versions = spec.find("versions");
  const json::Value told = versions ? *versions : json::Value();
  if (count > 0) check_parts(spec, told.get_array());
  if (names.size() != count) spec.add(invalid(path, told, "must contain unique version names"));
  if (stored != 1)
    spec.add(invalid(path, told, "must have exactly one version marked as storage version"));
}

/// Groups of the Kubernetes project want somebody's approval.
void check_approval(const Scope& object, std::string_view group) {
  if (!is_protected_group(group)) return;
  const Approval approval = approval_of(object.value);
  const FieldPath path = FieldPath("metadata.annotations").key(approval_annotation);
  if (approval.state == Approval::State::missing) object.add(required(path, approval.message));
  if (approval.state == Approval::State::invalid)
    object.add(invalid(path, annotation(object.value, approval_annotation), approval.message));
}

void check_conversion(const Scope& conversion) {
  // Under the names that complaints have.
  constexpr std::string_view client = "webhookClientConfig", versions = "conversionReviewVersions";
  json::Object inner;
  if (const json::Value* webhook = conversion.find("webhook")) {
    if (const json::Value* found = json::find(*webhook, "clientConfig")) inner[client] = *found;
    if (const json::Value* found = json::find(*webhook, versions)) inner[versions] = *found;
  }
  const json::Value renamed = std::move(inner);
  const Scope webhook{renamed, conversion.path, conversion.errors};
  if (conversion.text("strategy") == "Webhook") {
    if (webhook.require(client, "required when strategy is set to Webhook"))
      check_client(webhook, client);
    check_review_versions(webhook, versions, "");
    return;
  }
  for (std::string_view key : {client, versions}) {
    if (webhook.has(key)) {
      webhook.add(forbidden(webhook.path.child(key),
                            "should not be set when strategy is not set to Webhook"));
    }
  }
}

/// Objects may still lie there in versions that were once stored.
void check_stored_versions(const Scope& object) {
  static const json::Array none;
  const json::Array* versions = json::get_array(object.value, "spec", "versions");
  const json::Value* stored = json::find(object.value, "status", "storedVersions");
  const json::Array& names = stored && stored->is_array() ? stored->get_array() : none;
  const FieldPath path("status.storedVersions");
  if (names.empty()) {
    object.add(invalid(path, json::Value(), "must have at least one stored version"));
    return;
  }
  std::set<std::string_view> waiting;
  for (const json::Value& name : names) waiting.insert(json::as_string(name));
  for (const json::Value& version : versions ? *versions : none) {
    const std::string_view name = json::get_string(version, "name");
    if (waiting.erase(name) == 0 && json::get_bool(version, "storage"))
      object.add(invalid(path, *stored, std::format("must have the storage version {}", name)));
  }
  for (std::size_t i = 0; i < names.size(); ++i) {
    const std::string_view name = json::as_string(names[i]);
    if (!waiting.contains(name)) continue;
    object.add(invalid(
        path.index(i), name,
        std::format("missing from spec.versions; {0} was previously a storage version, and must "
                    "remain in spec.versions until a storage migration ensures no data remains "
                    "persisted in {0} and removes {0} from status.storedVersions",
                    name)));
  }
}

void check_definition(const Scope& object) {
  check_stored_versions(object);
  object.with("spec", [](const Scope& spec) {
    const std::string_view group = spec.text("group");
    if (!group.empty() && !group.contains('.') && check_dns1123_subdomain(group).empty()) {
      spec.add(
          invalid(spec.path.child("group"), group, "should be a domain with at least one dot"));
    }
    spec.with("names", check_names);
    check_versions(spec);
    spec.with("conversion", check_conversion);
    if (json::get_bool(spec.value, "preserveUnknownFields")) {
      spec.add(invalid(spec.path.child("preserveUnknownFields"), true,
                       "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in "
                       "spec.versions[*].schema instead"));
    }
  });
}

void check_new_definition(const Scope& object) {
  const std::string_view group = json::get_string(object.value, "spec", "group");
  check_approval(object, group);
  const std::string_view name = json::get_string(object.value, "metadata", "name");
  if (name !=
      std::format("{}.{}", json::get_string(object.value, "spec", "names", "plural"), group))
    object.add(invalid("metadata.name", name, "must be spec.names.plural+\".\"+spec.group"));
}

void check_definition_update(const Scope& object, const json::Value& old) {
  if (annotation(object.value, approval_annotation) != annotation(old, approval_annotation))
    check_approval(object, json::get_string(object.value, "spec", "group"));
  const json::Value* before = json::find(old, "spec");
  if (condition_status(old, "Established") != "True" || !before) return;
  object.with("spec", [before](const Scope& spec) {
    check_immutable(spec, *before, "scope");
    const json::Value* names = json::find(*before, "names");
    if (!names) return;
    spec.with("names", [names](const Scope& now) { check_immutable(now, *names, "kind"); });
  });
}

constexpr KindRules rules[] = {
    {"apiextensions.k8s.io", "CustomResourceDefinition", check_dns1123_subdomain, check_definition,
     check_definition_update, check_new_definition},
};

}  // namespace

std::span<const KindRules> definition_rules() {
  return rules;
}

}  // namespace tripod::kube::validation
