#include "firmware/apiserver/resources/dispatch.h"

#include <algorithm>

#include "firmware/apiserver/registry/list_options.h"
#include "firmware/apiserver/resources/components.h"
#include "firmware/apiserver/resources/lists.h"
#include "firmware/apiserver/resources/subresources.h"
#include "firmware/apiserver/resources/writes.h"

namespace tripod::apiserver {

namespace {

/// The object as the cache has it, which is as new as the request demands. Null: it has none, or
/// nobody else uses that cache, and etcd is to be asked.
Task<kube::Outcome<ObjectRef>> find_in_cache(const Backend* backend, const Call* call) {
  const std::string_view version = call->info.query.get("resourceVersion");
  if (version.empty()) {
    if (!backend->caches.find(*call->row)) co_return ObjectRef();
    const CacheRef cache = backend->caches.use(*call->catalog, *call->row);
    if (!co_await call->wait(backend->caches.catch_up(cache))) co_return ObjectRef();
    co_return cache->find(call->info.name_space, call->info.name);
  }
  // Any state at least that new will do.
  auto options = CO_TRY(parse_list_options(*call->row, call->info));
  const CacheRef cache = backend->caches.use(*call->catalog, *call->row);
  const auto patience =
      call->identity.authenticated ? Caches::Patience::some : Caches::Patience::none;
  CO_TRY(co_await call->wait(backend->caches.wait_for(cache, options.revision, patience)));
  co_return cache->find(call->info.name_space, call->info.name);
}

Task<kube::Outcome<Reply>> get(const Backend* backend, const Call* call) {
  if (ObjectRef known = CO_TRY(co_await find_in_cache(backend, call))) {
    if (needs_webhook(*call)) {
      std::vector<ObjectRef> one{std::move(known)};
      CO_TRY(co_await convert(backend, call, &one));
      known = std::move(one.front());
    }
    if (call->render.accepted.form == Form::object && !call->row->is_view() &&
        call->info.query.get("pretty").empty()) {
      Reply reply;
      reply.body.reserve(known->json.size() + 1);
      reply.body.append(*known->json.read()).append("\n");
      co_return reply;
    }
    auto document = json::parse(*known->json.read());
    CHECK(document.has_value());
    call->row->to_served(*document);
    co_return object_reply(*call, std::move(*document));
  }
  // In the request's turn: hundreds that have a large object in memory at once are too many.
  auto stored =
      CO_TRY(co_await backend->store.read(call->row, call->info.name_space, call->info.name));
  co_return object_reply(*call, std::move(stored.object));
}

using Serve = Task<kube::Outcome<Reply>> (*)(const Backend*, const Call*);

struct Route {
  std::string_view subresource;
  std::string_view verb;
  Serve serve;
  bool Resource::* has = nullptr;  // null: every resource does

  bool is_of(const Resource& row) const {
    if (row.shows_components) return has == &Resource::shows_components;
    if (!row.posts_to.empty() || row.answer != nullptr)
      return subresource.empty() && verb == "create";
    return has == nullptr || row.*has;
  }
};

/// watch is a verb of every resource; its answers take another way (watches.h), and so do those of
/// the doors to the nodes (doors/).
constexpr Route routes[] = {
    {"", "create", create},
    {"", "delete", remove},
    {"", "deletecollection", remove_collection, &Resource::deletes_collection},
    {"", "get", get},
    {"", "get", get_component, &Resource::shows_components},
    {"", "list", list},
    {"", "list", list_components, &Resource::shows_components},
    {"", "patch", patch},
    {"", "update", update},
    {"", "watch", nullptr},
    {"approval", "get", get, &Resource::has_approval},
    {"approval", "patch", patch, &Resource::has_approval},
    {"approval", "update", update, &Resource::has_approval},
    {"attach", "create", nullptr, &Resource::has_containers},
    {"attach", "get", nullptr, &Resource::has_containers},
    {"binding", "create", bind, &Resource::has_binding},
    {"ephemeralcontainers", "get", get, &Resource::has_containers},
    {"ephemeralcontainers", "patch", patch, &Resource::has_containers},
    {"ephemeralcontainers", "update", update, &Resource::has_containers},
    {"eviction", "create", evict, &Resource::has_eviction},
    {"exec", "create", nullptr, &Resource::has_containers},
    {"exec", "get", nullptr, &Resource::has_containers},
    {"finalize", "update", finalize, &Resource::has_finalize},
    {"log", "get", nullptr, &Resource::has_containers},
    {"portforward", "create", nullptr, &Resource::has_containers},
    {"portforward", "get", nullptr, &Resource::has_containers},
    {"proxy", "create", nullptr, &Resource::has_proxy},
    {"proxy", "delete", nullptr, &Resource::has_proxy},
    {"proxy", "get", nullptr, &Resource::has_proxy},
    {"proxy", "patch", nullptr, &Resource::has_proxy},
    {"proxy", "update", nullptr, &Resource::has_proxy},
    {"resize", "get", get, &Resource::has_containers},
    {"resize", "patch", patch, &Resource::has_containers},
    {"resize", "update", update, &Resource::has_containers},
    {"scale", "get", get_scale, &Resource::has_scale},
    {"scale", "patch", patch_scale, &Resource::has_scale},
    {"scale", "update", update_scale, &Resource::has_scale},
    {"status", "get", get, &Resource::has_status},
    {"status", "patch", patch, &Resource::has_status},
    {"status", "update", update, &Resource::has_status},
    {"token", "create", create_token, &Resource::has_token},
};

}  // namespace

std::vector<std::string_view> verbs_of(const Resource& resource, std::string_view subresource) {
  std::vector<std::string_view> verbs;
  for (const Route& route : routes) {
    if (route.subresource == subresource && route.is_of(resource)) verbs.push_back(route.verb);
  }
  return verbs;
}

std::vector<std::string_view> subresources_of(const Resource& resource) {
  std::vector<std::string_view> names;
  for (const Route& route : routes) {
    const bool known = !names.empty() && names.back() == route.subresource;
    if (!route.subresource.empty() && !known && route.is_of(resource))
      names.push_back(route.subresource);
  }
  // Of a custom kind, Kubernetes lists status before scale.
  if (resource.schema != nullptr && resource.schema->structure) std::ranges::reverse(names);
  return names;
}

Task<kube::Outcome<Reply>> dispatch(const Backend* backend, const Call* call) {
  const Resource& row = *call->row;
  // Whoever may have to wait for a webhook lets others of its user work.
  if (call->turn && webhooks::Conversions::are_needed(row)) call->turn->leave();
  // What changes once changes again, and a cache saves the reads before each write.
  const bool changes = call->info.verb == "update" || call->info.verb == "patch";
  if (changes && !row.expires) backend->caches.use(*call->catalog, row);
  for (const Route& route : routes) {
    const bool matches = route.subresource == call->info.subresource &&
                         route.verb == call->info.verb && route.is_of(row);
    if (matches && route.serve) co_return co_await route.serve(backend, call);
  }
  co_return std::unexpected(kube::errors::method_not_allowed());
}

}  // namespace tripod::apiserver
