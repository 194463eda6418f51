#include "firmware/operations/app_control/app_plans.h"

#include "firmware/apps/model/routes.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/controllers/ingress/traefik.h"
#include "firmware/controllers/shell/numbers.h"
#include "firmware/operations/deploy/deploy_plan.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

/// Empty if nothing is known to manage the object.
std::string manager_note(const AppFacts& facts) {
  const json::Value& object = facts.object;
  if (const auto owner = kube::controller_of(object))
    return std::format("It belongs to the {} {}, whose operator will probably undo this.",
                       owner->kind, owner->name);
  for (const char* label : {"kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name"}) {
    if (const std::string_view name = kube::label(object, label); !name.empty())
      return std::format(
          "Flux manages it as part of {}, and may undo this within minutes. To make "
          "it last, change it in Git.",
          name);
  }
  if (!kube::annotation(object, "argocd.argoproj.io/tracking-id").empty() ||
      !kube::label(object, "argocd.argoproj.io/instance").empty())
    return "Argo CD manages it, and undoes this with its next sync. To make it last, change it in "
           "Git.";
  if (const auto name = kube::annotation(object, "meta.helm.sh/release-name"); !name.empty())
    return std::format(
        "Helm manages it as the release {}. The next upgrade of that release undoes "
        "this, or stops at the conflict. To make it last, do it with Helm.",
        name);
  return {};
}

Result<> check_not_bundled(const AppFacts& facts) {
  if (kube::annotation(facts.object, controllers::traefik_revision_annotation).empty()) return {};
  return refuse({.field = "APP", .remedies = {remedy::get_setting("ingress.controller")}},
                "the boards manage {}, and all Ingresses need it; the settings turn it off",
                facts.name());
}

/// Its controller would wait for that pod, after the pods that still work have been ended.
Result<> check_no_pod_is_stuck(const AppFacts& facts) {
  const bool waits_for_it = facts.is_a(resources::stateful_sets) ||
                            text_at(facts.object, "spec", "strategy", "type") == "Recreate";
  for (const kube::ObjectPtr& pod : facts.pods()) {
    const std::string board = text_at(*pod, "spec", "nodeName");
    if (facts.snapshot->facts.is_down(board) && (waits_for_it || facts.app.ready == 0))
      return refuse({.field = "APP"}, "its pod {} is on {}, which is down; start that board first",
                    kube::name_of(*pod), board);
  }
  return {};
}

/// A rolling update waits for the new pod, and that for what the old pod holds.
Result<> check_new_pod_fits(const AppFacts& facts) {
  if (!facts.is_a(resources::deployments) || facts.app.ready == 0 ||
      text_at(facts.object, "spec", "strategy", "type") == "Recreate")
    return {};
  const json::Value* spare =
      json::find(facts.object, "spec", "strategy", "rollingUpdate", "maxUnavailable");
  if (controllers::scaled(spare, facts.app.wanted, false) > 0) return {};
  std::string held;
  for (const apps::ClaimSummary& each : facts.app.claims) {
    const kube::ObjectPtr claim =
        facts.snapshot->find(resources::claims, facts.app.name_space, each.name);
    if (claim && std::ranges::contains(json::items_of(*claim, "spec", "accessModes"),
                                       json::Value("ReadWriteOncePod")))
      held = "the claim " + each.name;
  }
  const json::Value& pod = *json::find(facts.object, "spec", "template", "spec");
  const bool has_no_free_board =
      json::find(pod, "nodeSelector", "kubernetes.io/hostname") != nullptr ||
      facts.app.wanted >= std::ssize((*facts.snapshot)[resources::nodes].keys());
  for (const json::Value& container : json::items_of(pod, "containers")) {
    for (const json::Value& port : json::items_of(container, "ports")) {
      if (has_no_free_board &&
          (json::get_int(port, "hostPort") > 0 || json::get_bool(pod, "hostNetwork")))
        held = "its host port";
    }
  }
  if (held.empty()) return {};
  return refuse({.field = "APP", .remedies = {remedy::stop_app(facts.app.id()).after("first")}},
                "its strategy keeps the old pod until a new one is ready, but only one can have {}",
                held);
}

/// Those who lose the application without being changed themselves.
Plan with_dependents(Plan plan, const AppFacts& facts) {
  const auto is_own = [companions = companions_of(facts)](const std::string& service) {
    return std::ranges::any_of(companions, [&](const Companion& each) {
      return each.resource == resources::services && kube::key_of(*each.object) == service;
    });
  };
  for (const apps::App& other : facts.all_apps) {
    if (std::ranges::none_of(other.dependencies, is_own)) continue;
    const std::string name = printable(kube::make_key(other.name_space, other.name));
    plan.pauses.push_back({PauseKind::application, name, true, name + ", which probably needs it"});
  }
  const protocol::AppReport* report = facts.snapshot->facts.apps();
  if (report == nullptr) return plan;
  constexpr std::array uses = {"a name server", "a registry", "the server for alerts",
                               "the backup target"};
  std::set<std::string> needs;
  for (const protocol::HostedServer& server : report->servers) {
    if (server.app == facts.app.id()) needs.emplace(uses.at(std::to_underlying(server.use)));
  }
  if (!needs.empty()) plan.notes.push_back(std::format("It is {}.", join(needs, " and ")));
  return plan;
}

Plan with_manager_note(Plan plan, const AppFacts& facts) {
  if (const std::string note = manager_note(facts); !note.empty())
    plan.notes.push_back(printable(note));
  return plan;
}

/// The files and claims that go with its pods.
Plan losses_of_app_pods(const AppFacts& facts) {
  const std::vector<kube::ObjectPtr> pods = facts.pods();
  std::vector<EndingPod> ending;
  for (const kube::ObjectPtr& pod : pods) {
    if (!text_at(*pod, "spec", "nodeName").empty()) ending.push_back({&*pod, true});
  }
  Plan plan = plan_pod_file_losses(facts.snapshot->pod_files, ending);
  for (const kube::ObjectPtr& pod : pods) {
    for (const json::Value& volume : json::items_of(*pod, "spec", "volumes")) {
      if (json::find(volume, "ephemeral") == nullptr) continue;
      const std::string claim = std::format("{}-{}", kube::key_of(*pod), text_at(volume, "name"));
      plan.losses.push_back({.kind = LossKind::claim_data,
                             .subject = claim,
                             .text = "the files of the ephemeral claim " + claim});
    }
  }
  return plan;
}

Plan plan_new_pods(const AppFacts& facts, std::string action) {
  Plan plan = losses_of_app_pods(facts);
  plan.action = std::move(action);
  const bool is_rolling = text_at(facts.object, "spec", "strategy", "type") != "Recreate";
  if (facts.app.ready > 0)
    plan.pauses.push_back({PauseKind::application, facts.name(), false,
                           facts.app.ready > 1 && is_rolling
                               ? std::format("the pods of {}, one after another", facts.name())
                               : facts.name() + ", until a new pod is ready"});
  if (facts.is_a(resources::deployments) && is_rolling && !facts.app.claims.empty())
    plan.notes.emplace_back(
        "Its strategy starts the new pod before the old one ends, so both may use "
        "its claims for a moment. To avoid that, stop it and start it.");
  return plan;
}

bool leads_only_to(const json::Value& ingress, const std::set<std::string>& services) {
  std::vector<const json::Value*> backends;
  if (const json::Value* fallback = json::find(ingress, "spec", "defaultBackend"))
    backends.push_back(fallback);
  for (const json::Value& rule : json::items_of(ingress, "spec", "rules")) {
    for (const json::Value& path : json::items_of(rule, "http", "paths"))
      backends.push_back(json::find(path, "backend"));
  }
  return !backends.empty() && std::ranges::all_of(backends, [&](const json::Value* backend) {
    return backend != nullptr &&
           services.contains(
               kube::make_key(kube::namespace_of(ingress), text_at(*backend, "service", "name")));
  });
}

Result<> check_claims_stay(const AppFacts& facts, const std::vector<Companion>& companions) {
  const kube::Store& store = (*facts.snapshot)[resources::claims];
  std::vector<json::Value> claims;
  for (const std::string& key : store.keys_in_namespace(facts.app.name_space))
    claims.push_back(*store.get(key));
  TRY(choose_for_removal({.object = facts.object, .stored = facts.object}, claims));
  for (const Companion& each : companions)
    TRY(choose_for_removal({.object = *each.object, .stored = *each.object}, claims));
  return {};
}

}  // namespace

std::string AppFacts::name() const {
  return printable(kube::make_key(app.name_space, app.name));
}

std::vector<kube::ObjectPtr> AppFacts::pods() const {
  std::vector<kube::ObjectPtr> found;
  for (const apps::PodSummary& pod : app.pods) {
    kube::ObjectPtr each = snapshot->find(resources::pods, app.name_space, pod.name);
    if (each && !kube::is_pod_finished(*each)) found.push_back(std::move(each));
  }
  std::ranges::stable_partition(found, [](const auto& pod) { return !kube::is_pod_ready(*pod); });
  return found;
}

std::vector<Companion> companions_of(const AppFacts& facts) {
  const apps::Snapshot& snapshot = *facts.snapshot;
  const std::vector<apps::Workload> workloads = apps::read_workloads(snapshot);
  std::set<std::string> services;
  std::vector<Companion> companions;
  for (const auto& [key, service] : apps::read_services(snapshot, workloads)) {
    if (service.workloads.size() != 1 ||
        (*service.workloads.begin())->summary.id() != facts.app.id())
      continue;
    services.insert(key);
    companions.push_back({resources::services, snapshot[resources::services].get(key)});
  }
  for (const std::string& key :
       snapshot[resources::ingresses].keys_in_namespace(facts.app.name_space)) {
    kube::ObjectPtr ingress = snapshot[resources::ingresses].get(key);
    if (leads_only_to(*ingress, services))
      companions.push_back({resources::ingresses, std::move(ingress)});
  }
  return companions;
}

Result<> need_template(const AppFacts& facts) {
  if (facts.resource == nullptr)
    return refuse({.field = "APP"}, "an operator manages the pods of {}; change its {} instead",
                  facts.name(), printable(facts.app.kind));
  if (facts.is_a(resources::pods))
    return refuse({.field = "APP"}, "{} is a single pod, which nothing would make again",
                  facts.name());
  return {};
}

Result<Plan> plan_app_restart(const AppFacts& facts) {
  if (facts.is_a(resources::pods)) TRY(need_template(facts));
  if (facts.is_batch())
    return refuse({.field = "APP"}, "{} is a {}, whose pods end by themselves", facts.name(),
                  facts.app.kind);
  if (facts.app.is_stopped)
    return refuse({.field = "APP", .remedies = {remedy::start_app(facts.app.id())}},
                  "{} is stopped", facts.name());
  TRY(check_no_pod_is_stuck(facts));
  TRY(check_new_pod_fits(facts));
  return plan_new_pods(facts, std::format("This replaces the pods of {}.", facts.name()));
}

Result<Plan> plan_app_stop(const AppFacts& facts) {
  TRY(need_template(facts));
  TRY(check_not_bundled(facts));
  const bool is_scheduled = facts.is_a(resources::cron_jobs);
  Plan plan = is_scheduled ? Plan() : losses_of_app_pods(facts);
  plan.action = std::format("This stops {}. Its claims stay.", facts.name());
  plan.pauses.push_back(
      {PauseKind::application, facts.name(), true, facts.name() + ", until you start it"});
  if (is_scheduled && !facts.pods().empty())
    plan.notes.emplace_back("A run that is under way goes on.");
  if (facts.is_a(resources::jobs))
    plan.notes.emplace_back("Its unfinished work then begins again.");
  return with_manager_note(with_dependents(std::move(plan), facts), facts);
}

Result<Plan> plan_app_start(const AppFacts& facts) {
  TRY(need_template(facts));
  return with_manager_note({.action = std::format("This starts {}.", facts.name())}, facts);
}

Result<Plan> plan_tag_change(const AppFacts& facts, const ImageChange& change) {
  TRY(check_not_bundled(facts));
  if (!facts.is_batch()) TRY(check_no_pod_is_stuck(facts));
  TRY(check_new_pod_fits(facts));
  const std::string action = printable(std::format("This changes the image of {} from {} to {}.",
                                                   facts.name(), change.from, change.to));
  Plan plan = facts.is_batch() ? Plan{.action = action} : plan_new_pods(facts, action);
  if (!facts.app.claims.empty())
    plan.notes.push_back(std::format(
        "Another version may convert its data, so that the present one cannot read them. {}",
        facts.app.backup.time.empty() ? "No backup of them is known."
                                      : "Their last backup is of " + facts.app.backup.time + "."));
  return with_manager_note(std::move(plan), facts);
}

Result<Plan> plan_app_removal(const AppFacts& facts) {
  if (facts.resource == nullptr) TRY(need_template(facts));
  TRY(check_not_bundled(facts));
  const std::vector<Companion> companions = companions_of(facts);
  TRY(check_claims_stay(facts, companions));
  Plan plan = losses_of_app_pods(facts);
  plan.action =
      std::format("This removes {}. Its claims and all other objects stay.", facts.name());
  const auto lose = [&plan](std::string_view kind, const json::Value& object) {
    const std::string text = printable(std::format("{} {}", kind, kube::key_of(object)));
    plan.losses.push_back({.kind = LossKind::objects, .subject = text, .text = "the " + text});
  };
  lose(facts.app.kind, facts.object);
  for (const Companion& each : companions) lose(each.resource.kind, *each.object);
  plan.pauses.push_back({PauseKind::application, facts.name(), true, facts.name() + ", for good"});
  return with_manager_note(with_dependents(std::move(plan), facts), facts);
}

}  // namespace tripod::operations
