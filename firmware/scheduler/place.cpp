#include "firmware/scheduler/place.h"

#include "firmware/scheduler/plugins/scores.h"
#include "platform/base/bytes.h"

namespace tripod::scheduler {
namespace {

struct Answer {
  std::vector<std::string> reasons;
  bool resolvable = false;  // if pods left the node
  Plugins plugins{};        // whose answer has to change
};

Answer answer_of(Refusal refusal) {
  if (refusal.reason.empty()) return {};
  return {{std::move(refusal.reason)}, refusal.resolvable, Plugins(refusal.plugin)};
}

/// All plugins, in order, up to the first that says no.
Answer ask(const NodeInfo& node, const PodInfo& pod, const Neighbours& neighbours,
           const Around& around) {
  for (const Plugin plugin : node_plugins) {
    if (!around.profile->may_refuse(plugin)) continue;
    std::vector<std::string> reasons = objections(plugin, node, pod, *around.profile);
    if (reasons.empty()) continue;
    Answer answer{.reasons = std::move(reasons), .plugins = Plugins(plugin)};
    if (plugin != Plugin::node_ports && plugin != Plugin::node_resources_fit) return answer;
    answer.resolvable = is_large_enough(node, pod);
    if (!answer.resolvable) answer.plugins.add(Plugin::node_resources_fit);
    return answer;
  }
  Refusal refusal = around.volumes ? around.volumes(node) : Refusal();
  if (refusal.reason.empty()) refusal = neighbours.refuse(node);
  if (refusal.reason.empty() && around.devices) refusal = around.devices(node);
  return answer_of(std::move(refusal));
}

/// As if those who are waiting for room there had it already, unless they are less important.
Answer ask_with_nominated(const NodeInfo& node, const PodInfo& pod, const Neighbours& neighbours,
                          const Around& around) {
  std::vector<PodPtr> nominated;
  if (around.nominated) nominated = around.nominated(node.name);
  std::erase_if(nominated, [&](const PodPtr& each) {
    return each->priority < pod.priority || each->key == pod.key;
  });
  if (nominated.empty()) return ask(node, pod, neighbours, around);
  NodeInfo fuller = node;
  for (const PodPtr& each : nominated) fuller.place(each);
  Answer answer = ask(fuller, pod, neighbours.with_nominated(node, nominated), around);
  if (!answer.reasons.empty()) return answer;
  // They may yet go elsewhere, so they do not satisfy an affinity.
  return answer_of(neighbours.refuse(node));
}

}  // namespace

std::vector<const NodeInfo*> feasible_nodes(const Nodes& nodes, const PodInfo& pod,
                                            const Around& around) {
  const Neighbours neighbours(nodes, pod, around.namespaces, *around.profile);
  std::vector<const NodeInfo*> feasible;
  for (const auto& [name, node] : nodes) {
    if (!node.name.empty() && ask_with_nominated(node, pod, neighbours, around).reasons.empty())
      feasible.push_back(&node);
  }
  return feasible;
}

Placement place(const Nodes& nodes, const PodInfo& pod, std::uint64_t seed, const Around& around) {
  Placement result;
  std::vector<const NodeInfo*> feasible;
  const Neighbours neighbours(nodes, pod, around.namespaces, *around.profile);
  if (const auto own = nodes.find(around.own_node);
      own != nodes.end() && !own->second.name.empty() &&
      ask_with_nominated(own->second, pod, neighbours, around).reasons.empty()) {
    result.node = own->first;
    return result;
  }
  const std::uint64_t draw = fnv1a(pod.uid, seed ^ 0xcbf29ce484222325ULL);
  // Where the search begins matters when it ends before it saw all.
  const std::size_t enough = around.profile->enough_of(nodes.size());
  auto next = nodes.begin();
  if (enough < nodes.size()) std::advance(next, draw % nodes.size());
  for (std::size_t seen = 0; seen < nodes.size() && feasible.size() < enough; ++seen) {
    if (next == nodes.end()) next = nodes.begin();
    const auto& [name, node] = *next++;
    if (node.name.empty()) continue;  // pods are bound to it, but there is no such Node object
    ++result.nodes;
    Answer answer = ask_with_nominated(node, pod, neighbours, around);
    for (std::string& reason : answer.reasons) ++result.reasons[std::move(reason)];
    result.rejected_by.add(answer.plugins);
    if (answer.resolvable) result.resolvable.push_back(name);
    if (answer.reasons.empty()) feasible.push_back(&node);
  }
  if (feasible.empty()) return result;
  if (around.data_locality) {
    const auto locality = [&](const NodeInfo* node) { return around.data_locality(*node); };
    const int nearest = locality(std::ranges::max(feasible, {}, locality));
    std::erase_if(feasible, [&](const NodeInfo* node) { return locality(node) < nearest; });
  }
  std::vector<const NodeInfo*> best;
  std::int64_t most = -1;
  const std::vector<Scores> scores = score(nodes, feasible, pod, neighbours, *around.profile,
                                           around.device_preference, around.storage_utilization);
  for (std::size_t i = 0; i < feasible.size(); ++i) {
    const std::int64_t total = scores[i].total(*around.profile);
    if (total > most) best.clear();
    most = std::max(most, total);
    if (total == most) best.push_back(feasible[i]);
  }
  result.node = best[(draw ^ draw >> 29) % best.size()]->name;
  result.reasons.clear();
  result.resolvable.clear();
  result.rejected_by = {};
  return result;
}

namespace {

struct Candidate {
  std::string node;
  std::vector<PodPtr> victims;  // the most important first
  int violations = 0;           // victims that a budget protects
};

bool is_more_important(const PodPtr& a, const PodPtr& b) {
  return a->priority != b->priority ? a->priority > b->priority : a->started < b->started;
}

/// Splits off those whose loss a budget does not allow any more.
std::vector<PodPtr> protected_of(std::vector<PodPtr>& pods, std::vector<Budget> budgets) {
  std::vector<PodPtr> kept;
  std::erase_if(pods, [&](const PodPtr& pod) {
    bool violates = false;
    for (Budget& budget : budgets) {
      if (budget.ns != pod->name_space() ||
          !budget.pods.matches_by([&](std::string_view key) { return pod->labels.get(key); }))
        continue;
      violates = --budget.allowed < 0 || violates;
    }
    if (violates) kept.push_back(pod);
    return violates;
  });
  return kept;
}

/// Whom the node has to lose for the pod; nothing if even all less important ones are not enough.
/// Then the plugin that still objects is added to `rejected_by`.
std::optional<Candidate> try_node(Nodes& nodes, NodeInfo& node, const PodInfo& pod,
                                  const std::vector<Budget>& budgets, const Around& around,
                                  Plugins& rejected_by) {
  const auto objectors = [&] {
    const Neighbours neighbours(nodes, pod, around.namespaces, *around.profile);
    return ask_with_nominated(node, pod, neighbours, around).plugins;
  };
  std::vector<PodPtr> lesser;
  std::ranges::copy_if(node.residents, std::back_inserter(lesser),
                       [&](const PodPtr& each) { return each->priority < pod.priority; });
  if (lesser.empty()) return std::nullopt;
  std::ranges::stable_sort(lesser, is_more_important);
  const std::vector<PodPtr> all = lesser;
  for (const PodPtr& each : all) node.unplace(each);
  const Plugins remaining = objectors();
  const bool possible = remaining.empty();
  rejected_by.add(remaining);
  Candidate candidate{.node = node.name, .victims = {}};
  // Some may stay after all: those that budgets protect first, and the more important first.
  const std::vector<PodPtr> sheltered = protected_of(lesser, budgets);
  for (const std::vector<PodPtr>* group : {&sheltered, &std::as_const(lesser)}) {
    for (const PodPtr& each : *group) {
      node.place(each);
      if (!possible || objectors().empty()) continue;
      node.unplace(each);
      candidate.victims.push_back(each);
      candidate.violations += group == &sheltered;
    }
  }
  for (const PodPtr& each : candidate.victims) node.place(each);
  if (!possible) return std::nullopt;
  std::ranges::stable_sort(candidate.victims, is_more_important);
  return candidate;
}

/// What makes one choice better than another, in this order; less is better.
auto cost_of(const Candidate& each) {
  std::int64_t sum = 0;
  WallTime earliest = WallTime::max();
  const std::int64_t highest = each.victims.empty() ? INT64_MIN : each.victims[0]->priority;
  for (const PodPtr& victim : each.victims) {
    sum += victim->priority + INT32_MAX + 1LL;  // so that more of them cost more
    if (victim->priority == highest) earliest = std::min(earliest, victim->started);
  }
  return std::tuple(each.violations, highest, sum, each.victims.size(),
                    -earliest.time_since_epoch().count());
}

}  // namespace

Preemption preempt(Nodes& nodes, const PodInfo& pod, const Placement& placement,
                   const std::vector<Budget>& budgets, const Around& around) {
  std::optional<Candidate> best;
  Plugins rejected_by;
  for (const std::string& name : placement.resolvable) {
    auto candidate = try_node(nodes, nodes.find(name)->second, pod, budgets, around, rejected_by);
    if (candidate && (!best || cost_of(*candidate) < cost_of(*best))) best = std::move(candidate);
  }
  if (best) return {std::move(best->node), std::move(best->victims), {}, {}};
  Placement why;
  why.nodes = placement.nodes;
  const int tried = static_cast<int>(placement.resolvable.size());
  if (tried > 0) why.reasons["No preemption victims found for incoming pod"] = tried;
  if (placement.nodes > tried)
    why.reasons["Preemption is not helpful for scheduling"] = placement.nodes - tried;
  return {{}, {}, why.message(), rejected_by};
}

std::string Placement::message() const {
  if (nodes == 0) return "no nodes available to schedule pods";
  if (!problem.empty()) return std::format("0/{} nodes are available: {}.", nodes, problem);
  std::vector<std::string> parts;
  for (const auto& [reason, count] : reasons) parts.push_back(std::format("{} {}", count, reason));
  std::ranges::sort(parts);
  // A pod may lack thousands of resources, and this text goes into its status.
  constexpr std::size_t reasons_max = 32;
  if (const std::size_t count = parts.size(); count > reasons_max) {
    parts.resize(reasons_max);
    parts.push_back(std::format("and {} more reasons", count - reasons_max));
  }
  std::string text = std::format("0/{} nodes are available: ", nodes);
  for (std::size_t i = 0; i < parts.size(); ++i) text += (i > 0 ? ", " : "") + parts[i];
  return text + ".";
}

}  // namespace tripod::scheduler
