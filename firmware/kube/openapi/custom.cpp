#include "firmware/kube/openapi/custom.h"

#include <algorithm>
#include <format>

#include "firmware/kube/structural/schema.h"
#include "platform/json/items.h"

namespace tripod::kube::openapi {

namespace {

/// The item of spec.versions in its definition, or null.
json::Value version_of(const schema::Type& type) {
  const auto definition = json::parse(*type.structure->definition->read());
  if (!definition) return nullptr;
  for (const json::Value& version : json::items_of(*definition, "spec", "versions"))
    if (json::get_string(version, "name") == type.package->version) return version;
  return nullptr;
}

json::Array selectable_fields_of(const json::Value& version) {
  json::Array fields;
  for (const json::Value& field : json::items_of(version, "selectableFields")) {
    const std::string_view path = json::get_string(field, "jsonPath");
    fields.push_back(json::Object{{"fieldPath", path.substr(path.starts_with('.') ? 1 : 0)}});
  }
  return fields;
}

/// Visits the schemas that say where fields belong, those below first.
template <typename Visit>
void each_structure(json::Value& schema, const Visit& visit) {
  json::Object* object = schema.if_object();
  if (!object) return;
  if (json::Value* properties = object->if_contains("properties");
      properties && properties->is_object()) {
    for (auto& [name, member] : properties->get_object()) each_structure(member, visit);
  }
  for (std::string_view key : {"items", "additionalProperties"}) {
    if (json::Value* inner = object->if_contains(key)) each_structure(*inner, visit);
  }
  visit(*object);
}

bool is_true(const json::Object& schema, std::string_view key) {
  const json::Value* value = schema.if_contains(key);
  return value && value->is_bool() && value->get_bool();
}

/// A value of any type is not told what lies in it.
void forget_inside(json::Object& schema, bool and_type) {
  json::erase(schema, "items");
  json::erase(schema, "properties");
  if (and_type) json::erase(schema, "type");
}

void simplify(json::Object& schema) {
  for (std::string_view key : {"allOf", "anyOf", "oneOf", "not"}) json::erase(schema, key);
  if (is_true(schema, "nullable")) forget_inside(schema, true);
  if (is_true(schema, "x-kubernetes-preserve-unknown-fields")) forget_inside(schema, true);
  if (const json::Value* values = schema.if_contains("additionalProperties");
      values && json::get_bool(*values, "nullable"))
    json::erase(schema, "required");
  const json::Value* properties = schema.if_contains("properties");
  json::Value* required = schema.if_contains("required");
  if (!properties || !required || !required->is_array()) return;
  json::Array kept;
  for (const json::Value& name : required->get_array()) {
    const json::Value* property = json::find(*properties, json::as_string(name));
    if (!property || !json::get_bool(*property, "nullable")) kept.push_back(name);
  }
  *required = std::move(kept);
  if (required->get_array().empty()) json::erase(schema, "required");
}

void add_metadata(json::Object& schema) {
  json::Value& properties = schema["properties"];
  if (!properties.is_object()) properties.emplace_object();
  json::Object& members = properties.get_object();
  members["apiVersion"] = json::Object{
      {"description",
       "APIVersion defines which group and version of the API the object is written in."},
      {"type", "string"}};
  members["kind"] =
      json::Object{{"description", "Kind names the type of the object."}, {"type", "string"}};
  members["metadata"] = json::Object{
      {"description", "Standard object's metadata."},
      {"allOf",
       json::Array{json::Object{
           {"$ref", "#/components/schemas/io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"}}}}};
}

}  // namespace

json::Value schema_of(const schema::Type& type, Edition edition) {
  const json::Value version = version_of(type);
  const json::Value* source = json::find(version, "schema", "openAPIV3Schema");
  json::Value schema = source ? *source : json::Value(json::Object{{"type", "object"}});
  const bool is_open = json::get_bool(schema, "x-kubernetes-preserve-unknown-fields");
  if (edition == Edition::v2 && is_open) {
    schema = json::Object{{"type", "object"}};
  } else {
    if (edition == Edition::v2) {
      each_structure(schema, simplify);
      each_structure(schema, [](json::Object& one) { json::erase(one, "nullable"); });
    }
    each_structure(schema, [](json::Object& one) {
      // One that has lost its type in version 2 takes any field.
      if (is_true(one, "x-kubernetes-embedded-resource") && one.contains("type")) add_metadata(one);
    });
    add_metadata(schema.get_object());
  }
  const GroupVersionKind kind = type.gvk();
  schema.get_object()["x-kubernetes-group-version-kind"] = json::Array{
      json::Object{{"group", kind.group}, {"kind", kind.kind}, {"version", kind.version}}};
  if (json::Array fields = selectable_fields_of(version); !fields.empty())
    schema.get_object()["x-kubernetes-selectable-fields"] = std::move(fields);
  return schema;
}

}  // namespace tripod::kube::openapi
