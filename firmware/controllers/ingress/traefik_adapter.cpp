#include "firmware/controllers/ingress/traefik_adapter.h"

#include <algorithm>
#include <format>

#include "firmware/controllers/ingress/traefik.h"
#include "firmware/controllers/migration/decisions.h"
#include "firmware/kube/client/pager.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view adapted_daemon_set = "ingress/traefik";
constexpr const char* traefik_kinds_key = "kinds";
constexpr const char* traefik_backends_key = "backends";
constexpr const char* gateway_poll_key = "gateway-backends";
/// Limits the writes if something else keeps undoing them.
constexpr Duration adapter_delay = std::chrono::seconds(2);
/// A tool that installs or deletes the definitions one by one has finished after this time.
constexpr Duration definitions_settle_time = std::chrono::seconds(10);
constexpr Duration gateway_poll_interval = std::chrono::minutes(1);

/// Any option of a provider turns it on.
constexpr std::string_view crd_provider_variable =
    "TRAEFIK_PROVIDERS_KUBERNETESCRD_ALLOWEXTERNALNAMESERVICES";
/// What that provider waits for (pkg/provider/kubernetes/crd/client.go).
constexpr std::string_view traefik_kinds[] = {
    "IngressRoute",     "IngressRouteTCP",     "IngressRouteUDP", "Middleware", "MiddlewareTCP",
    "ServersTransport", "ServersTransportTCP", "TLSOption",       "TLSStore",   "TraefikService"};

struct RouteKind {
  kube::Resource resource;
  const char* native_annotation;  // of a Service
};
constexpr RouteKind route_kinds[] = {
    {kube::resources::ingresses, "traefik.ingress.kubernetes.io/service.nativelb"},
    {{"gateway.networking.k8s.io", "v1", "httproutes", "HTTPRoute"}, "traefik.io/service.nativelb"},
    {{"gateway.networking.k8s.io", "v1", "grpcroutes", "GRPCRoute"}, "traefik.io/service.nativelb"},
    {{"gateway.networking.k8s.io", "v1", "tlsroutes", "TLSRoute"}, "traefik.io/service.nativelb"}};

bool asks_for_adapter(const kube::ObjectPtr& daemon_set) {
  return daemon_set && kube::key_of(*daemon_set) == adapted_daemon_set &&
         kube::annotation(*daemon_set, "tripod.dev/adapt-traefik") == "true";
}

std::string traefik_definition_name(std::string_view kind) {
  return lower(kind) + "s.traefik.io";
}

/// It is the title of the schema, because a label would stay when the real definition is applied.
constexpr std::string_view placeholder_title = "tripod.dev/placeholder";

/// Takes any object, and Traefik serves it.
json::Value placeholder_definition(std::string_view kind) {
  json::Value definition =
      kube::make_object({"apiextensions.k8s.io", "v1", "CustomResourceDefinition"}, "",
                        traefik_definition_name(kind));
  json::Value version = json::Object{{"name", "v1alpha1"}, {"served", true}, {"storage", true}};
  json::set(version, {"schema", "openAPIV3Schema"},
            json::Object{{"type", "object"},
                         {"title", placeholder_title},
                         {"x-kubernetes-preserve-unknown-fields", true}});
  json::set(definition, {"spec"}, json::Object{{"group", "traefik.io"}, {"scope", "Namespaced"}});
  json::set(definition, {"spec", "names"},
            json::Object{{"kind", kind}, {"plural", lower(kind) + "s"}});
  json::ensure_array(definition, {"spec", "versions"}).push_back(std::move(version));
  return definition;
}

bool is_placeholder(const json::Value& definition) {
  return std::ranges::all_of(
      json::items_of(definition, "spec", "versions"), [](const json::Value& version) {
        return json::get_string(version, "schema", "openAPIV3Schema", "title") == placeholder_title;
      });
}

/// The provider allows ExternalName Services if that of Ingresses does.
std::vector<Write> set_crd_provider(const json::Value& daemon_set, bool is_on) {
  const std::string_view value =
      traefik_variable(daemon_set, traefik_external_names_variable) == "true" ? "true" : "false";
  if (traefik_variable(daemon_set, crd_provider_variable) == (is_on ? value : "")) return {};
  json::Value changed = json::Object{{"name", "traefik"}};
  json::ensure_array(changed, {"env"})
      .push_back(is_on ? json::Object{{"name", crd_provider_variable}, {"value", value}}
                       : json::Object{{"name", crd_provider_variable}, {"$patch", "delete"}});
  json::Value body = json::Object();
  json::ensure_array(body, {"spec", "template", "spec", "containers"})
      .push_back(std::move(changed));
  return {patch(kube::resources::daemon_sets, daemon_set, std::move(body))};
}

/// Traefik reads the names of its annotations in any case.
std::string_view traefik_annotation(const json::Value& service, std::string_view name) {
  if (const json::Object* annotations = json::get_object(service, "metadata", "annotations")) {
    for (const auto& each : *annotations)
      if (lower(each.key()) == name) return json::as_string(each.value());
  }
  return {};
}

bool needs_direct_endpoints(const json::Value& service) {
  return json::get_string(service, "spec", "clusterIP") == "None" ||
         traefik_annotation(service, "traefik.ingress.kubernetes.io/service.sticky.cookie") ==
             "true";
}

/// For a Service of another namespace. Traefik looks for the ReferenceGrant.
bool lacks_permission(const json::Value& route) {
  const auto parents = json::items_of(route, "status", "parents");
  return parents.empty() || std::ranges::any_of(parents, [](const json::Value& parent) {
           return std::ranges::any_of(
               json::items_of(parent, "conditions"), [](const json::Value& each) {
                 return json::get_string(each, "reason") == "RefNotPermitted";
               });
         });
}

/// The keys of the Services of an Ingress or of a route of Gateway API.
std::vector<std::string> backend_keys(const json::Value& route) {
  std::vector<std::string> keys;
  for (const std::string_view name : {json::get_string(route, "spec", "ingressClassName"),
                                      kube::annotation(route, "kubernetes.io/ingress.class")})
    if (!name.empty() && name != "traefik") return keys;
  const auto add = [&](const json::Value* reference) {
    if (reference == nullptr) return;
    const std::string_view kind = json::get_string(*reference, "kind");
    std::string_view name_space = json::get_string(*reference, "namespace");
    if (name_space.empty()) name_space = kube::namespace_of(route);
    if ((kind.empty() || kind == "Service") &&
        (name_space == kube::namespace_of(route) || !lacks_permission(route)))
      keys.push_back(kube::make_key(name_space, json::get_string(*reference, "name")));
  };
  add(json::find(route, "spec", "defaultBackend", "service"));
  for (const json::Value& rule : json::items_of(route, "spec", "rules")) {
    for (const json::Value& path : json::items_of(rule, "http", "paths"))
      add(json::find(path, "backend", "service"));
    for (const json::Value& reference : json::items_of(rule, "backendRefs")) add(&reference);
  }
  return keys;
}

}  // namespace

TraefikAdapter::TraefikAdapter(Hub& hub)
    : Controller(hub, "traefik_adapter", "tripod-ingress"),
      daemon_sets_(hub.informer(kube::resources::daemon_sets).store()),
      services_(hub.informer(kube::resources::services).store()) {
  daemon_sets_.add_handler([this](const kube::Change& change) {
    if (!asks_for_adapter(change.now)) return;
    is_wanted_.notify();
    for (const char* key : {traefik_kinds_key, traefik_backends_key})
      queue().add_after(key, adapter_delay);
  });
}

Task<void> TraefikAdapter::tick() {
  if (!co_await is_wanted_.wait()) co_return;
  watch();
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(definitions_->run());
  scope.spawn(ingresses_->run());
  co_await scope.join();
}

void TraefikAdapter::watch() {
  const kube::Informer::Options options{.metadata_only = true};
  definitions_.emplace(hub().client(), hub().entropy(), logger(), custom_definitions, options);
  ingresses_.emplace(hub().client(), hub().entropy(), logger(), kube::resources::ingresses,
                     options);
  definitions_->store().add_handler([this](const kube::Change& change) {
    queue().add_after(traefik_backends_key, adapter_delay);  // Gateway API may have come
    if (!kube::name_of(change.latest()).ends_with(".traefik.io")) return;
    definitions_changed_at_ = hub().clock().now();
    queue().add_after(traefik_kinds_key, adapter_delay);
  });
  ingresses_->store().add_handler(
      [this](const kube::Change&) { queue().add_after(traefik_backends_key, adapter_delay); });
  services_.add_handler([this](const kube::Change& change) {
    direct_services_.erase(kube::key_of(change.latest()));
    if (!change.now || !needs_direct_endpoints(*change.now)) return;
    direct_services_.insert(kube::key_of(*change.now));
    queue().add_after(traefik_backends_key, adapter_delay);
  });
}

Task<kube::ApiResult<>> TraefikAdapter::sync(std::string key) {
  const kube::ObjectPtr daemon_set = daemon_sets_.get(adapted_daemon_set);
  if (!asks_for_adapter(daemon_set)) co_return kube::ApiResult<>{};
  if (!definitions_ || !definitions_->has_synced()) {
    queue().add_after(key, adapter_delay);
    co_return kube::ApiResult<>{};
  }
  if (key == traefik_kinds_key) co_return co_await sync_kinds(daemon_set);
  co_return co_await sync_backends(key == gateway_poll_key);
}

Task<kube::ApiResult<>> TraefikAdapter::sync_kinds(kube::ObjectPtr daemon_set) {
  if (kube::annotation(*daemon_set, "tripod.dev/traefik-kinds") == "false")
    co_return co_await hub().execute({.writes = set_crd_provider(*daemon_set, false)}, component());
  Decision completion;
  std::vector<std::string> defined;
  for (const std::string_view kind : traefik_kinds) {
    if (definitions_->store().contains(traefik_definition_name(kind))) {
      defined.push_back(traefik_definition_name(kind));
    } else {
      completion.writes.push_back(create(custom_definitions, placeholder_definition(kind)));
    }
  }
  const bool is_complete = completion.writes.empty();
  if (!is_complete && !defined.empty()) {
    const Duration left = definitions_changed_at_ + definitions_settle_time - hub().clock().now();
    if (left > Duration()) {
      queue().add_after(traefik_kinds_key, left);
      co_return kube::ApiResult<>{};
    }
    for (const std::string& name : defined) {
      const json::Value definition =
          CO_TRY(co_await hub().client().get(custom_definitions, {}, name));
      if (!is_placeholder(definition) && !kube::is_deleting(definition))
        co_return co_await hub().execute(std::move(completion), component());
    }
  }
  co_return co_await hub().execute({.writes = set_crd_provider(*daemon_set, is_complete)},
                                   component());
}

Task<kube::ApiResult<std::set<std::string>>> TraefikAdapter::unannotated_backends(
    kube::Resource routes, std::string annotation) {
  std::set<std::string> candidates;
  for (const std::string& key : direct_services_) {
    const kube::ObjectPtr service = services_.get(key);
    if (service && traefik_annotation(*service, annotation).empty()) candidates.insert(key);
  }
  std::set<std::string> routed;
  kube::Pager pager(hub().client(), routes, "");
  while (!candidates.empty()) {
    const auto has_page = co_await pager.next();
    // An older Gateway API does not serve this version.
    if (!has_page && !has_page.error().is_not_found()) co_return std::unexpected(has_page.error());
    if (!has_page.value_or(false)) break;
    for (const json::Value& route : pager.items())
      for (const std::string& key : backend_keys(route)) routed.insert(candidates.extract(key));
  }
  co_return routed;
}

Task<kube::ApiResult<>> TraefikAdapter::sync_backends(bool is_poll) {
  kube::ApiResult<> outcome;
  for (const RouteKind& kind : route_kinds) {
    if (kind.resource != kube::resources::ingresses) {
      if (!definitions_->store().contains(kind.resource.group_resource())) continue;
      queue().add_after(gateway_poll_key, gateway_poll_interval);
    } else if (is_poll) {
      continue;
    }
    const std::set<std::string> keys =
        CO_TRY(co_await unannotated_backends(kind.resource, kind.native_annotation));
    for (const std::string& key : keys) {
      const kube::ObjectPtr service = services_.get(key);
      if (!service) continue;
      json::Value body = json::Object();
      kube::set_annotation(body, kind.native_annotation, "false");
      Decision decision{.writes = {patch(kube::resources::services, *service, std::move(body))}};
      // A Service that cannot be changed must not hold up the others.
      if (auto done = co_await hub().execute(std::move(decision), component()); !done)
        outcome = std::move(done);
    }
  }
  co_return outcome;
}

}  // namespace tripod::controllers
