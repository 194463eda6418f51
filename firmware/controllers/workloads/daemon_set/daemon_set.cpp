#include "firmware/controllers/workloads/daemon_set/daemon_set.h"

#include "firmware/controllers/shell/numbers.h"
#include "firmware/controllers/shell/write_budget.h"
#include "firmware/controllers/workloads/daemon_set/plan.h"
#include "firmware/controllers/workloads/revisions.h"
#include "firmware/controllers/workloads/unselected.h"
#include "firmware/kube/match/node_fit.h"

namespace tripod::controllers {
namespace {

using daemons::Fit;
using daemons::Plan;

struct DaemonToleration {
  std::string_view key;
  std::string_view effect;
  bool host_network_only = false;
};
constexpr DaemonToleration tolerations[] = {
    {"node.kubernetes.io/not-ready", "NoExecute"},
    {"node.kubernetes.io/unreachable", "NoExecute"},
    {"node.kubernetes.io/disk-pressure", "NoSchedule"},
    {"node.kubernetes.io/memory-pressure", "NoSchedule"},
    {"node.kubernetes.io/pid-pressure", "NoSchedule"},
    {"node.kubernetes.io/unschedulable", "NoSchedule"},
    {"node.kubernetes.io/network-unavailable", "NoSchedule", true},
};

constexpr std::string_view generation_label = "pod-template-generation";
constexpr std::string_view generation_annotation = "deprecated.daemonset.template.generation";

void add_tolerations(json::Value& pod) {
  const bool host_network = json::get_bool(pod, "spec", "hostNetwork");
  json::Array& all = json::ensure_array(pod, {"spec", "tolerations"});
  for (const DaemonToleration& each : tolerations) {
    if (each.host_network_only && !host_network) continue;
    json::Value wanted =
        json::Object{{"key", each.key}, {"operator", "Exists"}, {"effect", each.effect}};
    const auto same = std::ranges::find_if(all, [&](const json::Value& present) {
      return json::get_string(present, "key") == each.key &&
             json::get_string(present, "effect") == each.effect;
    });
    if (same == all.end()) {
      all.push_back(std::move(wanted));
    } else {
      *same = std::move(wanted);
    }
  }
}

Fit fit_of(const json::Value& node, const json::Value& pod) {
  const std::string_view name = json::get_string(pod, "spec", "nodeName");
  if (!name.empty() && name != kube::name_of(node)) return {};
  if (!kube::selects_node(pod, node)) return {};
  if (!kube::untolerated_taint(node, pod, {"NoSchedule", "NoExecute"}))
    return {.starts = true, .stays = true};
  return {.starts = false, .stays = !kube::untolerated_taint(node, pod, {"NoExecute"})};
}

/// The node of a pod: where it is, or where its affinity sends it.
std::string_view node_of(const json::Value& pod) {
  const std::string_view bound = json::get_string(pod, "spec", "nodeName");
  if (!bound.empty()) return bound;
  const json::Array* terms =
      json::get_array(pod, "spec", "affinity", "nodeAffinity",
                      "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms");
  for (std::size_t i = 0; terms && i < terms->size(); ++i) {
    const json::Array* fields = json::get_array((*terms)[i], "matchFields");
    for (std::size_t j = 0; fields && j < fields->size(); ++j) {
      const json::Array* values = json::get_array((*fields)[j], "values");
      if (json::get_string((*fields)[j], "key") == "metadata.name" && values && values->size() == 1)
        return json::as_string((*values)[0]);
    }
  }
  return {};
}

void send_to(json::Value& pod, std::string_view node) {
  json::Value field = json::Object{{"key", "metadata.name"}, {"operator", "In"}};
  json::set(field, {"values"}, json::Array{json::Value(node)});
  json::Value term = json::Object{{"matchFields", json::Array{std::move(field)}}};
  json::set(pod,
            {"spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution",
             "nodeSelectorTerms"},
            json::Array{std::move(term)});
}

void sort_pods(Plan& plan, const std::vector<kube::ObjectPtr>& pods) {
  for (const kube::ObjectPtr& pod : pods) {
    if (kube::is_deleting(*pod) && kube::is_pod_finished(*pod)) continue;  // as good as gone
    if (const std::string_view node = node_of(*pod); !node.empty())
      plan.pods[std::string(node)].push_back(pod);
  }
  for (auto& [node, some] : plan.pods) {
    std::ranges::stable_sort(some, {}, [](const kube::ObjectPtr& pod) {
      return std::tuple(json::get_string(*pod, "spec", "nodeName").empty(),
                        kube::created_at(*pod).value_or(WallTime{}), kube::name_of(*pod));
    });
  }
}

void decide_status(Plan& plan) {
  std::int64_t wanted = 0, current = 0, misplaced = 0, ready = 0, available = 0, updated = 0;
  for (const auto& [node, fit] : plan.fits) {
    const auto found = plan.pods.find(node);
    wanted += fit.starts;
    if (found == plan.pods.end()) continue;
    misplaced += !fit.starts;
    if (!fit.starts) continue;
    const json::Value& pod = *found->second[0];
    ++current;
    ready += kube::is_pod_ready(pod);
    available += plan.is_available(pod);
    updated += plan.is_new(pod);
  }
  json::Value object = plan.owner;
  json::Object& status = json::ensure_object(object, {"status"});
  status["desiredNumberScheduled"] = wanted;
  status["currentNumberScheduled"] = current;
  status["numberMisscheduled"] = misplaced;
  status["numberReady"] = ready;
  set_count(status, "updatedNumberScheduled", updated);
  set_count(status, "numberAvailable", available);
  set_count(status, "numberUnavailable", wanted - available);
  set_count(status, "observedGeneration", kube::generation_of(object));
  if (json::equal_semantic(json::find(plan.owner, "status"), json::find(object, "status"))) return;
  plan.decision.writes.push_back(update_status(kube::resources::daemon_sets, std::move(object)));
}

void write_pods(Plan& plan) {
  const json::Value& owner = plan.owner;
  constexpr auto most = static_cast<std::size_t>(burst_max);
  for (std::size_t i = 0; i < std::min(plan.ending.size(), most); ++i)
    plan.decision.writes.push_back(
        delete_pod(kube::resources::daemon_sets, owner, *plan.ending[i]));
  if (plan.starting.empty()) return;
  plan.decision.writes.push_back(check_owner(kube::resources::daemon_sets, owner));
  WriteBudget budget;
  for (const std::string& node : plan.starting) {
    if (budget.is_spent()) break;
    std::uint64_t slot = 0;
    const std::string name =
        free_name(kube::name_of(owner), std::format("{}/{}", kube::uid_of(owner), node), slot,
                  plan.view.pod_taken);
    json::Value pod = pod_from_template(kube::resources::daemon_sets, owner, &plan.daemon, name);
    send_to(pod, node);
    budget.add(plan.decision.writes,
               create_pod(kube::resources::daemon_sets, owner, std::move(pod)));
  }
}

/// The template as pods of the current revision get it.
json::Value daemon_template(const json::Value& owner, std::string_view hash) {
  const json::Value* present = json::find(owner, "spec", "template");
  json::Value pod = present ? *present : json::Value(json::Object());
  add_tolerations(pod);
  kube::set_label(pod, revision_label, hash);
  if (const auto generation = kube::annotation(owner, generation_annotation); !generation.empty())
    kube::set_label(pod, generation_label, generation);
  return pod;
}

}  // namespace

Decision reconcile_daemon_set(const DaemonSetView& view, WallTime now) {
  constexpr const kube::Resource& resource = kube::resources::daemon_sets;
  const json::Value& owner = *view.owner;
  Decision decision;
  if (kube::is_deleting(owner)) return decision;
  const kube::LabelSelector selector = selector_of(resource, owner);
  if (!selects_template(selector, owner)) return decision;
  Claim pods = claim(resource, owner, selector, kube::resources::pods, view.pods);
  Claim owned =
      claim(resource, owner, selector, kube::resources::controller_revisions, view.revisions);
  std::ranges::move(pods.writes, std::back_inserter(decision.writes));
  std::ranges::move(owned.writes, std::back_inserter(decision.writes));
  decision.look_again_in(Duration::zero());  // once the revisions are as they should be
  if (!decision.writes.empty()) return decision;
  Revisions revisions =
      sort_revisions(resource, owner, std::move(owned.owned), view.revision_taken);
  decision.writes = std::move(revisions.writes);
  if (revisions.is_unselected)
    return {.notes = {unselected_note(resource, owner, kube::resources::controller_revisions)}};
  if (!revisions.latest) return decision;
  const std::string hash(pod_label_of(*revisions.latest));
  Plan plan{.view = view,
            .owner = owner,
            .now = now,
            .hash = hash,
            .daemon = daemon_template(owner, hash),
            .fits = {},
            .pods = {},
            .starting = {},
            .ending = {},
            .decision = {}};
  if (!selector.matches(kube::labels_of(plan.daemon)))
    return {.notes = {unselected_note(resource, owner, kube::resources::pods)}};
  for (const kube::ObjectPtr& node : view.nodes)
    plan.fits[std::string(kube::name_of(*node))] = fit_of(*node, plan.daemon);
  sort_pods(plan, pods.owned);
  decide_status(plan);
  daemons::balance(plan);
  if (plan.starting.empty() && plan.ending.empty()) daemons::roll(plan);
  write_pods(plan);
  std::set<std::string_view> live;
  for (const kube::ObjectPtr& pod : pods.owned) live.insert(kube::label(*pod, revision_label));
  remove_old_revisions(owner, revisions, live, plan.decision);
  return std::move(plan.decision);
}

DaemonSetController::DaemonSetController(Hub& hub, const PodNames& names)
    : Controller(hub, "daemonset", "daemonset-controller"),
      owners_(hub.informer(kube::resources::daemon_sets).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      revisions_(hub.informer(kube::resources::controller_revisions).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      names_(names) {
  follow(owners_, pods_, kube::resources::daemon_sets, queue());
  pods_.add_handler([this](const kube::Change& change) { on_pod(change); });
  revisions_.add_handler([this](const kube::Change& change) {
    if (change.now) return;
    const auto owner = kube::controller_of(*change.before);  // makes it again if it is in use
    if (owner && owner->kind == "DaemonSet")
      queue().add(kube::make_key(kube::namespace_of(*change.before), owner->name));
  });
  nodes_.add_handler([this](const kube::Change& change) {
    const auto same = [&](std::string_view part, std::string_view field) {
      return json::equal_semantic(json::find(*change.before, part, field),
                                  json::find(*change.now, part, field));
    };
    if (change.before && change.now && same("metadata", "labels") && same("spec", "taints")) return;
    for (std::string& key : owners_.keys()) queue().add(std::move(key));
  });
}

/// Pods that fail again and again on a node are replaced ever more slowly.
void DaemonSetController::on_pod(const kube::Change& change) {
  constexpr Duration first = std::chrono::seconds(1);
  constexpr Duration most = std::chrono::minutes(15);
  if (!change.before || json::get_string(*change.before, "status", "phase") != "Failed") return;
  if (kube::is_deleting(*change.before) || (change.now && !kube::is_deleting(*change.now))) return;
  const auto owner = kube::controller_of(*change.before);
  if (!owner || owner->kind != "DaemonSet") return;
  const MonotonicTime now = hub().clock().now();
  std::erase_if(failures_, [&](const auto& each) { return each.second.last + 2 * most < now; });
  Failures& failures = failures_[std::format("{}/{}", owner->uid,
                                             json::get_string(*change.before, "spec", "nodeName"))];
  failures.delay = std::clamp<Duration>(failures.delay * 2, first, most);
  failures.last = now;
}

Duration DaemonSetController::patience(const std::string& key) {
  const auto found = failures_.find(key);
  if (found == failures_.end()) return Duration::zero();
  return found->second.last + found->second.delay - hub().clock().now();
}

Decision DaemonSetController::reconcile(const std::string& key, WallTime now) {
  const kube::ObjectPtr owner = owners_.get(key);
  if (!owner) return {};
  const std::string ns(kube::namespace_of(*owner));
  return reconcile_daemon_set(
      {.owner = owner,
       .pods = claim_candidates(pods_, kube::resources::daemon_sets, *owner),
       .revisions = revision_candidates(revisions_, kube::resources::daemon_sets, *owner),
       .nodes = nodes_.list(),
       .pod_taken = names_.in_namespace(ns),
       .revision_taken =
           [&](const std::string& name) {
             return revisions_.get(kube::make_key(ns, name)) != nullptr;
           },
       .patience =
           [&](std::string_view node) {
             return patience(std::format("{}/{}", kube::uid_of(*owner), node));
           }},
      now);
}

}  // namespace tripod::controllers
