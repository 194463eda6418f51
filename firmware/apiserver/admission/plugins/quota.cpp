// ResourceQuota: a write that takes something is charged in its own transaction, so that no number
// of servers and writers together exceeds a quota. What ends gives back by the controller's count.

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "firmware/kube/quota/usage.h"

namespace tripod::apiserver::admission {

namespace {

using kube::Amounts;

constexpr kube::GroupResource quotas{"", "resourcequotas"};

/// What the write takes more than `old`, which may be null.
Amounts taken_by(const Write& write, const json::Value* old) {
  const kube::GroupResource resource = write.row.group_resource();
  Amounts taken = kube::usage_of(resource, write.object, write.context.now);
  if (old) {
    for (const auto& [name, amount] : kube::usage_of(resource, *old, write.context.now)) {
      if (const auto now = taken.find(name); now != taken.end()) now->second -= amount;
    }
  }
  std::erase_if(taken, [](const auto& entry) {
    return entry.second.is_zero() || entry.second.is_negative();
  });
  return taken;
}

std::string text_of(const Amounts& amounts) {
  std::string text;
  for (const auto& [name, amount] : amounts)
    text += std::format("{}{}={}", text.empty() ? "" : ",", name, amount.to_string());
  return text;
}

/// The limits of the quota that are about the write.
Amounts concerned_by(const json::Value& quota, const Write& write) {
  const kube::GroupResource resource = write.row.group_resource();
  Amounts concerned = kube::amounts_of(json::find(quota, "status", "hard"));
  std::erase_if(concerned,
                [&](const auto& limit) { return !kube::is_taken_by(resource, limit.first); });
  if (!concerned.empty() && !kube::is_selected(quota, resource, write.object)) concerned.clear();
  return concerned;
}

/// An update moves the object into the quota's scopes: a pod gets a deadline, a claim another
/// VolumeAttributesClass. The quota is then charged for all of it.
bool enters(const json::Value& quota, const Write& write) {
  const kube::GroupResource resource = write.row.group_resource();
  return write.old && !kube::is_selected(quota, resource, *write.old) &&
         kube::is_selected(quota, resource, write.object);
}

/// What a pod has to say because of the quota, and does not: when it is created or resized, and
/// when it changes its scopes.
std::string lack_of(const json::Value& quota, const Write& write) {
  if (write.row.group_resource() != pods) return {};
  const auto has_deadline = [](const json::Value& pod) {
    return json::get_int(pod, "spec", "activeDeadlineSeconds").has_value();
  };
  if (write.old && write.context.subresource != "resize" &&
      has_deadline(*write.old) == has_deadline(write.object))
    return {};
  const std::string missing = kube::missing_amounts(write.object, concerned_by(quota, write));
  if (missing.empty()) return {};
  return std::format("failed quota: {}: must specify {}", kube::name_of(quota), missing);
}

/// In release 0.3.0, even empty `resources` of a pod exempted its containers from stating amounts.
/// Its workloads must still be able to replace their pods.
void warn_of_empty_resources(const json::Value& quota, Write& write) {
  if (write.old || write.row.group_resource() != pods) return;
  const json::Value* own = json::find(write.object, "spec", "resources");
  if (!own) return;
  for (const std::string_view which : {"requests", "limits"})
    if (!kube::amounts_of(json::find(*own, which)).empty()) return;
  json::Value pod = write.object;
  json::erase(pod, {"spec", "resources"});
  const std::string missing = kube::missing_amounts(pod, concerned_by(quota, write));
  if (missing.empty()) return;
  std::string text =
      std::format("spec.resources: Kubernetes refuses this: failed quota: {}: must specify {}",
                  kube::name_of(quota), missing);
  if (!std::ranges::contains(write.warnings, text)) write.warnings.push_back(std::move(text));
}

/// Why the quota does not bear it, and else what it is when it does. Nothing at all: it says
/// nothing about this write.
struct Bill {
  std::string refusal;
  std::optional<json::Value> quota;
};

Bill bill(const json::Value& quota, const Write& write, const Amounts& taken) {
  const Amounts hard = kube::amounts_of(json::find(quota, "status", "hard"));
  Amounts used = kube::amounts_of(json::find(quota, "status", "used"));
  const Amounts concerned = concerned_by(quota, write);
  if (concerned.empty()) return {};
  const std::string_view name = kube::name_of(quota);
  std::string unknown;
  for (const auto& [key, limit] : concerned) {
    if (!used.contains(key)) unknown += (unknown.empty() ? "" : ",") + key;
  }
  if (!unknown.empty())
    return {std::format("status unknown for quota: {}, resources: {}", name, unknown), {}};
  const Amounts requested = kube::masked(taken, hard);
  if (requested.empty()) return {};
  Amounts exceeded;
  const Amounts before = used;
  for (const auto& [key, amount] : requested) {
    used[key] += amount;
    if (used[key] > hard.find(key)->second) exceeded.emplace(key, amount);
  }
  if (!exceeded.empty()) {
    return {std::format("exceeded quota: {}, requested: {}, used: {}, limited: {}", name,
                        text_of(exceeded), text_of(kube::masked(before, exceeded)),
                        text_of(kube::masked(hard, exceeded))),
            {}};
  }
  json::Value charged = quota;
  json::set(charged, {"status", "used"}, kube::to_json(used));
  return {{}, std::move(charged)};
}

}  // namespace

kube::Outcome<> charge_quotas(Write& write) {
  const kube::GroupResource resource = write.row.group_resource();
  const std::string_view part = write.context.subresource;
  const bool is_whole = part.empty() || (part == "resize" && resource == pods);
  if (write.operation == Operation::remove || !write.row.namespaced || !is_whole ||
      !kube::is_counted(resource) || (write.old && !kube::is_charged_for_changes(resource)))
    return {};
  const auto all = write.cluster.list(quotas, write.name_space);
  if (all.empty()) return {};
  const Amounts added = taken_by(write, write.old);
  const Amounts whole = write.old ? taken_by(write, nullptr) : added;
  for (const json::Value* quota : all) {
    warn_of_empty_resources(*quota, write);
    const std::string lack = lack_of(*quota, write);
    if (lack.empty()) continue;
    if (!write.cluster.is_confirmed(quotas, *quota)) return {};  // to be asked again
    return write.refuse(lack);
  }
  for (const json::Value* quota : all) {
    const Amounts& taken = enters(*quota, write) ? whole : added;
    if (taken.empty()) continue;
    Bill result = bill(*quota, write, taken);
    if (!result.refusal.empty()) {
      if (!write.cluster.is_confirmed(quotas, *quota)) return {};  // to be asked again
      return write.refuse(result.refusal);
    }
    if (result.quota) write.cluster.write_along(quotas, std::move(*result.quota));
  }
  return {};
}

}  // namespace tripod::apiserver::admission
