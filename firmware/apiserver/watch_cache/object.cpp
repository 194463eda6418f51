#include "firmware/apiserver/watch_cache/object.h"

#include <algorithm>
#include <format>

#include "firmware/kube/decode/outline.h"
#include "firmware/kube/object.h"
#include "platform/base/check.h"
#include "platform/base/concat.h"
#include "platform/base/shrink.h"
#include "platform/json/skim.h"

namespace tripod::apiserver {

namespace {

/// As a selector sees a value; empty: as if there were none.
std::string text_at(const json::Value& document, std::string_view path) {
  const json::Value* value = value_at(document, path);
  if (!value) return {};
  if (value->is_bool()) return value->get_bool() ? "true" : "false";
  if (const auto number = json::as_int(*value)) return std::to_string(*number);
  return std::string(json::as_string(*value));
}

std::string text_at(const kube::Outline& outline, std::string_view path) {
  const BytesView value = outline.at(path);
  if (value.empty() || std::string_view("{[n").contains(value.front())) return {};
  return value.front() == '"' ? outline.string_at(path) : std::string(value);
}

template <typename Object>
std::string field_value(const Object& object, const SelectableField& field) {
  for (std::string_view path : {field.path, field.else_path, field.last_path}) {
    if (path.empty()) continue;
    if (std::string text = text_at(object, path); !text.empty()) return text;
  }
  switch (field.type) {
    case SelectableField::Type::boolean: return "false";
    case SelectableField::Type::number: return "0";
    case SelectableField::Type::text: return {};
  }
  return {};
}

/// Further down than an outline goes.
bool lies_deep(const SelectableField& field) {
  const auto is_deep = [](std::string_view path) { return path.find('.') != path.rfind('.'); };
  return is_deep(field.path) || is_deep(field.else_path) || is_deep(field.last_path);
}

/// What make_object() would make of the value, without a document. Null: that needs one.
ObjectRef take_as_it_is(const Codec& codec, const Resource& resource,
                        const etcd::KeyValue& stored) {
  if (std::ranges::any_of(resource.fields, lies_deep)) return nullptr;
  const auto outline = codec.outline(resource, stored.key, stored.value);
  if (!outline || !outline->at("metadata.resourceVersion").empty()) return nullptr;
  auto object = std::make_shared<StoredObject>();
  object->name = outline->string_at("metadata.name");
  object->name_space = outline->string_at("metadata.namespace");
  object->revision = stored.mod_revision;
  json::Skimmer labels(outline->at("metadata.labels"));
  std::vector<std::pair<std::string, std::string>> pairs;
  labels.object([&](std::string_view key) {
    pairs.emplace_back(json::unescaped(key), json::unescaped(*labels.string()));
    return true;
  });
  object->labels = kube::Labels(std::move(pairs));
  object->fields.reserve(resource.fields.size());
  for (const SelectableField& field : resource.fields)
    object->fields.push_back(field_value(*outline, field));
  const BytesView text = stored.value;
  const auto brace = static_cast<std::size_t>(&outline->at("metadata").back() - text.data());
  object->json =
      CompressibleText(concat({text.substr(0, brace), R"(,"resourceVersion":")",
                               std::to_string(stored.mod_revision), "\"", text.substr(brace)}));
  return object;
}

}  // namespace

std::size_t StoredObject::cost_bytes() const {
  constexpr std::size_t overhead_bytes = 256;
  std::size_t bytes = overhead_bytes + json.size() + labels.bytes();
  for (const std::string& field : fields) bytes += field.size();
  return bytes;
}

bool Selection::may_have_key(const Resource& resource, std::string_view key) const {
  if (resource.namespaced) {
    const std::size_t slash = key.find('/');
    if (!name_space.empty() && key.substr(0, slash) != name_space) return false;
    key.remove_prefix(slash + 1);
  }
  return name.empty() || key == name;
}

bool Selection::matches(const Resource& resource, const StoredObject& object) const {
  if (!name_space.empty() && object.name_space != name_space) return false;
  if (!name.empty() && object.name != name) return false;
  const auto label_of = [&](std::string_view key) { return object.labels.get(key); };
  if (!labels.everything() && !labels.matches_by(label_of)) return false;
  if (fields.everything()) return true;
  return fields.matches_by([&](std::string_view field) -> std::string_view {
    if (field == "metadata.name") return object.name;
    if (field == "metadata.namespace") return object.name_space;
    for (std::size_t i = 0; i < resource.fields.size() && i < object.fields.size(); ++i) {
      if (resource.fields[i].path == field) return object.fields[i];
    }
    return {};
  });
}

kube::Outcome<> check_fields(const Resource& resource, const kube::FieldSelector& selector) {
  const bool offers = !std::ranges::all_of(resource.fields, &SelectableField::hidden);
  for (const auto& term : selector.terms()) {
    const bool known = term.field == "metadata.name" ||
                       (term.field == "metadata.namespace" && (resource.namespaced || !offers)) ||
                       std::ranges::any_of(resource.fields, [&](const auto& field) {
                         return field.path == term.field && !field.hidden;
                       });
    if (!known) {
      return std::unexpected(kube::errors::bad_request(
          offers ? std::format("field label not supported: {}", term.field)
                 : std::format("{} is not a known field selector: only \"metadata.name\", "
                               "\"metadata.namespace\"",
                               kube::go_quote(term.field))));
    }
  }
  return {};
}

ObjectRef make_object(const Resource& resource, json::Value document, etcd::Revision revision) {
  auto object = std::make_shared<StoredObject>();
  object->name = kube::name_of(document);
  object->name_space = kube::namespace_of(document);
  object->revision = revision;
  json::set(document, {"metadata", "resourceVersion"}, json::Value(std::to_string(revision)));
  object->labels = kube::Labels(json::get_object(document, "metadata", "labels"));
  object->fields.reserve(resource.fields.size());
  for (const SelectableField& field : resource.fields)
    object->fields.push_back(field_value(document, field));
  Bytes text = json::serialize(document);
  shrink(text);
  object->json = CompressibleText(std::move(text));
  return object;
}

Result<ObjectRef> decode_object(const Codec& codec, const Resource& resource,
                                const etcd::KeyValue& stored) {
  ObjectRef object = take_as_it_is(codec, resource, stored);
  if (!object) {
    json::Arena arena;
    object =
        make_object(resource, TRY(codec.open(resource, stored.key, stored.value, &arena)).object,
                    stored.mod_revision);
  }
  // What we write may be longer than what was read (1e20), and must be readable again.
  constexpr std::size_t revision_digits_max = 20;
  if (object->json.size() + revision_digits_max > json::Limits().bytes_max) {
    return fail(ErrorCode::too_large, std::format("{} bytes of JSON", object->json.size()));
  }
  return object;
}

ObjectRef at_revision(const StoredObject& object, etcd::Revision revision) {
  const auto contents = object.json.read();
  const BytesView text = *contents;
  const BytesView version = json::find_text(text, {"metadata", "resourceVersion"});
  CHECK(!version.empty());
  const auto start = static_cast<std::size_t>(version.data() - text.data());
  auto moved = std::make_shared<StoredObject>(object);
  moved->revision = revision;
  moved->json = CompressibleText(concat({text.substr(0, start), "\"", std::to_string(revision),
                                         "\"", text.substr(start + version.size())}));
  return moved;
}

}  // namespace tripod::apiserver
