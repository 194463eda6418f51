// What refuses new pods because of the outage: quotas that old pods still use, and dead webhooks.

#include "firmware/apiserver/admission/webhooks/hook.h"
#include "firmware/apps/outage/scenario.h"

namespace tripod::apps {
namespace {

using apiserver::admission::Hook;

/// One that fails closed, runs in the cluster, and keeps none of its pods.
struct LostWebhook {
  Hook hook;
  std::vector<const Pod*> pods;  // that are ready now
};

bool hears_of(const Hook& hook, std::string_view operation, const kube::Resource& resource,
              std::string_view subresource = {}) {
  return std::ranges::any_of(hook.rules, [&](const apiserver::admission::Rule& rule) {
    return rule.fits(operation, served_row(resource), subresource);
  });
}

bool is_asked_about(const Snapshot& snapshot, const Hook& hook, const Pod& pod) {
  using kube::resources::nodes, kube::resources::pods;
  if (hears_of(hook, "UPDATE", nodes) || hears_of(hook, "UPDATE", nodes, "status")) return true;
  const auto covers = [&](std::string_view name) {
    const kube::ObjectPtr object = snapshot[kube::resources::namespaces].get(name);
    return hook.namespaces.matches(object ? kube::labels_of(*object) : nullptr);
  };
  // The controllers and the scheduler need their leases.
  if (hears_of(hook, "UPDATE", kube::resources::leases) && covers("kube-system") &&
      hook.objects.matches(nullptr))
    return true;
  const auto selects = [&](const scheduler::PodInfo& info) {
    return hook.objects.matches_by([&](std::string_view key) { return info.labels.get(key); });
  };
  return (hears_of(hook, "CREATE", pods) || hears_of(hook, "DELETE", pods) ||
          hears_of(hook, "CREATE", pods, "binding") || hears_of(hook, "UPDATE", pods, "status")) &&
         covers(pod.info->name_space()) &&
         (selects(*pod.info) || (pod.next && selects(*pod.next->info)));
}

void add_lost_webhooks(const Scenario& scenario, const kube::Resource& resource, Hook::Kind kind,
                       std::vector<LostWebhook>& lost) {
  for (const kube::ObjectPtr& configuration : scenario.model.snapshot[resource].list()) {
    for (const json::Value& document : json::items_of(*configuration, "webhooks")) {
      const json::Value* target = json::find(document, "clientConfig", "service");
      LostWebhook webhook{Hook(kind, kube::name_of(*configuration), document), {}};
      if (target == nullptr || webhook.hook.ignored) continue;
      const auto service = scenario.model.services.find(kube::make_key(
          json::get_string(*target, "namespace"), json::get_string(*target, "name")));
      if (service != scenario.model.services.end())
        std::ranges::copy_if(service->second.pods, std::back_inserter(webhook.pods),
                             &Pod::is_ready);
      const auto goes_on = [&](const Pod* pod) {
        return scenario.fates.at(pod).verdict == Verdict::keeps_serving;
      };
      if (std::ranges::none_of(webhook.pods, goes_on)) lost.push_back(std::move(webhook));
    }
  }
}

/// Adds the charges to those of the same quotas.
void add_charges(Charges& sum, const Charges& more) {
  for (const auto& [quota, amounts] : more) kube::add(sum[quota], amounts);
}

}  // namespace

void apply_quotas(Scenario& scenario) {
  const Snapshot& snapshot = scenario.model.snapshot;
  const kube::Store& quotas = snapshot[kube::resources::resource_quotas];
  if (quotas.size() == 0) return;
  Charges needed;
  Charges allowed;  // what is freed counts as a higher limit
  for (const kube::ObjectPtr& quota : quotas.list()) {
    needed[kube::key_of(*quota)] = kube::amounts_of(json::find(*quota, "status", "used"));
    allowed[kube::key_of(*quota)] = kube::amounts_of(json::find(*quota, "spec", "hard"));
  }
  const Charges limits = allowed;
  for (const auto& [pod, prospect] : scenario.prospects) {
    if (!pod->next || pod->state == Pod::State::next_run) continue;
    add_charges(needed, pod->next->charges);
    if (pod->state == Pod::State::bound && !scenario.terminating.contains(pod))
      add_charges(allowed,
                  charges_of(snapshot, *snapshot[kube::resources::pods].get(pod->info->key)));
  }
  for (const auto& [pod, prospect] : scenario.prospects) {
    if (!pod->next) continue;
    for (const auto& [quota, amounts] : pod->next->charges) {
      for (const auto& [name, amount] : amounts) {
        if (limits.at(quota).contains(name) && needed[quota][name] > allowed[quota][name])
          scenario.fates.at(pod).raise_to(Finding(Cause::quota, quota));
      }
    }
  }
}

void apply_webhooks(Scenario& scenario) {
  std::vector<LostWebhook> lost;
  add_lost_webhooks(scenario, mutating_webhooks, Hook::Kind::mutating, lost);
  add_lost_webhooks(scenario, validating_webhooks, Hook::Kind::validating, lost);
  const auto blocks = [&](const LostWebhook& webhook, const Pod* pod) {
    return is_asked_about(scenario.model.snapshot, webhook.hook, *pod);
  };
  for (const LostWebhook& webhook : lost) {
    // Others wait until it is back, unless its own pods wait for such a webhook.
    Finding wait(Cause::webhook, webhook.hook.name);
    for (const Pod* pod : webhook.pods) {
      const Finding& fate = scenario.fates.at(pod);
      if (!fate.is_better_than(wait) ||
          std::ranges::any_of(lost, [&](const LostWebhook& each) { return blocks(each, pod); }))
        continue;
      wait.verdict = fate.verdict;
      wait.delay_s = fate.delay_s;
    }
    if (!webhook.hook.conditions.is_null()) wait.verdict = std::min(wait.verdict, Verdict::unknown);
    for (const auto& [pod, prospect] : scenario.prospects) {
      if (blocks(webhook, pod)) scenario.fates.at(pod).raise_to(wait);
    }
  }
}

}  // namespace tripod::apps
