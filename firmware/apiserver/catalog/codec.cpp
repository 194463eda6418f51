#include "firmware/apiserver/catalog/codec.h"

#include <format>

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/object.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "platform/base/shrink.h"

namespace tripod::apiserver {

namespace {

constexpr std::size_t usual_bytes = 8192;
constexpr BytesView protobuf_magic("k8s\0", 4);
constexpr kube::GroupResource secrets{"", "secrets"};

/// An object as etcd has it: its metadata lack what only answers carry.
void append_stored(Bytes& out, const json::Object& object, bool is_metadata = false) {
  char separator = '{';
  for (const auto& [name, value] : object) {
    if (is_metadata && (name == "resourceVersion" || name == "selfLink")) continue;
    out += std::exchange(separator, ',');
    json::serialize_string_to(out, {name.data(), name.size()});
    out += ':';
    const bool has_metadata = !is_metadata && name == "metadata" && value.is_object();
    if (has_metadata) {
      append_stored(out, value.get_object(), true);
    } else {
      json::serialize_to(out, value);
    }
  }
  if (separator == '{') out += '{';
  out += '}';
}

}  // namespace

Result<Codec::Opened> Codec::open(const Resource& resource, BytesView key, BytesView value,
                                  json::Storage storage) const {
  const Resource& row = resource.stored();
  const auto plain = TRY(encryption_.open(row.group_resource(), key, value));
  json::Value object =
      TRY(plain.text.starts_with(protobuf_magic) ? kube::protobuf::decode(plain.text)
                                                 : json::parse(plain.text, {}, std::move(storage)));
  if (!object.is_object()) return fail(ErrorCode::corrupt, "it is no JSON object");
  const kube::GroupVersionKind found = kube::kind_of(object);
  if (found.kind != row.kind.kind || found.group != row.kind.group) {
    return fail(ErrorCode::corrupt,
                std::format("expected a {}, found kind {} of apiVersion {}",
                            row.kind.group_kind().to_string(), kube::go_quote(found.kind),
                            kube::go_quote(json::get_string(object, "apiVersion"))));
  }
  // Only custom kinds, which have a schema of their own, change their storage version.
  const bool stale = plain.stale || (row.schema && found.version != row.kind.version);
  TRY(kube::conform(row.type(), object));
  if (key != row.key(kube::namespace_of(object), kube::name_of(object))) {
    return fail(ErrorCode::corrupt,
                std::format("it is {} by its metadata", kube::go_quote(kube::key_of(object))));
  }
  if (kube::uid_of(object).empty()) return fail(ErrorCode::corrupt, "metadata.uid is missing");
  return Opened{std::move(object), stale};
}

std::optional<kube::Outline> Codec::outline(const Resource& resource, BytesView key,
                                            BytesView value) const {
  const Resource& row = resource.stored();
  if (encrypts(row) || value.size() > json::Limits().bytes_max) return std::nullopt;
  auto outline = kube::Outline::of(row.type(), value);
  const bool is_its =
      outline && outline->string_at("kind") == row.kind.kind &&
      outline->string_at("apiVersion") == row.kind.group_version().to_string() &&
      !outline->at("metadata.uid").empty() &&
      key == row.key(outline->string_at("metadata.namespace"), outline->string_at("metadata.name"));
  if (!is_its) outline.reset();
  return outline;
}

Bytes Codec::seal(const Resource& resource, const json::Value& original) const {
  json::Arena arena;
  std::optional<json::Value> converted;
  if (resource.to_storage) resource.to_stored(converted.emplace(original, &arena));
  const json::Value& object = converted ? *converted : original;
  const Resource& row = resource.stored();
  const Bytes key = row.key(kube::namespace_of(object), kube::name_of(object));
  Bytes text;
  text.reserve(usual_bytes);
  append_stored(text, object.get_object());
  shrink(text);
  return encryption_.seal(row.group_resource(), key, std::move(text), entropy_);
}

Result<Encryption::Opened> Codec::open_secret(BytesView key, BytesView value) const {
  if (Encryption::is_sealed(value)) return encryption_.open(secrets, key, value);
  // From before there were keys, whatever the providers of Secrets are now.
  const bool stale = Encryption::is_sealed(seal_secret(key, {}));
  return Encryption::Opened{Bytes(value), stale};
}

Bytes Codec::seal_secret(BytesView key, Bytes text) const {
  return encryption_.seal(secrets, key, std::move(text), entropy_);
}

kube::StatusError corrupt_object(BytesView key, const Error& why) {
  return kube::errors::internal_error(std::format(
      "StorageError: corrupt object, Code: 7, Key: {}, ResourceVersion: 0, AdditionalErrorMsg: {}",
      key, why.message));
}

kube::StatusError unreadable_list(const Resource& resource, BytesView key) {
  return kube::errors::generic(
      500, "StorageReadError",
      std::format("failed to read one or more {} from the storage: StorageError: corrupt object, "
                  "Code: 7, Key: {}",
                  resource.group_resource().to_string(), key));
}

}  // namespace tripod::apiserver
