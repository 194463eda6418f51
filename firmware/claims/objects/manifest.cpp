#include "firmware/claims/objects/manifest.h"

#include <algorithm>
#include <cctype>

#include "firmware/admin/errors.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

constexpr std::size_t manifest_objects_max = 500;

/// Likely causes of an error, by what the text contains.
constexpr std::pair<std::string_view, std::string_view> paste_hints[] = {
    {"\u00a0", "the text has no-break spaces, which do not indent"},
    {"\n\t", "the text has tabs, but YAML indents with spaces"},
    {"```", "remove Markdown's lines of three backticks"},
    {"{{", "if this is a chart's template, install it with Helm"}};

/// It becomes a part of a request's path.
bool is_api_version(std::string_view text) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '/';
  };
  return std::ranges::all_of(text, is_allowed) && std::ranges::count(text, '/') <= 1;
}

Result<> add_manifest_object(json::Value object, std::vector<json::Value>& objects) {
  const std::size_t number = objects.size() + 1;
  const std::string kind(json::get_string(object, "kind"));
  const std::string_view version = json::get_string(object, "apiVersion");
  if (kind.empty() && json::get_object(object, "services") != nullptr)
    return refuse({.remedies = {remedy::external(
                       "read docs/how-to/compose.md",
                       "follow the manual's page \"Turn a Compose file into a manifest\"")}},
                  "a Compose file is no manifest");
  if (kind.empty() || version.empty())
    return refuse("object {} needs an apiVersion and a kind; the values of a chart are no manifest",
                  number);
  if (!is_api_version(version))
    return refuse("object {} has the apiVersion \"{}\"; expected one such as apps/v1", number,
                  version);
  if (kind.ends_with("List") && json::get_array(object, "items") != nullptr) {
    for (const json::Value& item : json::items_of(object, "items"))
      TRY(add_manifest_object(item, objects));
    return {};
  }
  if (version.starts_with("kustomize.config.k8s.io/"))
    return refuse("object {} is an input of Kustomize; deploy what Kustomize builds from it",
                  number);
  if (kube::name_of(object).empty())
    return refuse("object {} ({}) needs a string as metadata.name", number, kind);
  const json::Value* name_space = json::find(object, "metadata", "namespace");
  if (name_space != nullptr && !name_space->is_string() && !name_space->is_null())
    return refuse("object {} ({}) needs a string as metadata.namespace", number, kind);
  if (number > manifest_objects_max)
    return refuse("the manifest has more than {} objects", manifest_objects_max);
  for (const char* field :
       {"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"})
    json::erase(object, {"metadata", field});
  objects.push_back(std::move(object));
  return {};
}

Result<std::vector<json::Value>> parse_manifest(std::string_view text) {
  auto documents = yaml::parse_all(text, {.bytes_max = manifest_bytes_max});
  if (!documents) return wrap("the manifest cannot be read", documents.error());
  std::vector<json::Value> objects;
  for (yaml::Document& document : *documents) {
    if (!document.duplicates.empty())
      return refuse(
          "a key appears twice; a line of three hyphens may be missing between two "
          "objects: {}",
          document.duplicates);
    if (!document.value.is_null()) TRY(add_manifest_object(std::move(document.value), objects));
  }
  if (objects.empty()) return refuse("the manifest has no objects");
  return objects;
}

}  // namespace

Result<std::vector<json::Value>> read_manifest(std::string_view text) {
  auto objects = parse_manifest(text);
  for (const auto& [pattern, hint] : paste_hints) {
    if (!objects && text.contains(pattern)) objects.error().message += std::format("; {}", hint);
  }
  return objects;
}

}  // namespace tripod::operations
