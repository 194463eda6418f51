#pragma once
// What the commands for an application will stop and erase. Pure.

#include "firmware/admin/plan.h"
#include "firmware/apps/report.h"
#include "firmware/apps/snapshot.h"
#include "firmware/operations/app_control/workload_edits.h"

namespace tripod::operations {

struct AppFacts {
  apps::App app;
  std::vector<apps::App> all_apps = {};
  const apps::Snapshot* snapshot = nullptr;
  /// Both are null for the pods of an operator.
  const kube::Resource* resource = nullptr;
  json::Value object = nullptr;

  /// "shop/web"
  std::string name() const;
  bool is_a(const kube::Resource& kind) const { return resource != nullptr && *resource == kind; }
  bool is_batch() const { return is_a(kube::resources::jobs) || is_a(kube::resources::cron_jobs); }
  /// Those that have not ended, the ones that are not ready first.
  std::vector<kube::ObjectPtr> pods() const;
};

struct Companion {
  kube::Resource resource;
  kube::ObjectPtr object;
};
/// The Services that lead only to that application, and the Ingresses that lead only to those.
std::vector<Companion> companions_of(const AppFacts& facts);

Result<Plan> plan_app_restart(const AppFacts& facts);
Result<Plan> plan_app_stop(const AppFacts& facts);
Result<Plan> plan_app_start(const AppFacts& facts);
Result<Plan> plan_tag_change(const AppFacts& facts, const ImageChange& change);
Result<Plan> plan_app_removal(const AppFacts& facts);

/// Fails for a single pod and for an operator's pods, which have no template to change.
Result<> need_template(const AppFacts& facts);

}  // namespace tripod::operations
