#include "firmware/kube/structural/definition.h"

#include <algorithm>
#include <format>
#include <set>
#include <utility>

#include "firmware/kube/names.h"
#include "firmware/kube/structural/formats.h"
#include "firmware/kube/structural/shape.h"
#include "firmware/kube/structural/sources.h"
#include "firmware/kube/structural/values.h"

namespace tripod::kube::structural {

namespace {

constexpr std::size_t errors_max = 256;
bool names_every_object(std::string_view key) {
  return key == "apiVersion" || key == "kind" || key == "metadata";
}
void need_type(const json::Value& schema, const FieldPath& path, std::string_view wanted,
               std::string_view why, FieldErrors& errors) {
  const std::string_view type = json::get_string(schema, "type");
  if (type == wanted) return;
  const std::string text = std::format("must be {} if {}", wanted, why);
  errors.push_back(type.empty() ? required(path.child("type"), text)
                                : invalid(path.child("type"), type, text));
}

/// [{type: integer}, {type: string}]: how int-or-string may be repeated for other readers.
bool says_int_or_string(const json::Array& any_of) {
  static const json::Value pattern =
      json::Array{json::Object{{"type", "integer"}}, json::Object{{"type", "string"}}};
  return json::equal(json::Value(any_of), pattern);
}

enum class Level : std::uint8_t { root, item, field };

/// What makes a schema structural.
class StructureJudge {
 public:
  StructureJudge(FieldErrors& errors, Budget& budget) : errors_(errors), budget_(budget) {}

  void check(const json::Value& schema, const FieldPath& path, Level level) {
    if (errors_.size() >= errors_max || !schema.is_object()) return;
    for (const auto& [name, member] : members_of(schema, "properties"))
      check(member, path.child("properties").key(name), Level::field);
    const json::Value* others = json::find(schema, "additionalProperties");
    if (others && level == Level::root)
      add(forbidden(path.child("additionalProperties"), "must not be used at the root"));
    if (others) check(*others, path.child("additionalProperties"), Level::field);
    if (const json::Value* items = below(&schema, "items")) {
      check(*items, path.child("items"), Level::item);
    } else if (json::get_string(schema, "type") == "array") {
      add(required(path.child("items"), "must be specified"));
    }
    const json::Array& all_of = elements_of(schema, "allOf");
    narrowing(schema, path, says_int_or_string(elements_of(schema, "anyOf")),
              !all_of.empty() && says_int_or_string(elements_of(all_of[0], "anyOf")));
    check_type(schema, path, level);
    check_resource(schema, path, level);
  }

  /// Of what the parts of `narrower` speak, `schema` speaks, too.
  void complete(const json::Value& narrower, const json::Value& schema, const FieldPath& path,
                const FieldPath& from) {
    for (std::string_view key : junctors) {
      const json::Array& all = elements_of(narrower, key);
      for (std::size_t i = 0; i < all.size(); ++i)
        complete_part(all[i], &schema, path, from.child(key).index(i));
    }
    if (const json::Value* unwanted = below(&narrower, "not"))
      complete_part(*unwanted, &schema, path, from.child("not"));
  }

 private:
  void add(FieldError error) {
    if (errors_.size() < errors_max) errors_.push_back(std::move(error));
  }

  void complete_part(const json::Value& part, const json::Value* schema, const FieldPath& path,
                     const FieldPath& from) {
    if (errors_.size() >= errors_max) return;
    if (!schema) {
      add(required(path, std::format("because it is defined in {}", from.text())));
      return;
    }
    complete(part, *schema, path, from);
    if (const json::Value* items = below(&part, "items"))
      complete_part(*items, below(schema, "items"), path.child("items"), from.child("items"));
    for (const auto& [name, member] : members_of(part, "properties")) {
      complete_part(member, below(below(schema, "properties"), name),
                    path.child("properties").key(name), from.child("properties").key(name));
    }
  }

  /// What stands in allOf, anyOf, oneOf and not. Some may repeat that a value is int-or-string.
  void narrowing(const json::Value& schema, const FieldPath& path, bool any_of_repeats,
                 bool all_of_repeats) {
    for (std::string_view key : junctors) {
      const json::Array& all = elements_of(schema, key);
      if (key == "anyOf" && any_of_repeats) continue;
      for (std::size_t i = 0; i < all.size(); ++i)
        narrow(all[i], path.child(key).index(i), key == "allOf" && i == 0 && all_of_repeats);
    }
    if (const json::Value* unwanted = below(&schema, "not"))
      narrow(*unwanted, path.child("not"), false);
    const std::string_view pattern = json::get_string(schema, "pattern");
    if (pattern.empty() || budget_.is_spent()) return;
    if (const auto parsed = budget_.pattern_for(pattern, {}); !parsed && budget_.is_spent()) {
      add(forbidden(path.child("pattern"), "the patterns of the schema take too long to compile"));
    } else if (!parsed) {
      add(invalid(path.child("pattern"), pattern,
                  std::format("must be a valid regular expression, but isn't: {}",
                              parsed.error().message)));
    }
  }

  void narrow(const json::Value& schema, const FieldPath& path, bool any_of_repeats) {
    if (errors_.size() >= errors_max || !schema.is_object()) return;
    struct Banned {
      std::string_view key, state;
    };
    static constexpr Banned banned[] = {{"type", "empty"},
                                        {"additionalProperties", "undefined"},
                                        {"default", "undefined"},
                                        {"title", "empty"},
                                        {"description", "empty"},
                                        {"nullable", "false"},
                                        {"x-kubernetes-preserve-unknown-fields", "false"},
                                        {"x-kubernetes-embedded-resource", "false"},
                                        {"x-kubernetes-int-or-string", "false"},
                                        {"x-kubernetes-list-map-keys", "empty"},
                                        {"x-kubernetes-list-type", "undefined"},
                                        {"x-kubernetes-map-type", "undefined"},
                                        {"x-kubernetes-validations", "empty"}};
    for (const Banned& one : banned) {
      if (is_set(schema, one.key)) {
        add(forbidden(path.child(one.key), std::format("must be {} to be structural", one.state)));
      }
    }
    narrowing(schema, path, any_of_repeats, false);
    if (const json::Value* items = below(&schema, "items"))
      narrow(*items, path.child("items"), false);
    for (const auto& [name, member] : members_of(schema, "properties")) {
      const FieldPath here = path.child("properties").key(name);
      if (name == "metadata") add(forbidden(here, "must not be specified in a nested context"));
      narrow(member, here, false);
    }
  }

  void check_type(const json::Value& schema, const FieldPath& path, Level level) {
    const std::string_view type = json::get_string(schema, "type");
    const bool int_or_string = json::get_bool(schema, "x-kubernetes-int-or-string");
    const bool keeps_unknown = json::get_bool(schema, "x-kubernetes-preserve-unknown-fields");
    const bool embedded = json::get_bool(schema, "x-kubernetes-embedded-resource");
    for (std::string_view key :
         {"x-kubernetes-preserve-unknown-fields", "x-kubernetes-embedded-resource"}) {
      if (int_or_string && json::get_bool(schema, key))
        add(invalid(path.child(key), true, "must be false if x-kubernetes-int-or-string is true"));
    }
    constexpr std::string_view missing[] = {"must not be empty at the root",
                                            "must not be empty for specified array items",
                                            "must not be empty for specified object fields"};
    if (embedded) {
      need_type(schema, path, "object", "x-kubernetes-embedded-resource is true", errors_);
    } else if (type.empty() && !int_or_string && !keeps_unknown) {
      add(required(path.child("type"), missing[static_cast<std::size_t>(level)]));
    }
    if (level == Level::root && !type.empty() && type != "object")
      add(invalid(path.child("type"), type, "must be object at the root"));
  }

  /// Objects with apiVersion, kind and metadata: the root, and those within.
  void check_resource(const json::Value& schema, const FieldPath& path, Level level) {
    const bool embedded = json::get_bool(schema, "x-kubernetes-embedded-resource");
    const json::Object& properties = members_of(schema, "properties");
    if (embedded && json::find(schema, "additionalProperties")) {
      add(forbidden(path.child("additionalProperties"),
                    "must not be used if x-kubernetes-embedded-resource is set"));
    }
    if (embedded && properties.empty() &&
        !json::get_bool(schema, "x-kubernetes-preserve-unknown-fields")) {
      add(required(path.child("properties"),
                   "must not be empty if x-kubernetes-embedded-resource is true without "
                   "x-kubernetes-preserve-unknown-fields"));
    }
    if (!embedded && level != Level::root) return;
    for (std::string_view key : {"kind", "apiVersion", "metadata"}) {
      const json::Value* property = properties.if_contains(key);
      if (!property) continue;
      const std::string_view wanted = key == "metadata" ? "object" : "string";
      const FieldPath here = path.child("properties").key(key);
      if (const std::string_view type = json::get_string(*property, "type"); type != wanted)
        add(invalid(here.child("type"), type, std::format("must be {}", wanted)));
      if (level == Level::root && key == "metadata" && !is_plain_metadata(*property)) {
        add(forbidden(here,
                      "must not specify anything other than name and generateName, but metadata is "
                      "implicitly specified"));
      }
    }
  }

  static bool is_plain_metadata(const json::Value& metadata) {
    const json::Object* object = metadata.if_object();
    return object &&
           std::ranges::all_of(*object,
                               [](const auto& member) {
                                 return member.key() == "type" || member.key() == "default" ||
                                        member.key() == "properties";
                               }) &&
           std::ranges::all_of(members_of(metadata, "properties"), [](const auto& property) {
             return property.key() == "name" || property.key() == "generateName";
           });
  }

  FieldErrors& errors_;
  Budget& budget_;
};

/// What no schema of a custom kind may say, wherever it stands.
class KeyJudge {
 public:
  explicit KeyJudge(FieldErrors& errors) : errors_(errors) {}

  struct Place {
    bool is_root = false;
    bool in_metadata = false;
    std::string no_default = {};  // where there must be none
  };

  void check(const json::Value& schema, const FieldPath& path, const Place& place) {
    if (errors_.size() >= errors_max || !schema.is_object()) return;
    check_keys(schema, path, place);
    check_lists(schema, path);
    Place inner = place;
    inner.is_root = false;
    for (const auto& [name, member] : members_of(schema, "properties")) {
      Place there = inner;
      if ((place.is_root || is_set(schema, "x-kubernetes-embedded-resource")) &&
          names_every_object(name)) {
        there.in_metadata = true;
        if (place.is_root)
          there.no_default = std::format("in top-level {}", std::string_view(name));
      }
      check(member, path.child("properties").key(name), there);
    }
    for (std::string_view key : {"items", "not"}) {
      if (const json::Value* one = below(&schema, key)) check(*one, path.child(key), inner);
    }
    for (std::string_view key : junctors) {
      const json::Array& all = elements_of(schema, key);
      for (std::size_t i = 0; i < all.size(); ++i) check(all[i], path.child(key).index(i), inner);
    }
    if (const json::Value* others = below(&schema, "additionalProperties")) {
      if (place.in_metadata)
        inner.no_default = "inside additionalProperties applying to object metadata";
      check(*others, path.child("additionalProperties"), inner);
    }
  }

 private:
  void add(FieldError error) {
    if (errors_.size() < errors_max) errors_.push_back(std::move(error));
  }

  void check_keys(const json::Value& schema, const FieldPath& path, const Place& place) {
    for (std::string_view key : unsupported_keys) {
      if (json::find(schema, key))
        add(forbidden(path.child(key), std::format("{} is not supported", key)));
    }
    const std::string_view type = json::get_string(schema, "type");
    static const std::vector<std::string_view> types = {"array",  "boolean", "integer",
                                                        "number", "object",  "string"};
    if (!type.empty() && std::ranges::find(types, type) == types.end())
      add(not_supported(path.child("type"), type, types));
    if (type == "null") {
      add(forbidden(path.child("type"),
                    "type cannot be set to null, use nullable as an alternative"));
    }
    if (is_set(schema, "uniqueItems")) {
      add(forbidden(path.child("uniqueItems"),
                    "uniqueItems cannot be set to true since the runtime complexity becomes "
                    "quadratic"));
    }
    const json::Value* others = json::find(schema, "additionalProperties");
    if (others && !members_of(schema, "properties").empty() &&
        (others->is_object() || !is_set(schema, "additionalProperties"))) {
      add(forbidden(path.child("additionalProperties"),
                    "additionalProperties and properties are mutual exclusive"));
    }
    if (const json::Value* items = json::find(schema, "items"); items && items->is_array())
      add(forbidden(path.child("items"), "items must be a schema object and not an array"));
    if (const json::Value* keeps = json::find(schema, "x-kubernetes-preserve-unknown-fields");
        keeps && !is_set(schema, "x-kubernetes-preserve-unknown-fields")) {
      add(invalid(path.child("x-kubernetes-preserve-unknown-fields"), false,
                  "must be true or undefined"));
    }
    if (!place.no_default.empty() && json::find(schema, "default"))
      add(forbidden(path.child("default"), std::format("must not be set {}", place.no_default)));
    if (place.in_metadata && is_set(schema, "x-kubernetes-embedded-resource")) {
      add(forbidden(path.child("x-kubernetes-embedded-resource"),
                    "must not be used inside of resource meta"));
    }
  }

  void check_lists(const json::Value& schema, const FieldPath& path) {
    const std::string_view map_type = json::get_string(schema, "x-kubernetes-map-type");
    if (!map_type.empty()) {
      need_type(schema, path, "object", "x-kubernetes-map-type is specified", errors_);
      if (map_type != "atomic" && map_type != "granular")
        add(not_supported(path.child("x-kubernetes-map-type"), map_type, {"atomic", "granular"}));
    }
    const std::string_view list_type = json::get_string(schema, "x-kubernetes-list-type");
    const FieldPath here = path.child("x-kubernetes-list-type");
    const json::Array& keys = elements_of(schema, "x-kubernetes-list-map-keys");
    if (!keys.empty() && list_type != "map") {
      constexpr std::string_view why = "must be map if x-kubernetes-list-map-keys is non-empty";
      add(list_type.empty() ? required(here, why) : invalid(here, list_type, why));
    }
    if (list_type.empty()) return;
    need_type(schema, path, "array", "x-kubernetes-list-type is specified", errors_);
    if (list_type != "atomic" && list_type != "set" && list_type != "map")
      add(not_supported(here, list_type, {"atomic", "set", "map"}));
    const json::Value* items = below(&schema, "items");
    const bool is_map = list_type == "map";
    if (items && is_set(*items, "nullable") && (is_map || list_type == "set")) {
      add(forbidden(
          path.child("items").child("nullable"),
          std::format("cannot be nullable when x-kubernetes-list-type is {}", list_type)));
    }
    if (items && list_type == "set" && json::get_string(schema, "type") == "array")
      check_set(*items, path.child("items"));
    const json::Value* several = json::find(schema, "items");
    if (is_map && several && several->is_array()) {
      add(invalid(path.child("items"), *several,
                  "must only have a single schema if x-kubernetes-list-type is map"));
    }
    if (is_map && (items || !several)) check_map(items, keys, path);
  }

  void check_set(const json::Value& items, const FieldPath& path) {
    const std::string_view type = json::get_string(items, "type");
    const json::Value* list_type = json::find(items, "x-kubernetes-list-type");
    const bool is_atomic = type == "array" ? !list_type || json::as_string(*list_type) == "atomic"
                           : type == "object"
                               ? json::get_string(items, "x-kubernetes-map-type") == "atomic"
                               : true;
    if (is_atomic) return;
    add(invalid(path.child(type == "array" ? "x-kubernetes-list-type" : "x-kubernetes-map-type"),
                list_type ? *list_type : json::Value(),
                "must be atomic as item of a list with x-kubernetes-list-type=set"));
  }

  void check_map(const json::Value* items, const json::Array& keys, const FieldPath& path) {
    const FieldPath of_keys = path.child("x-kubernetes-list-map-keys");
    if (keys.empty()) add(required(of_keys, "must not be empty if x-kubernetes-list-type is map"));
    if (!items) {
      add(required(path.child("items"), "must have a schema if x-kubernetes-list-type is map"));
      return;
    }
    const std::string_view type = json::get_string(*items, "type");
    const bool has_objects = type == "object";
    if (!has_objects) {
      add(invalid(path.child("items").child("type"), type,
                  "must be object if parent array's x-kubernetes-list-type is map"));
    }
    std::set<std::string_view> seen, needed;
    for (const json::Value& one : elements_of(*items, "required"))
      needed.insert(json::as_string(one));
    bool has_duplicate = false, has_unknown = false;  // each error holds all keys
    for (const json::Value& one : keys) {
      const std::string_view key = json::as_string(one);
      if (!seen.insert(key).second && has_objects && !std::exchange(has_duplicate, true))
        add(invalid(of_keys, json::Value(keys), "must not contain duplicate entries"));
      const json::Value* property = below(below(items, "properties"), key);
      if (!property) {
        if (has_objects && !std::exchange(has_unknown, true)) {
          add(invalid(of_keys, json::Value(keys), "entries must all be names of item properties"));
        }
        continue;
      }
      const FieldPath here = path.child("items").child("properties").key(key);
      const std::string_view key_type = json::get_string(*property, "type");
      if (has_objects && (key_type == "array" || key_type == "object")) {
        add(invalid(here.child("type"), type,
                    "must be a scalar type if parent array's x-kubernetes-list-type is map"));
      }
      if (!needed.contains(key) && !json::find(*property, "default")) {
        add(required(here.child("default"),
                     "this property is in x-kubernetes-list-map-keys, so it must have a default or "
                     "be a required property"));
      }
      if (is_set(*property, "nullable")) {
        add(forbidden(here.child("nullable"),
                      "this property is in x-kubernetes-list-map-keys, so it cannot be nullable"));
      }
    }
  }

  FieldErrors& errors_;
};

/// The status is judged without the root, which must therefore not say much.
void check_root(const json::Value& schema, const FieldPath& path, FieldErrors& errors) {
  // In the order of Go's fields: the first one is told.
  static constexpr std::string_view allowed[] = {"description",
                                                 "type",
                                                 "format",
                                                 "title",
                                                 "maximum",
                                                 "exclusiveMaximum",
                                                 "minimum",
                                                 "exclusiveMinimum",
                                                 "maxLength",
                                                 "minLength",
                                                 "pattern",
                                                 "maxItems",
                                                 "minItems",
                                                 "uniqueItems",
                                                 "multipleOf",
                                                 "required",
                                                 "items",
                                                 "properties",
                                                 "externalDocs",
                                                 "example",
                                                 "x-kubernetes-preserve-unknown-fields",
                                                 "x-kubernetes-validations"};
  const bool is_odd =
      json::find(schema, "id") || json::find(schema, "$schema") || json::find(schema, "$ref");
  if (const std::string_view type = json::get_string(schema, "type");
      !is_odd && !type.empty() && type != "object") {
    errors.push_back(invalid(path.child("type"), type,
                             "only \"object\" is allowed as the type at the root of the schema if "
                             "the status subresource is enabled"));
    return;
  }
  const json::Object* members = schema.if_object();
  if (!members || std::ranges::all_of(*members, [](const auto& member) {
        return std::ranges::find(allowed, std::string_view(member.key())) != std::end(allowed);
      }))
    return;
  errors.push_back(invalid(
      path, schema,
      "only [Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum "
      "MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items "
      "Properties ExternalDocs Example XPreserveUnknownFields XValidations] fields are allowed at "
      "the root of the schema if the status subresource is enabled"));
}

/// A default gets the defaults of the schemas below it, and these may multiply.
void check_expansion(const Schema& schema, const FieldPath& path, FieldErrors& errors,
                     Budget& budget) {
  if (!schema.fallback->is_structured()) return;
  json::Value filled = *schema.fallback;
  if (fill_defaults(schema, filled) && budget.take(text_bytes_min(filled) * 4)) return;
  errors.push_back(forbidden(path, "is too large with the defaults of the fields within it"));
  budget.take(Budget::object_steps_max);
}

/// Each default is a value that its own schema allows.
void check_defaults(const Schema& schema, const FieldPath& path, CheckResources check_resources,
                    FieldErrors& errors, Budget& budget, bool in_metadata = false) {
  if (errors.size() >= errors_max || budget.is_spent()) return;
  if (schema.fallback) {
    const FieldPath here = path.child("default");
    json::Value pruned = *schema.fallback;
    std::vector<std::string> unknown;
    const bool fits = prune(schema, pruned, &unknown, [](json::Value&, const json::Trail&) {
                        return Result<>();
                      }).has_value();
    // Metadata has the fields of ObjectMeta, whichever of them the schema names.
    if (!in_metadata && (!fits || !unknown.empty()))
      errors.push_back(invalid(here, *schema.fallback, "must not have unknown fields"));
    FieldErrors inner;
    const json::Trail above{};
    check_resources(schema, *schema.fallback, {.above = &above, .key = here.text()}, inner);
    if (inner.empty()) check_values(schema, *schema.fallback, nullptr, here.text(), errors, budget);
    errors.insert(errors.end(), inner.begin(), inner.end());
    if (!budget.is_spent()) check_expansion(schema, here, errors, budget);
  }
  for (const Property& property : schema.properties) {
    check_defaults(*property.schema, path.child("properties").key(property.name), check_resources,
                   errors, budget,
                   in_metadata || (schema.is_resource && property.name == "metadata"));
  }
  if (schema.items)
    check_defaults(*schema.items, path.child("items"), check_resources, errors, budget,
                   in_metadata);
}

}  // namespace

bool check_definition(const json::Value& schema, const FieldPath& path, bool has_status,
                      CheckResources check_resources, FieldErrors& errors) {
  if (!has_short_paths(schema)) {
    errors.push_back(forbidden(path, std::format("the path of a field within the schema must have "
                                                 "at most {} bytes",
                                                 path_bytes_max)));
    return false;
  }
  if (has_status) check_root(schema, path, errors);
  if (is_set(schema, "nullable"))
    errors.push_back(forbidden(path.child("nullable"), "nullable cannot be true at the root"));
  const std::size_t before_structure = errors.size();
  bool is_structural = false;
  if (is_readable(schema)) {  // of others it is only said why
    Budget budget;
    StructureJudge judge(errors, budget);
    judge.check(schema, path, Level::root);
    judge.complete(schema, schema, path, path);
    is_structural = errors.size() == before_structure;
    if (is_structural) check_defaults(Tree(schema).root(), path, check_resources, errors, budget);
  }
  KeyJudge(errors).check(schema, path, {.is_root = true});
  return is_structural;
}

void add_warnings(const json::Value& schema, std::vector<std::string>& warnings) {
  const auto add = [&warnings](std::string text) {
    constexpr std::size_t warnings_max = 64;
    if (warnings.size() < warnings_max && !std::ranges::contains(warnings, text))
      warnings.push_back(std::move(text));
  };
  each_schema(schema, [&add](const json::Value& one) {
    const std::string_view format = json::get_string(one, "format");
    const std::string_view type = json::get_string(one, "type");
    const bool known = type == "integer"  ? format == "int32" || format == "int64"
                       : type == "number" ? format == "float" || format == "double"
                                          : find_format(format) != nullptr;
    if (!format.empty() && !known) add(std::format("unrecognized format {}", go_quote(format)));
  });
}

}  // namespace tripod::kube::structural
