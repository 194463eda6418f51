// The body of a request, as protobuf or as JSON, becomes a document of its kind or an error. What
// became one can be written as protobuf, and that reads back the same.

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/decode/outline.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "firmware/kube/schema/schema.h"
#include "platform/base/check.h"

namespace {

using namespace tripod;
using namespace tripod::kube;

void well_formed(const json::Value& value) {
  const std::string text = json::serialize(value);
  auto again = json::parse(text, {.depth_max = 200, .bytes_max = std::size_t{1} << 26});
  CHECK(again.has_value(), again ? "" : again.error().message);
}

/// Written and read once, a document has the one form that protobuf gives it.
void same_as_protobuf(const schema::Type& type, const json::Value& value) {
  constexpr protobuf::Limits wide{.depth_max = 200, .bytes_max = std::size_t{1} << 26};
  auto written = protobuf::encode(type, value);
  CHECK(written.has_value(), written ? "" : written.error().message);
  auto read = protobuf::decode(*written, &type, wide);
  CHECK(read.has_value(), read ? "" : read.error().message);
  auto again = protobuf::encode(type, *read);
  CHECK(again.has_value() && *again == *written, json::serialize(value));
}

/// What has an outline is what reading and writing it would give.
void outline_holds(const schema::Type& type, BytesView text) {
  if (!Outline::of(type, text)) return;
  auto value = json::parse(text);
  CHECK(value && conform(type, *value) && json::serialize(*value) == text, text);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView body(reinterpret_cast<const char*>(data), size);
  constexpr protobuf::Limits small{.depth_max = 20, .bytes_max = 16384, .values_max = 2000};
  if (auto value = protobuf::decode(body, nullptr, small)) well_formed(*value);
  const schema::Type* types[] = {
      &schema::must_find_type("", "v1", "Pod"), &schema::must_find_type("apps", "v1", "Deployment"),
      &schema::must_find_type("apiextensions.k8s.io", "v1", "CustomResourceDefinition")};
  for (const schema::Type* type : types) {
    if (auto value = protobuf::decode_message(*type, body, small)) well_formed(*value);
    outline_holds(*type, body);
    for (const auto strictness : {FieldValidation::strict, FieldValidation::warn}) {
      auto decoded = decode(*type, body, strictness, {.depth_max = 20, .bytes_max = 16384});
      if (!decoded) continue;
      well_formed(decoded->object);
      outline_holds(*type, json::serialize(decoded->object));
      same_as_protobuf(*type, decoded->object);
    }
  }
  return 0;
}
