#include "firmware/apiserver/webhooks/review.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/request/texts.h"
#include "firmware/apiserver/webhooks/client.h"
#include "firmware/kube/decode/decode.h"
#include "firmware/kube/object.h"
#include "firmware/kube/validation/validation.h"

namespace tripod::apiserver::webhooks {

namespace {

std::unexpected<Error> wrong(std::string message) {
  return fail(ErrorCode::invalid, std::move(message));
}

/// What the answer has, if it is one to that question.
Result<const json::Array*> objects_in(const json::Value& review, std::string_view version,
                                      std::string_view uid) {
  const bool is_strict = version == "v1";
  const kube::GroupVersionKind found = kube::kind_of(review);
  if (const kube::GroupVersionKind expected{"apiextensions.k8s.io", version, "ConversionReview"};
      is_strict && found != expected) {
    return wrong(std::format(
        "failed: expected webhook response of {}/{}, Kind={}, got {}/{}, Kind={}", expected.group,
        expected.version, expected.kind, found.group, found.version, found.kind));
  }
  const json::Value* response = json::find(review, "response");
  if (!response || !response->is_object()) return wrong("failed: no response provided");
  if (const std::string_view said = json::get_string(*response, "uid"); is_strict && said != uid) {
    return wrong(std::format("failed: expected response.uid={}, got {}", kube::go_quote(uid),
                             kube::go_quote(said)));
  }
  if (const std::string_view status = json::get_string(*response, "result", "status");
      status != "Success") {
    const std::string_view why = json::get_string(*response, "result", "message");
    return wrong(why.empty()
                     ? std::format("failed: response.result.status was '{}', not 'Success'", status)
                     : std::format("failed: {}", why));
  }
  static const json::Array none;
  const json::Array* objects = json::get_array(*response, "convertedObjects");
  return objects ? objects : &none;
}

/// It is still the same object.
Result<> check_identity(const json::Value& object, const json::Value& converted) {
  constexpr std::pair<std::string_view, std::string_view> parts[] = {
      {"name", "name"}, {"namespace", "namespace"}, {"uid", "UID"}};
  for (const auto& [key, name] : parts) {
    const std::string_view before = json::get_string(object, "metadata", key);
    const std::string_view after = json::get_string(converted, "metadata", key);
    if (before != after) {
      return wrong(std::format("returned invalid object: must have the same {}: {} != {}", name,
                               before, after));
    }
  }
  return {};
}

/// Labels and annotations are the webhook's, the rest is the server's.
Result<> settle_metadata(const kube::schema::Type& type, const json::Value& object,
                         json::Value& converted) {
  if (!json::get_object(converted, "metadata"))
    return wrong("returned invalid metadata: missing metadata in converted object");
  const json::Value* own = json::find(object, "metadata");  // a new object may come without
  json::Value metadata = own ? *own : json::Value(json::Object());
  bool changed = false;
  for (const std::string_view key : {"labels", "annotations"}) {
    const json::Value* said = json::find(converted, "metadata", key);
    changed = changed || !json::equal_semantic(said, json::find(metadata, key));
    if (!said || said->is_null()) {
      json::erase(metadata, {key});
    } else {
      json::set(metadata, {key}, *said);
    }
  }
  json::set(converted, {"metadata"}, std::move(metadata));
  // Pruned, but without the defaults of the new version: only a request or a read adds those.
  std::vector<std::string> unknown;
  if (auto fits = kube::conform(type, converted, unknown); !fits)
    return wrong("returned invalid object: " + fits.error().message);
  if (!changed) return {};
  const bool namespaced = !kube::namespace_of(object).empty();
  const kube::FieldErrors errors = kube::validate_object_meta(converted, namespaced, type);
  if (errors.empty()) return {};
  return wrong("returned invalid metadata: " + errors.front().to_string());
}

}  // namespace

Bytes ask_to_convert(const json::Value& conversion, const kube::schema::Type& wanted,
                     std::string_view uid, std::span<const json::Value> objects) {
  Bytes text = std::format(
      R"({{"kind":"ConversionReview","apiVersion":"apiextensions.k8s.io/{}","request":{{)"
      R"("uid":"{}","desiredAPIVersion":"{}","objects":[)",
      review_version(conversion, "conversionReviewVersions"), uid,
      wanted.gvk().group_version().to_string());
  for (const json::Value& object : objects) {
    json::serialize_to(text, object);
    text += ',';
  }
  text.back() = ']';
  return text + "}}";
}

Result<std::vector<json::Value>> read_converted(const json::Value& conversion,
                                                const kube::schema::Type& wanted,
                                                std::string_view uid,
                                                std::span<const json::Value> objects,
                                                BytesView answer) {
  constexpr std::size_t levels_above = 3;  // the review, its response, the list of objects
  const auto review = json::parse(answer, {.depth_max = json::Limits().depth_max + levels_above});
  if (!review) return wrong("failed: " + review.error().message);
  const json::Array* found =
      TRY(objects_in(*review, review_version(conversion, "conversionReviewVersions"), uid));
  if (found->size() != objects.size()) {
    return wrong(std::format("returned {} objects, expected {}", found->size(), objects.size()));
  }
  std::vector<json::Value> converted(found->begin(), found->end());
  const kube::GroupVersionKind expected = wanted.gvk();
  for (std::size_t i = 0; i < objects.size(); ++i) {
    const kube::GroupVersionKind kind = kube::kind_of(converted[i]);
    if (kind.group_version() != expected.group_version()) {
      return wrong(std::format(
          "returned invalid object at index {}: invalid groupVersion (expected {}, received {})", i,
          expected.group_version().to_string(), kind.group_version().to_string()));
    }
    if (kind.kind != expected.kind) {
      return wrong(std::format(
          "returned invalid object at index {}: invalid kind (expected {}, received {})", i,
          expected.kind, kind.kind));
    }
    TRY(check_identity(objects[i], converted[i]));
    TRY(settle_metadata(wanted, objects[i], converted[i]));
  }
  return converted;
}

}  // namespace tripod::apiserver::webhooks
