#include "firmware/claims/objects/discovery.h"

#include <algorithm>

#include "platform/json/items.h"

namespace tripod::operations::objects {
namespace {

Task<Result<json::Value>> read_discovery(kube::Client client, std::string path) {
  auto found = co_await client.get_raw(std::move(path));
  if (!found && found.error().is_not_found()) co_return json::Value();
  co_return found;
}

}  // namespace

Task<Result<json::Value>> read_resource_list(kube::Client client, std::string api_version) {
  const ServedKind any{.api_version = std::move(api_version), .plural = {}};
  return read_discovery(std::move(client),
                        kube::discovery_path(any.resource().group, any.resource().version));
}

Task<Result<std::optional<ServedKind>>> ServedKinds::find_exact(std::string api_version,
                                                                std::string kind) {
  if (!resources_.contains(api_version)) {
    json::Value list = CO_TRY(co_await read_resource_list(client_, api_version));
    resources_[api_version] = std::move(list);
  }
  const auto served = json::items_of(resources_[api_version], "resources");
  const auto name_of = [](const json::Value& resource) { return text_at(resource, "name"); };
  for (const json::Value& each : served) {
    if (text_at(each, "kind") == kind && !name_of(each).contains('/'))
      co_return ServedKind{
          .api_version = api_version,
          .plural = name_of(each),
          .is_namespaced = json::get_bool(each, "namespaced"),
          .has_status = std::ranges::contains(served, name_of(each) + "/status", name_of),
          .kind = kind};
  }
  co_return std::nullopt;
}

Task<Result<std::optional<ServedKind>>> ServedKinds::find(json::Value type) {
  const std::string kind = text_at(type, "kind");
  const std::string group(kube::kind_of(type).group);
  auto served = CO_TRY(co_await find_exact(text_at(type, "apiVersion"), kind));
  if (served || group.empty()) co_return served;
  const json::Value versions =
      CO_TRY(co_await read_discovery(client_, kube::discovery_path(group)));
  for (const json::Value& version : json::items_of(versions, "versions")) {
    served = CO_TRY(co_await find_exact(text_at(version, "groupVersion"), kind));
    if (!served) continue;
    const json::Value definition = CO_TRY(co_await find_object(
        client_, resources::definitions, "", served->resource().group_resource()));
    if (text_at(definition, "spec", "conversion", "strategy") == "None") co_return served;
  }
  co_return std::nullopt;
}

Task<Result<std::vector<json::Value>>> list_all(kube::Client client,
                                                std::span<const kube::Resource> kinds,
                                                std::string ns) {
  std::vector<json::Value> all;
  for (const kube::Resource& kind : kinds) {
    json::Array items = CO_TRY(co_await list_objects(client, kind, kind.namespaced ? ns : ""));
    std::ranges::move(items, std::back_inserter(all));
  }
  co_return all;
}

Task<Result<std::vector<json::Value>>> list_all(kube::Client client, kube::Resource kind,
                                                std::string ns) {
  co_return co_await list_all(std::move(client), std::span(&kind, 1), std::move(ns));
}

Task<Result<json::Value>> find_stored(kube::Client client, ServedKind kind,
                                      const json::Value* object) {
  const std::string ns(kind.is_namespaced ? kube::namespace_of(*object) : "");
  co_return co_await find_object(std::move(client), kind.resource(), ns,
                                 std::string(kube::name_of(*object)));
}

Task<Result<Destination>> read_destination(kube::Client client,
                                           const std::vector<json::Value>* saved) {
  ServedKinds kinds(client);
  Destination destination;
  std::set<std::pair<std::string, std::string_view>> listed;
  for (const json::Value& object : *saved) {
    const bool is_new = listed.emplace(versioned_kind(object), kube::namespace_of(object)).second;
    if (!is_new) continue;
    const std::optional<ServedKind> kind = CO_TRY(co_await kinds.find(object));
    if (!kind) continue;
    destination.kinds[versioned_kind(object)] = *kind;
    if (const kube::Resource resource = kind->resource();
        resource.group.contains('.') && !destination.definitions.contains(kind_name(object))) {
      json::Value definition = CO_TRY(
          co_await find_object(client, resources::definitions, "", resource.group_resource()));
      if (!definition.is_null()) destination.definitions[kind_name(object)] = std::move(definition);
    }
    const auto existing = CO_TRY(
        co_await list_all(client, kind->resource(), std::string(kube::namespace_of(object))));
    for (const json::Value& each : existing) destination.existing[identity_of(each)] = each;
  }
  destination.addresses.services = CO_TRY(co_await list_all(client, resources::services));
  const auto ranges = CO_TRY(co_await list_objects(client, resources::service_cidrs));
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
