#include "firmware/apiserver/webhooks/conversions.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/webhooks/review.h"
#include "firmware/kube/object.h"
#include "firmware/kube/structural/schema.h"
#include "platform/base/check.h"

namespace tripod::apiserver::webhooks {

namespace {

constexpr std::chrono::seconds patience{30};  // as upstream
constexpr std::size_t review_bytes_max = 128 * 1024;
constexpr std::size_t answer_bytes_max = 16 * 1024 * 1024;  // of all objects of one list
constexpr std::size_t remembered_bytes_max = 1024 * 1024;
constexpr Duration remembered_for = std::chrono::seconds(5);

const kube::structural::Structure& structure_of(const Resource& row) {
  return *row.type().structure;
}

/// Whether it is an object of the row's kind, in another version.
bool differs(const Resource& row, const json::Value& object) {
  const kube::GroupVersionKind kind = kube::kind_of(object);
  return kind.group_kind() == row.kind.group_kind() && kind.version != row.kind.version;
}

/// The same, by the field that the rows of such kinds have for that.
bool differs(const Resource& row, const StoredObject& object) {
  const auto field = std::ranges::find(row.fields, "apiVersion", &SelectableField::path);
  const auto index = static_cast<std::size_t>(field - row.fields.begin());
  return index < object.fields.size() &&
         object.fields[index] != row.kind.group_version().to_string();
}

/// As upstream answers with an error that is no Status.
std::unexpected<kube::StatusError> failed(const kube::GroupVersionKind& kind,
                                          std::string_view why) {
  return std::unexpected(
      kube::errors::generic(500, {},
                            std::format("conversion webhook for {}/{}, Kind={} {}", kind.group,
                                        kind.version, kind.kind, why)));
}

kube::StatusError given_up() {
  return kube::errors::timeout("request was cancelled");
}

}  // namespace

bool Conversions::are_needed(const Resource& row) {
  const kube::schema::Type* type = row.schema;  // built-in kinds have none of their own
  return type && type->structure && type->structure->asks_webhook();
}

Task<kube::Outcome<std::vector<json::Value>>> Conversions::convert(
    const Resource* row, std::vector<json::Value> objects) {
  const kube::schema::Type* type = &row->type();
  const json::Value* conversion = structure_of(*row).conversion;
  const json::Value* client_config = json::find(*conversion, "clientConfig");
  const kube::GroupVersionKind kind = kube::kind_of(objects.front());
  if (!client_config) co_return failed(kind, "failed: it has no clientConfig");
  const ClientConfig config(*client_config);
  const std::string uid =
      std::format("{:016x}{:016x}", world_.entropy.next(), world_.entropy.next());
  Bytes review = co_await async::run_on(
      world_.crypto_lane, [&] { return ask_to_convert(*conversion, *type, uid, objects); });
  const auto answer = co_await client_.ask(&config, std::move(review), patience);
  if (!answer && answer.error() == ErrorCode::cancelled) co_return std::unexpected(given_up());
  if (!answer) co_return failed(kind, "failed: " + answer.error().message);
  auto converted = co_await async::run_on(world_.crypto_lane, [&] {
    return read_converted(*conversion, *type, uid, objects, *answer);
  });
  if (!converted) co_return failed(kind, converted.error().message);
  co_return std::move(*converted);
}

Task<kube::Outcome<>> Conversions::bring(const Resource* row, std::vector<json::Value*> objects) {
  if (!are_needed(*row)) co_return kube::Outcome<>{};
  std::erase_if(objects, [row](const json::Value* each) { return !differs(*row, *each); });
  if (objects.empty()) co_return kube::Outcome<>{};
  std::vector<json::Value> originals;
  for (const json::Value* each : objects) originals.push_back(*each);
  auto converted = CO_TRY(co_await convert(row, std::move(originals)));
  for (std::size_t i = 0; i < objects.size(); ++i) *objects[i] = std::move(converted[i]);
  co_return kube::Outcome<>{};
}

Task<kube::Outcome<std::vector<ObjectRef>>> Conversions::convert(const Resource* row,
                                                                 std::vector<ObjectRef> objects) {
  auto originals = co_await async::run_on(world_.crypto_lane, [&objects] {
    std::vector<json::Value> parsed;
    for (const ObjectRef& object : objects) {
      auto document = json::parse(*object->json.read());
      CHECK(document.has_value());
      parsed.push_back(std::move(*document));
    }
    return parsed;
  });
  auto converted = CO_TRY(co_await convert(row, std::move(originals)));
  co_return co_await async::run_on(world_.crypto_lane, [&] {
    std::vector<ObjectRef> made;
    for (std::size_t i = 0; i < objects.size(); ++i)
      made.push_back(make_object(*row, std::move(converted[i]), objects[i]->revision));
    return made;
  });
}

void Conversions::forget_first() {
  const auto known = known_.find(order_.front().key);
  bytes_ -= known->second->cost_bytes();
  known_.erase(known);
  order_.pop_front();
}

void Conversions::remember(Key key, const ObjectRef& converted) {
  known_[key] = converted;
  bytes_ += converted->cost_bytes();
  order_.push_back({std::move(key), world_.clock.now() + remembered_for});
  while (bytes_ > remembered_bytes_max) forget_first();
}

Task<kube::Outcome<>> Conversions::convert_places(const Resource* row,
                                                  std::vector<ObjectRef*> places) {
  std::vector<ObjectRef> objects;
  for (const ObjectRef* place : places) objects.push_back(*place);
  const auto converted = co_await convert(row, objects);
  for (std::size_t i = 0; i < places.size(); ++i) {
    Key key(objects[i], structure_of(*row).definition, row->kind.version);
    if (converted) {
      *places[i] = (*converted)[i];
      remember(std::move(key), *places[i]);
    } else {
      known_.erase(key);  // others ask for themselves
    }
  }
  answered_.notify();
  if (!converted) co_return std::unexpected(converted.error());
  co_return kube::Outcome<>{};
}

Task<kube::Outcome<>> Conversions::bring(const Resource* row, std::vector<ObjectRef>* objects) {
  if (!are_needed(*row)) co_return kube::Outcome<>{};
  while (!order_.empty() && order_.front().until <= world_.clock.now()) forget_first();
  std::size_t all_bytes = 0;
  std::size_t next = 0;  // all before it are done
  while (true) {
    while (next < objects->size() && !differs(*row, *(*objects)[next])) ++next;
    if (next == objects->size()) co_return kube::Outcome<>{};
    if (all_bytes > answer_bytes_max) {
      co_return std::unexpected(kube::errors::too_large(
          "the webhook would have to convert too many objects at once: list them in parts, with "
          "limit"));
    }
    std::vector<ObjectRef*> mine;
    std::size_t bytes = 0;
    for (std::size_t i = next; i < objects->size() && bytes < review_bytes_max; ++i) {
      ObjectRef& object = (*objects)[i];
      if (!differs(*row, *object)) continue;
      const auto [known, is_new] = known_.try_emplace(
          Key(object, structure_of(*row).definition, std::string(row->kind.version)));
      if (is_new) {
        mine.push_back(&object);
        bytes += object->json.size();
      } else if (known->second) {
        object = ObjectRef(known->second);
      }
    }
    if (!mine.empty()) {
      all_bytes += bytes;
      CO_TRY(co_await convert_places(row, std::move(mine)));
    } else if (differs(*row, *(*objects)[next]) && !co_await answered_.wait()) {
      co_return std::unexpected(given_up());
    }
  }
}

std::optional<json::Value> OtherVersions::find(const Resource& row, const json::Value& object) {
  if (!json::find(object, "metadata")) {  // it is empty: upstream does not ask then, either
    json::Value same = object;
    json::set(same, {"apiVersion"}, json::Value(row.kind.group_version().to_string()));
    return same;
  }
  for (const Known& known : known_) {
    if (known.row != &row || !json::equal(known.object, object)) continue;
    if (known.converted.is_null()) return std::nullopt;
    return known.converted;
  }
  lacking_.push_back({&row, object});
  return std::nullopt;
}

Task<kube::Outcome<>> OtherVersions::learn(Conversions* conversions) {
  kube::Outcome<> outcome;
  for (Known& lacking : std::exchange(lacking_, {})) {
    json::Value converted = lacking.object;
    auto done = co_await conversions->bring(lacking.row, {&converted});
    if (done) lacking.converted = std::move(converted);
    if (!done) outcome = std::move(done);
    known_.push_back(std::move(lacking));
  }
  co_return outcome;
}

}  // namespace tripod::apiserver::webhooks
