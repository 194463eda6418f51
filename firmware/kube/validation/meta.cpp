// ObjectMeta, labels and label selectors.

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kube/cel/rules/rules.h"
#include "firmware/kube/object.h"
#include "firmware/kube/structural/values.h"
#include "firmware/kube/validation/parts.h"
#include "firmware/kube/validation/resources.h"
#include "firmware/kube/validation/scheduling.h"
#include "firmware/kube/values/json_path.h"
#include "platform/base/text.h"

namespace tripod::kube {

using validation::Scope;

namespace validation {

void check_annotations(const Scope& meta) {
  const json::Object* annotations = json::get_object(meta.value, "annotations");
  if (!annotations) return;
  const FieldPath path = meta.path.child("annotations");
  constexpr std::size_t bytes_max = 256 * 1024;
  std::size_t bytes = 0;
  for (const auto& [key, value] : *annotations) {
    bytes += key.size() + json::as_string(value).size();
    for (const std::string& complaint : check_qualified_name(lower(key))) {
      meta.add(invalid(path, std::string_view(key), complaint));
    }
  }
  if (bytes > bytes_max) meta.add(too_long(path, bytes_max));
}

void check_finalizer_name(const Scope& finalizer, const FieldPath& path) {
  const std::string_view name = json::as_string(finalizer.value);
  if (name.contains('/') || name == "kubernetes" || name == "orphan" ||
      name == "foregroundDeletion")
    return;
  finalizer.add(
      invalid(path, name, "name is neither a standard finalizer name nor is it fully qualified"));
}

}  // namespace validation

namespace {

using validation::check_annotations;

const json::Value& metadata_of(const json::Value& object) {
  static const json::Value nothing = json::Object();
  const json::Value* metadata = json::find(object, "metadata");
  return metadata ? *metadata : nothing;
}

void check_owners(const Scope& meta) {
  constexpr int told_max = 8;  // the complaint holds the whole list
  const FieldPath path = meta.path.child("ownerReferences");
  std::string controller;
  int told = 0;
  meta.each("ownerReferences", [&](const Scope& owner, std::size_t) {
    const std::string_view version = owner.text("apiVersion");
    if (version.empty() || version.ends_with('/') || std::ranges::count(version, '/') > 1)
      meta.add(invalid(path.child("apiVersion"), version, "version must not be empty"));
    for (std::string_view key : {"kind", "name", "uid"}) {
      if (owner.text(key).empty()) meta.add(invalid(path.child(key), "", "must not be empty"));
    }
    if (version == "v1" && owner.text("kind") == "Event")
      meta.add(invalid(path, owner.value, "/v1, Kind=Event is disallowed from being an owner"));
    if (!json::get_bool(owner.value, "controller")) return;
    std::string name = std::format("{}/{}", owner.text("kind"), owner.text("name"));
    if (controller.empty()) {
      controller = std::move(name);
    } else if (told++ < told_max) {
      meta.add(invalid(
          path, *meta.find("ownerReferences"),
          std::format(
              "Only one reference can have Controller set to true. Found \"true\" in references "
              "for {} and {}",
              controller, name)));
    }
  });
}

void check_finalizers(const Scope& meta) {
  bool orphan = false, foreground = false;
  meta.each("finalizers", [&](const Scope& finalizer, std::size_t) {
    const std::string_view name = json::as_string(finalizer.value);
    for (const std::string& complaint : check_qualified_name(name)) {
      meta.add(invalid(meta.path.child("finalizers"), name, complaint));
    }
    orphan = orphan || name == "orphan";
    foreground = foreground || name == "foregroundDeletion";
  });
  if (orphan && foreground) {
    meta.add(invalid(meta.path.child("finalizers"), *meta.find("finalizers"),
                     "finalizer orphan and foregroundDeletion cannot be both set"));
  }
}

void check_shared(const Scope& meta) {
  validation::check_labels_of(meta, "labels");
  check_annotations(meta);
  check_owners(meta);
}

/// A generateName may end in a dash, for more text follows.
std::string mask_trailing_dash(std::string_view name) {
  std::string masked(name);
  if (masked.size() > 1 && masked.back() == '-') masked.replace(masked.size() - 2, 2, "a");
  return masked;
}

const validation::KindRules* rules_of(std::string_view group, std::string_view kind) {
  for (auto rules :
       {validation::pod_rules(), validation::workload_rules(), validation::network_rules(),
        validation::core_rules(), validation::batch_rules(), validation::rbac_rules(),
        validation::networking_rules(), validation::storage_rules(), validation::device_rules(),
        validation::volume_rules(), validation::autoscaling_rules(), validation::quota_rules(),
        validation::certificate_rules(), validation::cluster_rules(), validation::extension_rules(),
        validation::definition_rules(), validation::event_rules()}) {
    for (const validation::KindRules& rule : rules) {
      if (rule.kind == kind && rule.group == group) return &rule;
    }
  }
  return nullptr;
}

std::set<std::string_view> finalizers_of(const json::Value& object) {
  std::set<std::string_view> names;
  if (const json::Array* all = json::get_array(object, "metadata", "finalizers")) {
    for (const json::Value& finalizer : *all) names.insert(json::as_string(finalizer));
  }
  return names;
}

void check_new_finalizers(const Scope& meta, const json::Value& old) {
  const std::set<std::string_view> known = finalizers_of(old);
  std::set<std::string_view> found;
  meta.each("finalizers", [&](const Scope& finalizer, std::size_t) {
    const std::string_view name = json::as_string(finalizer.value);
    if (!known.contains(name)) found.insert(name);
  });
  if (found.empty()) return;
  std::string added;
  for (std::string_view name : found) added += (added.empty() ? "" : ", ") + go_quote(name);
  meta.add(forbidden(
      meta.path.child("finalizers"),
      std::format(
          "no new finalizers can be added if the object is being deleted, found new finalizers "
          "[]string{{{}}}",
          added)));
}

}  // namespace

void validate_labels(const json::Value* labels, const FieldPath& path, FieldErrors& errors) {
  if (!labels || !labels->is_object()) return;
  for (const auto& [key, value] : labels->get_object()) {
    for (const std::string& complaint : check_qualified_name(key)) {
      validation::add_error(errors, invalid(path, std::string_view(key), complaint));
    }
    for (const std::string& complaint : check_label_value(json::as_string(value))) {
      validation::add_error(errors, invalid(path, json::as_string(value), complaint));
    }
  }
}

void validate_label_selector(const json::Value* selector, const FieldPath& path,
                             FieldErrors& errors) {
  if (!selector || !selector->is_object()) return;
  const Scope scope{*selector, path, errors};
  validation::check_labels_of(scope, "matchLabels");
  scope.each("matchExpressions", [](const Scope& expression, std::size_t) {
    const std::string_view op = expression.text("operator");
    const json::Array* values = json::get_array(expression.value, "values");
    const bool has_values = values && !values->empty();
    if (op == "In" || op == "NotIn") {
      if (!has_values) {
        expression.add(required(expression.path.child("values"),
                                "must be specified when `operator` is 'In' or 'NotIn'"));
      }
    } else if (op == "Exists" || op == "DoesNotExist") {
      if (has_values) {
        expression.add(
            forbidden(expression.path.child("values"),
                      "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"));
      }
    } else {
      expression.add(
          invalid(expression.path.child("operator"), op, "not a valid selector operator"));
    }
    expression.check("key", check_qualified_name(expression.text("key")));
    expression.each("values", [](const Scope& value, std::size_t) {
      for (const std::string& complaint : check_label_value(json::as_string(value.value))) {
        value.add(invalid(value.path, value.value, complaint));
      }
    });
  });
}

FieldErrors validate_object_meta(const json::Value& object, bool namespaced,
                                 const schema::Type& type) {
  FieldErrors errors;
  const Scope meta{metadata_of(object), "metadata", errors};
  const validation::KindRules* rules = rules_of(type.package->group, type.name);
  const auto check_name = rules && rules->name ? rules->name
                          : type.structure     ? check_dns1123_subdomain
                                               : check_path_segment;
  if (const std::string_view prefix = meta.text("generateName"); !prefix.empty()) {
    meta.check("generateName", check_name(mask_trailing_dash(prefix)));
  }
  if (meta.require("name", "name or generateName is required"))
    meta.check("name", check_name(meta.text("name")));
  if (!namespaced) {
    if (!meta.text("namespace").empty()) {
      meta.add(forbidden(meta.path.child("namespace"), "not allowed on this type"));
    }
  } else if (meta.require("namespace")) {
    meta.check("namespace", check_dns1123_label(meta.text("namespace")));
  }
  meta.non_negative("generation");
  check_shared(meta);
  check_finalizers(meta);
  return errors;
}

FieldErrors validate_object_meta_update(const json::Value& object, const json::Value& old) {
  FieldErrors errors;
  const Scope meta{metadata_of(object), "metadata", errors};
  if (is_deleting(old)) check_new_finalizers(meta, old);
  if (meta.text("resourceVersion").empty()) {
    meta.add(invalid(meta.path.child("resourceVersion"), "", "must be specified for an update"));
  }
  if (generation_of(object) < generation_of(old)) {
    meta.add(
        invalid(meta.path.child("generation"), generation_of(object), "must not be decremented"));
  }
  const json::Value& old_meta = metadata_of(old);
  for (std::string_view key : {"name", "namespace"}) {
    if (meta.text(key) != json::get_string(old_meta, key))
      meta.add(invalid(meta.path.child(key), meta.text(key), validation::immutable_wording));
  }
  // What a client leaves out is restored from the stored object.
  for (std::string_view key :
       {"uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"}) {
    if (meta.has(key)) validation::check_immutable(meta, old_meta, key);
  }
  check_shared(meta);
  return errors;
}

namespace {

/// How many replicas an object wants, or has.
void check_replicas(const json::Value& object, std::string_view path, FieldErrors& errors) {
  if (path.empty()) return;
  const std::string place = std::format(".{}", path);
  const json::Value* found = find_by_path(object, place);
  if (!found) return;
  const std::int64_t* number = found->if_int64();
  const auto refuse = [&](std::int64_t value, std::string_view why) {
    errors.push_back(invalid(std::string_view(place), value, why));
  };
  if (!number) {
    // The schema says so, too, when it knows the field.
    if (errors.empty()) refuse(0, "must be an integer");
  } else if (*number < 0) {
    refuse(*number, "should be a non-negative integer");
  } else if (*number > INT32_MAX) {
    refuse(*number, std::format("should be less than or equal to {}", INT32_MAX));
  }
}

/// Of a custom kind: the status alone, or everything.
void check_structure(const structural::Structure& structure, const ValidationRequest& request,
                     FieldErrors& errors) {
  const structural::Schema& root = *structure.root;
  if (request.subresource != "status") {
    structural::check_values(root, request.object, request.old, {}, errors);
    validation::check_resources(root, request.object, {}, errors);
    check_replicas(request.object, structure.wanted, errors);
  } else if (const json::Value* now = json::find(request.object, "status")) {
    const structural::Schema* status = root.find("status");
    const json::Value* before = request.old ? json::find(*request.old, "status") : nullptr;
    if (status) structural::check_values(*status, *now, before, "status", errors);
  }
  check_replicas(request.object, structure.counted, errors);
  structural::check_lists(root, request.object, request.old, errors);
}

/// Most built-in kinds take no new finalizer that lacks a domain.
void check_finalizer_names(const GroupKind& kind, const Scope& object, const json::Value* old) {
  constexpr std::string_view lenient[] = {"admissionregistration.k8s.io", "apiextensions.k8s.io",
                                          "apiregistration.k8s.io", "coordination.k8s.io",
                                          "policy"};
  const json::Value* now = json::find(object.value, "metadata", "finalizers");
  if (!now || std::ranges::contains(lenient, kind.group) || kind == GroupKind{"", "Event"}) return;
  const std::set<std::string_view> known = old ? finalizers_of(*old) : std::set<std::string_view>();
  object.at("metadata", metadata_of(object.value))
      .each("finalizers", [&](const Scope& one, std::size_t) {
        if (!known.contains(json::as_string(one.value)))
          validation::check_finalizer_name(one, one.path);
      });
}

/// Most updates of these are of labels, finalizers and owners.
bool keeps_its_pods(const GroupKind& kind, const ValidationRequest& request) {
  if (!request.old || (kind.kind != "Pod" && kind.group != "apps" && kind.group != "batch"))
    return false;
  const json::Value* spec = json::find(request.object, "spec");
  const json::Value* before = json::find(*request.old, "spec");
  return spec && before && json::equal(*spec, *before);
}

/// A stored definition may have a pattern or a size that is refused in a new one.
bool keeps_its_schemas(const ValidationRequest& request) {
  const json::Array* versions = json::get_array(request.object, "spec", "versions");
  const json::Array* before =
      request.old ? json::get_array(*request.old, "spec", "versions") : nullptr;
  return versions && before &&
         std::ranges::equal(*versions, *before, [](const json::Value& now, const json::Value& old) {
           return json::equal_semantic(json::find(now, "schema"), json::find(old, "schema"));
         });
}

/// Nested objects, but for those that the server and controllers write.
std::size_t count_parts(const json::Value& value) {
  std::size_t count = 0;
  if (const json::Array* elements = value.if_array()) {
    for (const json::Value& element : *elements) count += count_parts(element);
  } else if (const json::Object* members = value.if_object()) {
    ++count;
    for (const auto& [key, member] : *members) {
      if (member.is_structured() && key != "status" && key != "managedFields")
        count += count_parts(member);
    }
  }
  return count;
}

/// Decoding accepts 32,768 parts. With its defaults an object has to stay below that, or else no
/// later write could give it a status or remove its finalizers.
void check_part_count(const Scope& object, const json::Value* old) {
  constexpr std::size_t parts_max = 30'000;
  if (count_parts(object.value) <= parts_max || (old && count_parts(*old) > parts_max)) return;
  object.add(forbidden("<root>", std::format("may not have more than {} nested objects, with "
                                             "defaults",
                                             parts_max)));
}

/// Rules rely on an object of the right shape.
void check_rules(const cel::RuleTree& rules, const ValidationRequest& request,
                 FieldErrors& errors) {
  const bool is_misshapen = std::ranges::any_of(errors, [](const FieldError& error) {
    return error.type == FieldErrorType::not_supported || error.type == FieldErrorType::required ||
           error.type == FieldErrorType::too_long || error.type == FieldErrorType::too_many ||
           error.type == FieldErrorType::type_invalid;
  });
  if (is_misshapen) {
    errors.push_back(invalid("<nil>", json::Value(),
                             "some validation rules were not checked because the object was "
                             "invalid; correct the existing errors to complete validation"));
  } else {
    rules.check(request.object, request.old, errors);
  }
}

}  // namespace

FieldErrors validate(const ValidationRequest& request) {
  const GroupKind kind = request.type.gvk().group_kind();
  FieldErrors errors;
  if (request.old) errors = validate_object_meta_update(request.object, *request.old);
  if (!request.old) errors = validate_object_meta(request.object, request.namespaced, request.type);
  const bool is_status = request.subresource == "status";
  const Scope object{request.object, FieldPath(), errors};
  validation::check_fields(request.type, object, request.old,
                           is_status ? validation::Part::status : validation::Part::all_but_status);
  if (request.type.structure) {
    const structural::Structure& structure = *request.type.structure;
    check_structure(structure, request, errors);
    if (structure.rules) check_rules(*structure.rules, request, errors);
    return errors;
  }
  // Decoding does not count the properties of a schema.
  if (!is_status && kind.group != "apiextensions.k8s.io") check_part_count(object, request.old);
  if (is_status) validation::check_status(kind.kind, object, request.old);
  const validation::KindRules* rules = rules_of(kind.group, kind.kind);
  if (!rules) return errors;
  check_finalizer_names(kind, object, request.old);
  const bool done = request.old && kind == GroupKind{"", "Pod"} &&
                    validation::check_pod_part(object, *request.old, request.subresource);
  if (is_status) return errors;
  if (request.old && !done && rules->check_update) rules->check_update(object, *request.old);
  // In a definition, one mistake of a schema keeps all its rules from being looked at.
  const bool forgives = kind.group != "apiextensions.k8s.io" || keeps_its_schemas(request);
  if (rules->check && !keeps_its_pods(kind, request))
    validation::check_what_is_new(object, forgives ? request.old : nullptr, rules->check);
  if (!request.old && rules->check_create) rules->check_create(object);
  return errors;
}

}  // namespace tripod::kube
