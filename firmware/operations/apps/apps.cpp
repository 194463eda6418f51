#include "firmware/operations/apps/apps.h"

#include "firmware/apps/assess.h"
#include "firmware/apps/model/workloads.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/operations/apps/app_table.h"
#include "firmware/operations/apps/snapshot_reader.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::string_view app_commands[] = {
    protocol::RestartApp::command, protocol::StopApp::command,   protocol::StartApp::command,
    protocol::RemoveApp::command,  protocol::ChangeTag::command, protocol::DeleteClaim::command};

json::Value apps_document(const std::vector<apps::App>& all) {
  json::Object document;
  document["apps"] = json::write_fields(all);
  return document;
}

/// An empty value removes the annotation.
using Annotations = std::map<std::string_view, std::string>;

Task<Result<>> annotate_object(Session session, kube::Resource resource, std::string name_space,
                               std::string name, Annotations annotations) {
  const auto edit = [&](json::Value& object) -> Result<> {
    for (const auto& [key, value] : annotations) {
      json::erase(object, {"metadata", "annotations", key});
      if (!value.empty()) kube::set_annotation(object, key, value);
    }
    return {};
  };
  const json::Value stored = CO_TRY(co_await modify_object(session.client(Retry::until_timeout),
                                                           resource, name_space, name, edit));
  for (const auto& [key, value] : annotations) {
    if (kube::annotation(stored, key) != value)
      co_return refuse("an admission webhook has undone the change");
  }
  co_return Result<>{};
}

json::Array unused_claims(const apps::Snapshot& snapshot, const std::vector<apps::App>& all) {
  std::set<std::string> used;
  for (const apps::App& app : all) {
    for (const apps::ClaimSummary& claim : app.claims)
      used.insert(kube::make_key(app.name_space, claim.name));
  }
  json::Array unused;
  for (const std::string& key : snapshot[resources::claims].keys()) {
    if (!used.contains(key)) unused.emplace_back(key);
  }
  return unused;
}

/// An application of another kind has the annotation on its pods.
Task<Result<>> annotate_app(Session session, const apps::Snapshot* snapshot, apps::App app,
                            Annotations annotations) {
  for (const kube::Resource& resource : apps::workload_resources) {
    if (resource.kind == app.kind && snapshot->find(resource, app.name_space, app.name))
      co_return co_await annotate_object(session, resource, app.name_space, app.name, annotations);
  }
  for (const apps::PodSummary& pod : app.pods)
    CO_TRY(
        co_await annotate_object(session, resources::pods, app.name_space, pod.name, annotations));
  co_return Result<>{};
}

}  // namespace

Task<std::vector<apps::App>> assess_apps(Context* context, const apps::Snapshot* snapshot) {
  return async::run_on(context->world.storage_lane, [snapshot] { return apps::assess(*snapshot); });
}

Result<apps::App> choose_app(std::vector<apps::App> all, const std::string& wanted) {
  std::erase_if(all, [&](const apps::App& app) {
    return wanted != app.name && wanted != kube::make_key(app.name_space, app.name) &&
           lower(wanted) != lower(app.id());
  });
  if (all.size() == 1) return std::move(all[0]);
  if (all.empty()) return refuse({.field = "APP"}, "there is no application \"{}\"", wanted);
  std::vector<std::string> names;
  std::ranges::transform(all, std::back_inserter(names), &apps::App::id);
  return refuse({.field = "APP"}, "several applications have that name; expected {}",
                join(names, " or "));
}

Task<Result<json::Value>> load_apps(Context* context, Cluster cluster) {
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context, &cluster));
  const std::vector<apps::App> all = co_await assess_apps(context, &snapshot);
  json::Value document = apps_document(all);
  json::set(document, {"unusedClaims"}, unused_claims(snapshot, all));
  co_return document;
}

Command show_apps(Context* context, protocol::ShowApps request) {
  Cluster cluster = CO_TRY(co_await observe_cluster(context));
  co_await add_claim_folders(context, &cluster);
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context, &cluster));
  if (request.name_space && !snapshot[kube::resources::namespaces].contains(*request.name_space))
    co_return refuse({.field = "namespace"}, "there is no namespace \"{}\"", *request.name_space);
  // The pods of all namespaces compete for room, so the filter comes last.
  std::vector<apps::App> all = co_await assess_apps(context, &snapshot);
  std::erase_if(all, [&](const apps::App& app) {
    return request.name_space && app.name_space != request.name_space;
  });
  if (!request.app) co_return Output{format_apps(all), apps_document(all)};
  if (std::ranges::contains(app_commands, "apps " + *request.app) &&
      !std::ranges::contains(all, *request.app, &apps::App::name))
    co_return refuse({.field = "APP"}, "expected a name after \"{}\"", *request.app);
  const apps::App app = CO_TRY(choose_app(std::move(all), *request.app));
  co_return Output{format_app(app), apps_document({app})};
}

Command accept_risk(Context* context, protocol::AcceptRisk request) {
  std::ranges::replace(request.verdict, ' ', '-');  // the table prints "loses data"
  const std::optional<apps::Verdict> risk = apps::parse_risk(request.verdict);
  const bool is_dependency = request.verdict == "dependency";
  if (!risk && !is_dependency && request.verdict != "none")
    co_return refuse({.field = "VERDICT"},
                     "\"{}\": expected unknown, stops, loses-data or none, or dependency",
                     request.verdict);
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context, &cluster));
  std::vector<apps::App> all = co_await assess_apps(context, &snapshot);
  const apps::App app = CO_TRY(choose_app(std::move(all), request.app));
  const Session session = CO_TRY(cluster.api(*context));
  Annotations annotations;
  if (!is_dependency) annotations[apps::accept_annotation] = risk ? request.verdict : "";
  if (!risk) annotations[protocol::accept_dependency_annotation] = is_dependency ? "true" : "";
  CO_TRY(co_await annotate_app(session, &snapshot, app, annotations));
  const std::string name = printable(kube::make_key(app.name_space, app.name));
  if (is_dependency) co_return Output{std::format("The boards may depend on {}.\n", name)};
  if (!risk) co_return Output{std::format("No risk of {} is accepted any more.\n", name)};
  if (app.verdict > *risk) context->warn(name + " has a worse risk, which is still shown");
  co_return Output{std::format("The risk \"{}\" of {} is accepted.\n", request.verdict, name)};
}

}  // namespace tripod::operations
