#include "firmware/claims/objects/object_api.h"

#include <algorithm>

#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

constexpr Duration object_request_timeout = std::chrono::minutes(1);
constexpr int list_page_objects = 20;  // so many of the largest objects fit into one response
constexpr int update_attempts_max = 20;

std::string version_path(const std::string& api_version) {
  return (api_version.contains('/') ? "/apis/" : "/api/") + api_version;
}

/// The header has the form `299 - "text"`.
std::string text_of_warning(std::string_view header) {
  const auto quoted = json::parse(header.substr(std::min(header.find('"'), header.size())));
  return std::string(quoted ? json::as_string(*quoted) : header);
}

}  // namespace

std::string object_path(const ServedKind& kind, std::string_view name_space,
                        std::string_view name) {
  std::string path = version_path(kind.api_version);
  if (kind.is_namespaced && !name_space.empty())
    path += "/namespaces/" + http::percent_encode(name_space);
  path += "/" + kind.resource;
  return name.empty() ? path : path + "/" + http::percent_encode(name);
}

std::string object_path(const PlannedObject& planned) {
  return object_path(planned.kind, kube::namespace_of(planned.saved), kube::name_of(planned.saved));
}

Task<Result<json::Value>> ObjectApi::send_once(std::string request, json::Value body) {
  Bytes text = body.is_null() ? Bytes() : json::serialize(body);
  http::RequestHead head = request_head(request);
  if (head.method == "PATCH") head.headers.set("content-type", "application/apply-patch+yaml");
  const auto response =
      co_await connection_.send(std::move(head), std::move(text), object_request_timeout);
  if (!response && response.error() == ErrorCode::cancelled)
    co_return std::unexpected(response.error());
  if (!response) co_return fail(ErrorCode::unavailable, response.error().message);
  warnings_.clear();
  for (const auto& [name, value] : response->head.headers) {
    if (name == "warning") warnings_.push_back(text_of_warning(value));
  }
  Result<json::Value> document = document_of(*response);
  if (response->head.status >= 500) document.error().code = ErrorCode::unavailable;
  co_return document;
}

Task<Result<json::Value>> ObjectApi::send(std::string request, json::Value body) {
  const MonotonicTime deadline = context_.world.clock.now() + context_.timeout;
  for (bool first = true;; first = false) {
    auto answer = co_await send_once(request, body);
    if (answer || answer.error() != ErrorCode::unavailable || context_.world.clock.now() > deadline)
      co_return answer;
    if (first) context_.progress(answer.error().message + "; retrying");
    CO_TRY(co_await context_.pause());
  }
}

Task<Result<json::Value>> ObjectApi::find(std::string path) {
  auto found = co_await send("GET " + path);
  if (!found && found.error() == ErrorCode::not_found) co_return json::Value();
  co_return found;
}

Task<Result<std::vector<json::Value>>> ObjectApi::list(std::string path) {
  std::vector<json::Value> items;
  for (std::string token;;) {
    const json::Value page = CO_TRY(co_await send(std::format(
        "GET {}?limit={}&continue={}", path, list_page_objects, http::percent_encode(token))));
    // Items of built-in kinds lack their type.
    std::string kind = text_at(page, "kind");
    if (kind.ends_with("List")) kind.erase(kind.rfind("List"));
    const json::Value type =
        json::Object{{"apiVersion", text_at(page, "apiVersion")}, {"kind", kind}};
    for (const json::Value& item : json::items_of(page, "items"))
      json::merge_missing(items.emplace_back(item), type);
    token = text_at(page, "metadata", "continue");
    if (token.empty()) co_return items;
  }
}

Task<Result<json::Value>> ObjectApi::update(std::string path,
                                            std::function<void(json::Value&)> change) {
  for (int attempt = 1;; ++attempt) {
    json::Value stored = CO_TRY(co_await send("GET " + path.substr(0, path.find('?'))));
    json::Value changed = stored;
    change(changed);
    if (json::equal(changed, stored)) co_return stored;
    auto written = co_await send("PUT " + path, std::move(changed));
    if (written || written.error() != ErrorCode::conflict || attempt == update_attempts_max)
      co_return written;
  }
}

Task<Result<std::optional<ServedKind>>> ObjectApi::discover(std::string api_version,
                                                            std::string kind) {
  if (!discovery_.contains(api_version)) {
    json::Value resources = CO_TRY(co_await find(version_path(api_version)));
    discovery_[api_version] = std::move(resources);
  }
  const auto served = json::items_of(discovery_[api_version], "resources");
  const auto name_of = [](const json::Value& resource) { return text_at(resource, "name"); };
  for (const json::Value& each : served) {
    if (text_at(each, "kind") == kind && !name_of(each).contains('/'))
      co_return ServedKind{api_version, name_of(each), json::get_bool(each, "namespaced"),
                           std::ranges::contains(served, name_of(each) + "/status", name_of)};
  }
  co_return std::nullopt;
}

Task<Result<std::optional<ServedKind>>> ObjectApi::find_kind(json::Value type) {
  const std::string kind = text_at(type, "kind");
  const std::string group(kube::kind_of(type).group);
  auto served = CO_TRY(co_await discover(text_at(type, "apiVersion"), kind));
  if (served || group.empty()) co_return served;
  const json::Value versions = CO_TRY(co_await find("/apis/" + group));
  for (const json::Value& version : json::items_of(versions, "versions")) {
    served = CO_TRY(co_await discover(text_at(version, "groupVersion"), kind));
    if (!served) continue;
    const json::Value definition = CO_TRY(co_await find(std::format(
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{}.{}", served->resource, group)));
    if (text_at(definition, "spec", "conversion", "strategy") == "None") co_return served;
  }
  co_return std::nullopt;
}

Task<Result<Destination>> ObjectApi::read_destination(const std::vector<json::Value>* saved) {
  Destination destination;
  std::set<std::pair<std::string, std::string_view>> listed;
  for (const json::Value& object : *saved) {
    const bool is_new = listed.emplace(versioned_kind(object), kube::namespace_of(object)).second;
    if (!is_new) continue;
    const std::optional<ServedKind> kind = CO_TRY(co_await find_kind(object));
    if (!kind) continue;
    destination.kinds[versioned_kind(object)] = *kind;
    const auto existing = CO_TRY(co_await list(object_path(*kind, kube::namespace_of(object))));
    for (const json::Value& each : existing) destination.existing[identity_of(each)] = each;
  }
  destination.addresses.services = CO_TRY(co_await list("/api/v1/services"));
  const auto ranges = CO_TRY(co_await list("/apis/networking.k8s.io/v1/servicecidrs"));
  for (const json::Value& range : ranges) {
    for (const json::Value& text : json::items_of(range, "spec", "cidrs")) {
      if (const auto cidr = kube::parse_cidr(json::as_string(text));
          cidr && !kube::is_deleting(range))
        destination.addresses.cluster_ranges.push_back(*cidr);
    }
  }
  co_return destination;
}

}  // namespace tripod::operations::objects
