#include "firmware/kube/validation/resources.h"

#include <algorithm>
#include <format>

#include "firmware/kube/structural/walk.h"
#include "firmware/kube/validation/rules.h"
#include "firmware/kube/validation/validation.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

/// An object within an object.
void check_resource(const json::Value& resource, const FieldPath& path, FieldErrors& errors) {
  for (std::string_view key : {"apiVersion", "kind"}) {
    const json::Value* found = json::find(resource, key);
    if (!found) {
      errors.push_back(required(path.child(key)));
      continue;
    }
    const std::string_view text = json::as_string(*found);
    std::string why = !found->is_string() ? "must be a string"
                      : text.empty()      ? "must not be empty"
                                          : "";
    if (why.empty() && key == "apiVersion" && std::ranges::count(text, '/') > 1)
      why = std::format("unexpected GroupVersion string: {}", text);
    const Complaints complaints =
        why.empty() && key == "kind" ? check_dns1035_label(lower(text)) : Complaints();
    if (!complaints.empty())
      why = "may have mixed case, but should otherwise match: " + complaints[0];
    if (!why.empty()) errors.push_back(invalid(path.child(key), *found, why));
  }
  const json::Value* metadata = json::find(resource, "metadata");
  if (!metadata || !metadata->is_object()) return;
  json::Value named = {{"metadata", *metadata}};
  if (json::get_string(*metadata, "name").empty()) json::set(named, {"metadata", "name"}, "any");
  const bool is_namespaced = !json::get_string(*metadata, "namespace").empty();
  for (FieldError& error : validate_object_meta(
           named, is_namespaced, schema::must_find_type("meta.k8s.io", "v1", "ObjectMeta"))) {
    error.field = path.child(error.field).text();
    errors.push_back(std::move(error));
  }
}

}  // namespace

void check_resources(const structural::Schema& schema, const json::Value& value,
                     const json::Trail& trail, FieldErrors& errors) {
  if ((!schema.has_resources && !schema.is_resource) || errors.size() >= errors_max) return;
  if (const json::Object* members = value.if_object()) {
    if (schema.is_resource && trail.above)
      check_resource(value, structural::path_of(trail), errors);
    for (const auto& [key, member] : *members) {
      const structural::Schema* known = schema.find(key);
      const json::Trail here{.above = &trail, .key = key, .is_map_key = known == schema.others};
      if (known) check_resources(*known, member, here, errors);
    }
  } else if (const json::Array* list = value.if_array(); list && schema.items) {
    std::ptrdiff_t index = 0;
    for (const json::Value& element : *list)
      check_resources(*schema.items, element, {.above = &trail, .index = index++}, errors);
  }
}

}  // namespace tripod::kube::validation
