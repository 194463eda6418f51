#include "firmware/controllers/ingress/traefik.h"

#include <algorithm>
#include <charconv>
#include <format>

#include "firmware/controllers/ingress/traefik_manifest.h"
#include "firmware/protocol/faults.h"
#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::controllers {
namespace {

constexpr const char* traefik_key = "ingress/traefik";
constexpr const char* traefik_field_manager = "tripod-ingress";
constexpr std::string_view default_class_annotation = "ingressclass.kubernetes.io/is-default-class";
/// For the objects that are not watched.
constexpr Duration traefik_resync_interval = std::chrono::minutes(1);
/// A small board needs minutes to pull and unpack the image.
constexpr Duration traefik_start_timeout = std::chrono::minutes(5);

constexpr kube::Resource traefik_resources[] = {
    kube::resources::namespaces,
    kube::resources::service_accounts,
    kube::resources::cluster_roles,
    {"rbac.authorization.k8s.io", "v1", "clusterrolebindings", "ClusterRoleBinding", false},
    kube::resources::ingress_classes,
    kube::resources::services,
    kube::resources::daemon_sets};

const TraefikObject& traefik_object(std::span<const TraefikObject> objects,
                                    const kube::Resource& resource) {
  const auto found = std::ranges::find(objects, resource, &TraefikObject::resource);
  CHECK(found != objects.end(), resource.kind);
  return *found;
}

/// 0 if the boards have not applied it.
int applied_revision(const TraefikObject& object) {
  const std::string_view text = kube::annotation(object.stored, traefik_revision_annotation);
  int revision = 0;
  std::from_chars(text.data(), text.data() + text.size(), revision);
  return revision;
}

/// The tool would undo each of our changes.
bool is_managed_by_tool(const json::Value& object) {
  return !kube::label(object, "app.kubernetes.io/managed-by").empty() ||
         !kube::label(object, "kustomize.toolkit.fluxcd.io/name").empty() ||
         !kube::label(object, "app.kubernetes.io/instance").empty() ||
         !kube::annotation(object, "argocd.argoproj.io/tracking-id").empty();
}

bool has_all_fields(const json::Value& stored, const json::Value& wanted) {
  if (const json::Object* members = wanted.if_object()) {
    return std::ranges::all_of(*members, [&](const auto& member) {
      const json::Value* found = json::find(stored, std::string_view(member.key()));
      return found != nullptr && has_all_fields(*found, member.value());
    });
  }
  if (!wanted.is_array() || !stored.is_array()) return json::equal(stored, wanted);
  return std::ranges::all_of(wanted.get_array(), [&](const json::Value& item) {
    return std::ranges::any_of(stored.get_array(),
                               [&](const json::Value& each) { return has_all_fields(each, item); });
  });
}

/// Whether the DaemonSet comes from this manifest, also if the owner has applied that by hand.
bool has_shipped_daemon_set(std::span<const TraefikObject> objects) {
  const TraefikObject& daemon_set = traefik_object(objects, kube::resources::daemon_sets);
  const json::Value* selector = json::find(daemon_set.stored, "spec", "selector");
  return selector != nullptr &&
         json::equal(*selector, *json::find(daemon_set.wanted, "spec", "selector"));
}

void keep_read_timeouts(TraefikObject& object) {
  if (object.resource != kube::resources::daemon_sets) return;
  json::Value& container =
      json::ensure_array(object.wanted, {"spec", "template", "spec", "containers"}).at(0);
  for (json::Value& variable : json::ensure_array(container, {"env"})) {
    const std::string_view name = json::get_string(variable, "name");
    const std::string_view own = traefik_variable(object.stored, name);
    if (name.ends_with("_READTIMEOUT") && !own.empty())
      json::set(variable, {"value"}, json::Value(own));
  }
}

void keep_external_names_off(TraefikObject& object) {
  if (traefik_variable(object.stored, traefik_external_names_variable) != "false") return;
  json::Value& container =
      json::ensure_array(object.wanted, {"spec", "template", "spec", "containers"}).at(0);
  for (json::Value& variable : json::ensure_array(container, {"env"})) {
    if (json::get_string(variable, "name") == traefik_external_names_variable)
      json::set(variable, {"value"}, json::Value("false"));
  }
}

}  // namespace

std::string_view traefik_variable(const json::Value& daemon_set, std::string_view name) {
  for (const json::Value& container :
       json::items_of(daemon_set, "spec", "template", "spec", "containers")) {
    if (json::get_string(container, "name") != "traefik") continue;
    for (const json::Value& variable : json::items_of(container, "env"))
      if (json::get_string(variable, "name") == name) return json::get_string(variable, "value");
  }
  return {};
}

std::vector<TraefikObject> traefik_objects(std::span<const json::Value> classes) {
  auto documents = yaml::parse_all(traefik_manifest);
  CHECK(documents.has_value(), documents.error().message);
  std::vector<TraefikObject> objects;
  for (yaml::Document& document : *documents) {
    json::Value& wanted = document.value;
    const auto* resource = std::ranges::find(traefik_resources, json::get_string(wanted, "kind"),
                                             &kube::Resource::kind);
    CHECK(resource != std::end(traefik_resources), json::get_string(wanted, "kind"));
    // The namespace may hold the owner's objects, so it is never marked for removal.
    if (*resource != kube::resources::namespaces)
      kube::set_annotation(wanted, traefik_revision_annotation, std::to_string(traefik_revision));
    const auto is_other_default = [&](const json::Value& each) {
      return kube::name_of(each) != kube::name_of(wanted) &&
             kube::annotation(each, default_class_annotation) == "true";
    };
    if (*resource == kube::resources::ingress_classes &&
        std::ranges::any_of(classes, is_other_default))
      kube::set_annotation(wanted, default_class_annotation, "false");
    objects.push_back({*resource, std::move(wanted)});
  }
  return objects;
}

Result<std::vector<TraefikObject>> traefik_objects_to_apply(
    std::span<const TraefikObject> objects) {
  std::vector<TraefikObject> outdated;
  for (TraefikObject object : objects) {
    keep_external_names_off(object);
    keep_read_timeouts(object);
    const bool is_foreign = is_managed_by_tool(object.stored) ||
                            (applied_revision(object) == 0 && !has_shipped_daemon_set(objects));
    if (!object.stored.is_null() && object.resource != kube::resources::namespaces && is_foreign)
      return fail(ErrorCode::conflict,
                  std::format("the {} {} belongs to another installation of Traefik",
                              object.resource.kind, kube::key_of(object.stored)));
    if (applied_revision(object) <= traefik_revision &&
        !has_all_fields(object.stored, object.wanted))
      outdated.push_back(std::move(object));
  }
  return outdated;
}

std::vector<Write> traefik_removals(std::span<const TraefikObject> objects) {
  std::vector<Write> writes;
  for (const TraefikObject& object : objects) {
    if (applied_revision(object) > 0 && !is_managed_by_tool(object.stored) &&
        !kube::is_deleting(object.stored))
      writes.push_back(remove(object.resource, object.stored));
  }
  std::ranges::reverse(writes);
  return writes;
}

std::string traefik_problem(std::span<const TraefikObject> objects) {
  const json::Value& service = traefik_object(objects, kube::resources::services).stored;
  const json::Value& daemon_set = traefik_object(objects, kube::resources::daemon_sets).stored;
  const auto count = [&](std::string_view field) {
    return json::get_int(daemon_set, "status", field).value_or(0);
  };
  if (json::items_of(service, "status", "loadBalancer", "ingress").empty())
    return "Traefik has no address; the load balancer pool may be used up";
  if (count("desiredNumberScheduled") == 0) return "no board takes Traefik's pods";
  if (count("numberReady") == 0) return "none of Traefik's pods is ready";
  if (count("updatedNumberScheduled") < count("desiredNumberScheduled"))
    return "Traefik's update has not reached all boards";
  return {};
}

TraefikController::TraefikController(Hub& hub, Goal goal)
    : Controller(hub, "traefik", traefik_field_manager), goal_(goal) {
  for (const kube::Resource& resource : {kube::resources::daemon_sets, kube::resources::services}) {
    hub.informer(resource).store().add_handler([this](const kube::Change& change) {
      // The delay limits the writes if something else keeps changing our fields.
      if (kube::key_of(change.latest()) == traefik_key)
        queue().add_after(traefik_key, std::chrono::seconds(2));
    });
  }
  queue().add(traefik_key);
}

TraefikController::~TraefikController() {
  logger().set_fault(protocol::faults::ingress, "");
}

Task<kube::ApiResult<std::vector<TraefikObject>>> TraefikController::read_objects() {
  kube::Client& client = hub().client();
  const json::Value classes = CO_TRY(co_await client.list(kube::resources::ingress_classes, ""));
  std::vector<TraefikObject> objects = traefik_objects(json::items_of(classes, "items"));
  for (TraefikObject& object : objects) {
    auto stored =
        co_await client.get(object.resource, std::string(kube::namespace_of(object.wanted)),
                            std::string(kube::name_of(object.wanted)));
    if (stored || !stored.error().is_not_found()) object.stored = CO_TRY(std::move(stored));
  }
  co_return objects;
}

Task<kube::ApiResult<std::string>> TraefikController::converge() {
  const std::vector<TraefikObject> objects = CO_TRY(co_await read_objects());
  if (goal_ == Goal::removed) {
    Decision decision;
    decision.writes = traefik_removals(objects);
    CO_TRY(co_await hub().execute(std::move(decision), component()));
    co_return std::string();
  }
  const auto outdated = traefik_objects_to_apply(objects);
  if (!outdated) {
    problem_since_ = hub().clock().now() - traefik_start_timeout;  // waiting does not help
    co_return outdated.error().message;
  }
  for (const TraefikObject& object : *outdated) {
    CO_TRY(co_await hub().client().apply(object.resource, object.wanted, traefik_field_manager));
  }
  co_return traefik_problem(objects);
}

Task<kube::ApiResult<>> TraefikController::sync(std::string key) {
  const kube::ApiResult<std::string> outcome = co_await converge();
  const std::string problem = outcome ? *outcome : outcome.error().message;
  const MonotonicTime now = hub().clock().now();
  problem_since_ = problem.empty() ? std::nullopt : std::optional(problem_since_.value_or(now));
  const bool is_overdue = problem_since_ && now - *problem_since_ >= traefik_start_timeout;
  logger().set_fault(protocol::faults::ingress, is_overdue ? problem : "");
  if (!outcome) co_return std::unexpected(outcome.error());
  if (goal_ == Goal::installed) queue().add_after(key, traefik_resync_interval);
  co_return kube::ApiResult<>{};
}

}  // namespace tripod::controllers
