#include "firmware/apiserver/resources/components.h"

#include "firmware/apiserver/resources/lists.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

namespace {

/// How far the boards' clocks may be apart.
constexpr std::chrono::seconds skew_max(30);

json::Value describe(const Call& call, std::string_view name, std::string_view healthy,
                     std::string_view key, std::string_view text) {
  json::Object condition{{"type", "Healthy"}, {"status", json::String(healthy)}};
  condition[key] = json::String(text);
  json::Array conditions;
  conditions.emplace_back(std::move(condition));
  return json::Object{{"kind", json::String(call.row->kind.kind)},
                      {"apiVersion", json::String(call.row->kind.version)},
                      {"metadata", json::Object{{"name", json::String(name)}}},
                      {"conditions", std::move(conditions)}};
}

/// Components that elect a leader work as long as it renews its lease.
json::Value describe_elected(const Call& call, std::string_view name,
                             const kube::Outcome<Stored>& lease) {
  if (!lease) return describe(call, name, "Unknown", "error", lease.error().message());
  const json::Value& held = lease->object;
  const auto renewed = kube::time_at(held, {"spec", "renewTime"});
  const std::chrono::seconds patience(
      json::get_int(held, "spec", "leaseDurationSeconds").value_or(0));
  const bool works = renewed && call.render.now < *renewed + patience + skew_max &&
                     !json::get_string(held, "spec", "holderIdentity").empty();
  return works ? describe(call, name, "True", "message", "ok")
               : describe(call, name, "False", "message", "its lease is not renewed");
}

/// By name.
Task<std::vector<json::Value>> look(const Backend* backend, const Call* call) {
  const Resource* leases = &call->catalog->must_find("coordination.k8s.io", "v1", "leases");
  const auto controllers =
      co_await backend->store.read(leases, "kube-system", "kube-controller-manager");
  const auto scheduler = co_await backend->store.read(leases, "kube-system", "kube-scheduler");
  const bool answers = scheduler || scheduler.error().code == 404;
  std::vector<json::Value> found;
  found.push_back(describe_elected(*call, "controller-manager", controllers));
  found.push_back(answers
                      ? describe(*call, "etcd-0", "True", "message", "ok")
                      : describe(*call, "etcd-0", "False", "message", scheduler.error().message()));
  found.push_back(describe_elected(*call, "scheduler", scheduler));
  co_return found;
}

}  // namespace

Task<kube::Outcome<Reply>> get_component(const Backend* backend, const Call* call) {
  const std::vector<json::Value> found = co_await look(backend, call);
  for (const json::Value& component : found) {
    if (kube::name_of(component) == call->info.name) co_return object_reply(*call, component);
  }
  co_return std::unexpected(kube::errors::not_found(call->row->group_resource(), call->info.name));
}

Task<kube::Outcome<Reply>> list_components(const Backend* backend, const Call* call) {
  const auto options = CO_TRY(parse_list_options(*call->row, call->info));
  const std::vector<json::Value> found = co_await look(backend, call);
  Page page;
  for (const json::Value& component : found) {
    auto object = std::make_shared<StoredObject>();
    object->name = kube::name_of(component);
    object->json = CompressibleText(json::serialize(component));
    if (options.selection.matches(*call->row, *object)) page.objects.push_back(std::move(object));
  }
  co_return list_reply(*call, std::move(page));
}

}  // namespace tripod::apiserver
