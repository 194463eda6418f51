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

/// Off the loop, so that a console goes on answering.
Task<std::vector<apps::App>> assess_apps(Context* context, const apps::Snapshot* snapshot) {
  return async::run_on(context->world.storage_lane, [snapshot] { return apps::assess(*snapshot); });
}

json::Value apps_document(const std::vector<apps::App>& all) {
  json::Object document;
  document["apps"] = json::write_fields(all);
  return document;
}

Result<apps::App> choose_app(std::vector<apps::App> all, const std::string& wanted) {
  const auto full_name = [](const apps::App& app) {
    return std::format("{}/{}/{}", app.name_space, app.kind, app.name);
  };
  std::erase_if(all, [&](const apps::App& app) {
    return wanted != app.name && wanted != kube::make_key(app.name_space, app.name) &&
           lower(wanted) != lower(full_name(app));
  });
  if (all.size() == 1) return std::move(all[0]);
  if (all.empty()) return refuse({.field = "APP"}, "there is no application \"{}\"", wanted);
  std::vector<std::string> names;
  std::ranges::transform(all, std::back_inserter(names), full_name);
  return refuse({.field = "APP"}, "several applications have that name; expected {}",
                join(names, " or "));
}

/// An empty `risk` removes the annotation.
Task<Result<>> annotate_risk(Session session, kube::Resource resource, std::string name_space,
                             std::string name, std::string risk) {
  const auto edit = [&](json::Value& object) -> Result<> {
    json::erase(object, {"metadata", "annotations", apps::accept_annotation});
    if (!risk.empty()) kube::set_annotation(object, apps::accept_annotation, risk);
    return {};
  };
  const json::Value stored = CO_TRY(co_await modify_object(session.client(Retry::until_timeout),
                                                           resource, name_space, name, edit));
  if (kube::annotation(stored, apps::accept_annotation) != risk)
    co_return refuse("an admission webhook has undone the change");
  co_return Result<>{};
}

/// An application of another kind has the annotation on its pods.
Task<Result<>> annotate_app(Session session, const apps::Snapshot* snapshot, apps::App app,
                            std::string risk) {
  for (const kube::Resource& resource : apps::workload_resources) {
    if (resource.kind == app.kind && snapshot->find(resource, app.name_space, app.name))
      co_return co_await annotate_risk(session, resource, app.name_space, app.name, risk);
  }
  for (const apps::PodSummary& pod : app.pods)
    CO_TRY(co_await annotate_risk(session, resources::pods, app.name_space, pod.name, risk));
  co_return Result<>{};
}

}  // namespace

Task<Result<json::Value>> load_apps(Context* context, Cluster cluster) {
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context, &cluster));
  co_return apps_document(co_await assess_apps(context, &snapshot));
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
  const apps::App app = CO_TRY(choose_app(std::move(all), *request.app));
  co_return Output{format_app(app), apps_document({app})};
}

Command accept_risk(Context* context, protocol::AcceptRisk request) {
  std::ranges::replace(request.verdict, ' ', '-');  // the table prints "loses data"
  const std::optional<apps::Verdict> risk = apps::parse_risk(request.verdict);
  if (!risk && request.verdict != "none")
    co_return refuse({.field = "VERDICT"}, "\"{}\": expected unknown, stops, loses-data or none",
                     request.verdict);
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const apps::Snapshot snapshot = CO_TRY(co_await read_app_snapshot(context, &cluster));
  std::vector<apps::App> all = co_await assess_apps(context, &snapshot);
  const apps::App app = CO_TRY(choose_app(std::move(all), request.app));
  const Session session = CO_TRY(cluster.api(*context));
  CO_TRY(co_await annotate_app(session, &snapshot, app, risk ? request.verdict : ""));
  const std::string name = printable(kube::make_key(app.name_space, app.name));
  if (!risk) co_return Output{std::format("No risk of {} is accepted any more.\n", name)};
  if (app.verdict > *risk) context->warn(name + " has a worse risk, which is still shown");
  co_return Output{std::format("The risk \"{}\" of {} is accepted.\n", request.verdict, name)};
}

}  // namespace tripod::operations
