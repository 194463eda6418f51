#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::scheduler {
namespace {

bool selected(const kube::LabelSelector& selector, const PodInfo& pod) {
  return selector.matches_by([&](std::string_view key) { return pod.labels.get(key); });
}

std::int64_t count_at(const std::map<std::string, std::int64_t, std::less<>>& counts,
                      std::optional<std::string_view> value) {
  if (!value) return 0;
  const auto found = counts.find(*value);
  return found == counts.end() ? 0 : found->second;
}

}  // namespace

bool is_spread_over(const Spread& spread, const PodInfo& pod, const NodeInfo& node) {
  return !node.name.empty() && (!spread.by_affinity || selects(pod, node)) &&
         (!spread.by_taints || !has_untolerated_taint(node, pod));
}

bool is_counted(const Spread& spread, const PodInfo& pod, const PodInfo& other) {
  if (other.deleting) return false;
  if (spread.of_controller)
    return !pod.controller_uid.empty() && other.controller_uid == pod.controller_uid;
  return other.name_space() == pod.name_space() && selected(spread.pods, other);
}

std::int64_t count_for(const Spread& spread, const PodInfo& pod, const NodeInfo& node) {
  if (spread.of_controller) {
    const auto found = node.by_controller.find(pod.controller_uid);
    return found == node.by_controller.end() ? 0 : found->second;
  }
  return std::ranges::count_if(
      node.residents, [&](const PodPtr& resident) { return is_counted(spread, pod, *resident); });
}

Neighbours::Neighbours(const Nodes& nodes, const PodInfo& pod, const NamespaceLabels& namespaces,
                       const Profile& profile)
    : pod_(pod), namespaces_(namespaces), profile_(profile) {
  if (pod.company) {
    near_.resize(pod.company->near.size());
    apart_.resize(pod.company->apart.size());
  }
  for (const auto& [name, node] : nodes) {
    for (const PodPtr& resident : node.residents) {
      if (pod.company || resident->company) count_resident(node, *resident);
    }
  }
  for (const Spread& spread : spreads_of(pod, profile)) {
    if (spread.required) count_spread(nodes, spread);
  }
}

Neighbours Neighbours::with_nominated(const NodeInfo& node, const std::vector<PodPtr>& pods) const {
  Neighbours copy = *this;
  for (const PodPtr& each : pods) copy.count_resident(node, *each);
  return copy;
}

bool matches(const PodTerm& term, const PodInfo& pod, const NamespaceLabels& namespaces) {
  const std::string_view ns = pod.name_space();
  bool within = term.namespaces.contains(ns);
  if (!within && term.namespaces_by_label) {
    const json::Value* labels = namespaces ? namespaces(ns) : nullptr;
    within = term.namespaces_by_label->matches(labels);
  }
  return within && selected(term.pods, pod);
}

void Neighbours::count_resident(const NodeInfo& node, const PodInfo& resident) {
  const auto add = [&](std::map<std::string, Counts, std::less<>>& to, const PodTerm& term,
                       std::int64_t amount) {
    if (const auto value = node.label(term.topology_key))
      to[term.topology_key][std::string(*value)] += amount;
  };
  if (const Company* theirs = resident.company.get()) {
    for (const PodTerm& term : theirs->apart) {
      if (matches(term, pod_)) add(shunned_by_, term, 1);
    }
    for (const PodTerm& term : theirs->near) {
      if (matches(term, pod_)) add(score_, term, profile_.hard_affinity_weight);
    }
    const bool counts = !profile_.ignores_preferences_of_residents;
    for (const PodTerm& term : theirs->rather_near) {
      if (counts && matches(term, pod_)) add(score_, term, term.weight);
    }
    for (const PodTerm& term : theirs->rather_apart) {
      if (counts && matches(term, pod_)) add(score_, term, -term.weight);
    }
  }
  const Company* ours = pod_.company.get();
  if (!ours) return;
  for (const PodTerm& term : ours->rather_near) {
    if (matches(term, resident)) add(score_, term, term.weight);
  }
  for (const PodTerm& term : ours->rather_apart) {
    if (matches(term, resident)) add(score_, term, -term.weight);
  }
  const auto count = [&](const PodTerm& term, Counts& counts) {
    if (const auto value = node.label(term.topology_key)) ++counts[std::string(*value)];
  };
  // A pod is company only if it is what all terms ask for.
  if (std::ranges::all_of(ours->near,
                          [&](const PodTerm& term) { return matches(term, resident); })) {
    for (std::size_t i = 0; i < near_.size(); ++i) count(ours->near[i], near_[i]);
  }
  for (std::size_t i = 0; i < apart_.size(); ++i) {
    if (matches(ours->apart[i], resident)) count(ours->apart[i], apart_[i]);
  }
}

void Neighbours::count_spread(const Nodes& nodes, const Spread& spread) {
  Domains domains{.spread = &spread, .pods = {}, .fewest = 0, .counts_itself = false};
  // Nodes count only if they have the labels of all required constraints.
  const auto is_complete = [&](const NodeInfo& node) {
    return std::ranges::all_of(spreads_of(pod_, profile_), [&](const Spread& each) {
      return !each.required || node.label(each.topology_key);
    });
  };
  for (const auto& [name, node] : nodes) {
    if (!is_complete(node) || !is_spread_over(spread, pod_, node)) continue;
    domains.pods[std::string(*node.label(spread.topology_key))] += count_for(spread, pod_, node);
  }
  domains.counts_itself = spread.of_controller || selected(spread.pods, pod_);
  if (std::ssize(domains.pods) >= spread.domains_min && !domains.pods.empty()) {
    domains.fewest = std::ranges::min_element(domains.pods, {}, [](const auto& each) {
                       return each.second;
                     })->second;
  }
  spreads_.push_back(std::move(domains));
}

/// Nobody is there whom it wants to be near, and it is such a pod itself: somebody has to begin.
bool Neighbours::is_first_of_its_kind() const {
  return std::ranges::all_of(near_, [](const Counts& counts) { return counts.empty(); }) &&
         std::ranges::all_of(pod_.company->near,
                             [&](const PodTerm& term) { return matches(term, pod_); });
}

Refusal Neighbours::refuse_spreading(const NodeInfo& node) const {
  constexpr std::string_view spreading = "node(s) didn't match pod topology spread constraints";
  for (const Domains& each : spreads_) {
    const auto value = node.label(each.spread->topology_key);
    if (!value)
      return {Plugin::pod_topology_spread, std::format("{} (missing required label)", spreading),
              false};
    if (count_at(each.pods, value) + each.counts_itself - each.fewest > each.spread->skew_max)
      return {Plugin::pod_topology_spread, std::string(spreading), true};
  }
  return {};
}

Refusal Neighbours::refuse(const NodeInfo& node) const {
  if (profile_.may_refuse(Plugin::pod_topology_spread)) {
    if (Refusal refusal = refuse_spreading(node); !refusal.reason.empty()) return refusal;
  }
  if (!profile_.may_refuse(Plugin::inter_pod_affinity)) return {};
  if (pod_.company && !near_.empty()) {
    bool together = true;
    bool labelled = true;
    for (std::size_t i = 0; i < near_.size(); ++i) {
      const auto value = node.label(pod_.company->near[i].topology_key);
      labelled = labelled && value;
      together = together && count_at(near_[i], value) > 0;
    }
    if (!together && !(labelled && is_first_of_its_kind()))
      return {Plugin::inter_pod_affinity, "node(s) didn't match pod affinity rules", false};
  }
  for (std::size_t i = 0; i < apart_.size(); ++i) {
    if (count_at(apart_[i], node.label(pod_.company->apart[i].topology_key)) > 0)
      return {Plugin::inter_pod_affinity, "node(s) didn't match pod anti-affinity rules", true};
  }
  for (const auto& [key, counts] : shunned_by_) {
    if (count_at(counts, node.label(key)) > 0)
      return {Plugin::inter_pod_affinity,
              "node(s) didn't satisfy existing pods anti-affinity rules", true};
  }
  return {};
}

std::int64_t Neighbours::affinity(const NodeInfo& node) const {
  std::int64_t total = 0;
  for (const auto& [key, counts] : score_) total += count_at(counts, node.label(key));
  return total;
}

}  // namespace tripod::scheduler
