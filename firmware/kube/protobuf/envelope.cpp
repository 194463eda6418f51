#include "firmware/kube/protobuf/envelope.h"

#include <format>

#include "firmware/kube/names.h"

namespace tripod::kube::protobuf {

namespace {

constexpr std::string_view magic("k8s\0", 4);

std::unexpected<Error> malformed() {
  return fail(ErrorCode::invalid, "malformed protobuf message");
}

}  // namespace

// runtime.Unknown: {1: {1: apiVersion, 2: kind}, 2: raw, 3: contentEncoding, 4: contentType}.
Result<Envelope> open_envelope(BytesView body) {
  if (!body.starts_with(magic)) {
    return fail(ErrorCode::invalid,
                "provided data does not appear to be a protobuf message, expected prefix "
                "[107 56 115 0]");
  }
  Envelope envelope;
  WireField field;
  Reader reader(body.substr(magic.size()));
  BytesView type_meta;
  while (reader.next(field)) {
    if (field.number > 4) continue;
    if (field.type != WireType::bytes) return malformed();
    if (field.number == 1) type_meta = field.bytes;
    if (field.number == 2) envelope.raw = field.bytes;
    if (field.number == 3 && !field.bytes.empty())
      return fail(ErrorCode::invalid, "content encoding of a protobuf body is not supported");
  }
  Reader meta(type_meta);
  while (meta.next(field)) {
    if (field.number > 2) continue;
    if (field.type != WireType::bytes) return malformed();
    (field.number == 1 ? envelope.api_version : envelope.kind) = field.bytes;
  }
  if (!reader.ok() || !meta.ok()) return malformed();
  return envelope;
}

std::size_t begin_envelope(Writer& out, std::string_view api_version, std::string_view kind) {
  out.raw(magic);
  const std::size_t type_meta = out.open(1);
  out.bytes(1, api_version);
  out.bytes(2, kind);
  out.close(type_meta);
  return out.open(2);
}

void end_envelope(Writer& out, std::size_t begun) {
  out.close(begun);
  out.bytes(3, {});
  out.bytes(4, {});
}

Result<const schema::Type*> type_of(std::string_view api_version, std::string_view kind) {
  // The one old version that clients may still send; its fields are those of policy/v1.
  if (api_version == "policy/v1beta1" && kind == "Eviction") api_version = "policy/v1";
  const GroupVersion version = parse_group_version(api_version);
  const schema::Type* type = schema::find_type(version.group, version.version, kind);
  if (!type) type = schema::find_type("meta.k8s.io", "v1", kind);
  if (type && type->is_kind) return type;
  return fail(ErrorCode::invalid, std::format("no kind {} is registered for version {}",
                                              go_quote(kind), go_quote(api_version)));
}

}  // namespace tripod::kube::protobuf
