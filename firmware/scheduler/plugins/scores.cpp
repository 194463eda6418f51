#include "firmware/scheduler/plugins/scores.h"

#include <cmath>

namespace tripod::scheduler {
namespace {

constexpr std::int64_t score_max = 100;
constexpr std::string_view host_label = "kubernetes.io/hostname";

using Feasible = std::vector<const NodeInfo*>;

// --- of one node ---

std::int64_t amount_of(const std::string& resource, const Resources& of) {
  if (resource == "cpu") return of.cpu_milli;
  if (resource == "memory") return of.memory_bytes;
  if (resource == "ephemeral-storage") return of.ephemeral_bytes;
  const auto found = of.extended.find(resource);
  return found == of.extended.end() ? 0 : found->second;
}

/// How much of a resource is asked for there, with the pod, and how much there is.
struct Use {
  std::int64_t wanted = 0;
  std::int64_t have = 0;  // 0: it does not count
};

Use use_of(const std::string& resource, const Resources& there, const Resources& more,
           const Resources& allocatable) {
  const std::int64_t own = amount_of(resource, more);
  const bool always = resource == "cpu" || resource == "memory" || resource == "ephemeral-storage";
  if (own == 0 && !always) return {};
  return {amount_of(resource, there) + own, amount_of(resource, allocatable)};
}

/// The line through the points, in whole numbers.
std::int64_t value_at(const std::vector<ScoringStrategy::Point>& shape, std::int64_t utilization) {
  for (std::size_t i = 0; i < shape.size(); ++i) {
    const ScoringStrategy::Point& right = shape[i];
    if (utilization > right.utilization) continue;
    if (i == 0) return right.score;
    const ScoringStrategy::Point& left = shape[i - 1];
    return left.score + (right.score - left.score) * (utilization - left.utilization) /
                            (right.utilization - left.utilization);
  }
  return shape.back().score;
}

std::int64_t storage_fit(const std::vector<std::int64_t>& utilizations,
                         const std::vector<ScoringStrategy::Point>& shape) {
  if (utilizations.empty()) return 0;
  std::int64_t total = 0;
  for (const std::int64_t utilization : utilizations) total += value_at(shape, utilization);
  return std::llround(static_cast<double>(total) / static_cast<double>(utilizations.size()));
}

std::int64_t resources_fit(const NodeInfo& node, const PodInfo& pod,
                           const ScoringStrategy& strategy) {
  using Type = ScoringStrategy::Type;
  std::int64_t total = 0;
  std::int64_t weights = 0;
  for (const auto& [name, weight] : strategy.resources) {
    const Use use = use_of(name, node.scoring_requested, pod.scoring_requests, node.allocatable);
    if (use.have == 0) continue;
    const std::int64_t wanted = std::min(use.wanted, use.have);
    std::int64_t score = strategy.type == Type::least_allocated
                             ? (use.have - wanted) * score_max / use.have
                             : wanted * score_max / use.have;
    if (strategy.type == Type::requested_to_capacity_ratio) {
      score = value_at(strategy.shape, score);
      if (score == 0) continue;
    }
    total += score * weight;
    weights += weight;
  }
  if (weights == 0) return 0;
  return strategy.type == Type::requested_to_capacity_ratio
             ? std::llround(static_cast<double>(total) / static_cast<double>(weights))
             : total / weights;
}

/// 50 to 100: the less the shares of the resources in use differ, the more.
std::int64_t balance_of(const std::vector<double>& shares) {
  double deviation = 0;
  if (shares.size() == 2) {
    deviation = std::abs((shares[0] - shares[1]) / 2);
  } else if (shares.size() > 2) {
    const auto count = static_cast<double>(shares.size());
    double sum = 0;
    for (double share : shares) sum += share;
    for (double share : shares) deviation += (share - sum / count) * (share - sum / count);
    deviation = std::sqrt(deviation / count);
  }
  return static_cast<std::int64_t>((1 - deviation) * static_cast<double>(score_max));
}

/// What the pod does to the node's balance: 75 is nothing, more is better. Pods that ask for
/// nothing say nothing about it.
std::int64_t balanced_allocation(const NodeInfo& node, const PodInfo& pod,
                                 const ResourceWeights& resources) {
  if (std::ranges::all_of(resources, [&pod](const ResourceWeight& each) {
        return amount_of(each.name, pod.requests) == 0;
      }))
    return 0;
  std::vector<double> before;
  std::vector<double> after;
  for (const ResourceWeight& each : resources) {
    const Use use = use_of(each.name, node.requested, pod.requests, node.allocatable);
    if (use.have == 0) continue;
    const auto share = [&use](std::int64_t amount) {
      return std::min(1.0, static_cast<double>(amount) / static_cast<double>(use.have));
    };
    before.push_back(share(amount_of(each.name, node.requested)));
    after.push_back(share(use.wanted));
  }
  return score_max / 2 + (score_max / 2 + balance_of(after) - balance_of(before)) / 2;
}

std::int64_t unwelcome_taints(const NodeInfo& node, const PodInfo& pod) {
  return std::ranges::count_if(node.taints, [&](const Taint& taint) {
    return taint.effect == "PreferNoSchedule" && !pod.tolerates(taint);
  });
}

std::int64_t preferred_weight(const NodeInfo& node, const PodInfo& pod, const Profile& profile) {
  std::int64_t total = 0;
  for (const auto* terms : {&pod.affinity.preferred, &profile.added_affinity.preferred}) {
    for (const auto& [weight, term] : *terms) {
      if (matches(term, node)) total += weight;
    }
  }
  return total;
}

/// Bytes of the pod's images that are there, less for those that few nodes have.
std::int64_t image_locality(const Nodes& nodes, const NodeInfo& node, const PodInfo& pod) {
  constexpr std::int64_t least = 23LL * 1024 * 1024;
  constexpr std::int64_t most = 1000LL * 1024 * 1024;
  if (node.images.empty() || pod.images.empty()) return 0;
  std::int64_t present = 0;
  for (const std::string& image : pod.images) {
    const auto found = node.images.find(image);
    if (found == node.images.end()) continue;
    const auto count = std::ranges::count_if(
        nodes, [&](const auto& each) { return each.second.images.contains(image); });
    const double spread = static_cast<double>(count) / static_cast<double>(nodes.size());
    present += static_cast<std::int64_t>(static_cast<double>(found->second) * spread);
  }
  const std::int64_t limit = most * std::ssize(pod.images);
  return score_max * (std::clamp(present, least, limit) - least) / (limit - least);
}

// --- relative to the others ---

/// The highest count becomes 100; or, where less is better, 0.
void normalize(std::vector<Scores>& all, std::int64_t Scores::* field, bool less_is_better) {
  std::int64_t most = 0;
  for (const Scores& each : all) most = std::max(most, each.*field);
  for (Scores& each : all) {
    const std::int64_t share = most == 0 ? 0 : score_max * (each.*field) / most;
    each.*field = less_is_better ? score_max - share : share;
  }
}

void score_affinity(std::vector<Scores>& all, const Feasible& feasible,
                    const Neighbours& neighbours) {
  std::vector<std::int64_t> sums;
  for (const NodeInfo* node : feasible) sums.push_back(neighbours.affinity(*node));
  const auto [low, high] = std::ranges::minmax(sums);
  for (std::size_t i = 0; i < all.size() && high > low; ++i) {
    all[i].pod_affinity = static_cast<std::int64_t>(
        static_cast<double>(score_max) *
        (static_cast<double>(sums[i] - low) / static_cast<double>(high - low)));
  }
}

/// Spreading as it is wished for, by the pod or by default.
class Spreading {
 public:
  Spreading(const Nodes& nodes, const Feasible& feasible, const PodInfo& pod,
            const Profile& profile)
      : pod_(pod) {
    for (const Spread& each : spreads_of(pod, profile)) {
      if (!each.required) wishes_.push_back({.spread = each});
    }
    for (Wish& wish : wishes_) count(nodes, feasible, wish);
  }

  void score(std::vector<Scores>& all, const Feasible& feasible) const {
    if (wishes_.empty()) return;
    std::vector<std::optional<std::int64_t>> crowds;
    std::int64_t low = INT64_MAX;
    std::int64_t high = 0;
    for (const NodeInfo* node : feasible) {
      crowds.push_back(crowd_of(*node));
      if (!crowds.back()) continue;
      low = std::min(low, *crowds.back());
      high = std::max(high, *crowds.back());
    }
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (!crowds[i]) continue;
      all[i].topology_spread = high == 0 ? score_max : score_max * (high + low - *crowds[i]) / high;
    }
  }

 private:
  struct Wish {
    const Spread& spread;
    std::map<std::string, std::int64_t, std::less<>> pods;  // by the label's value
    double weight = 0;  // few domains hold many pods each; this makes up for it
  };

  /// Nodes without the labels that are asked for get no score, unless part of them will do.
  bool is_complete(const NodeInfo& node) const {
    return std::ranges::all_of(wishes_, [&](const Wish& wish) {
      return wish.spread.partial || node.label(wish.spread.topology_key);
    });
  }

  void count(const Nodes& nodes, const Feasible& feasible, Wish& wish) const {
    const std::string& key = wish.spread.topology_key;
    std::size_t domains = 0;
    for (const NodeInfo* node : feasible) {
      if (!is_complete(*node)) continue;
      ++domains;
      if (key != host_label) wish.pods[std::string(node->label(key).value_or(""))];
    }
    if (key != host_label) domains = wish.pods.size();
    wish.weight = std::log(static_cast<double>(domains + 2));
    if (wish.pods.empty()) return;
    for (const auto& [name, node] : nodes) {
      if (!is_complete(node) || !is_spread_over(wish.spread, pod_, node)) continue;
      const auto domain = wish.pods.find(node.label(key).value_or(""));
      if (domain != wish.pods.end()) domain->second += count_for(wish.spread, pod_, node);
    }
  }

  std::optional<std::int64_t> crowd_of(const NodeInfo& node) const {
    if (!is_complete(node)) return std::nullopt;
    double total = 0;
    for (const Wish& wish : wishes_) {
      const std::string& key = wish.spread.topology_key;
      const auto value = node.label(key);
      if (!value) continue;
      const std::int64_t pods =
          key == host_label ? count_for(wish.spread, pod_, node) : wish.pods.find(*value)->second;
      total +=
          static_cast<double>(pods) * wish.weight + static_cast<double>(wish.spread.skew_max - 1);
    }
    return std::llround(total);
  }

  const PodInfo& pod_;
  std::vector<Wish> wishes_;
};

}  // namespace

std::int64_t Scores::total(const Profile& profile) const {
  return profile.weight(Plugin::taint_toleration) * taint_toleration +
         profile.weight(Plugin::node_affinity) * node_affinity +
         profile.weight(Plugin::pod_topology_spread) * topology_spread +
         profile.weight(Plugin::inter_pod_affinity) * pod_affinity +
         profile.weight(Plugin::node_resources_fit) * resources_fit +
         profile.weight(Plugin::balanced_allocation) * balanced_allocation +
         profile.weight(Plugin::image_locality) * image_locality +
         profile.weight(Plugin::dynamic_resources) * dynamic_resources +
         profile.weight(Plugin::volume_binding) * volume_binding;
}

std::vector<Scores> score(const Nodes& nodes, const Feasible& feasible, const PodInfo& pod,
                          const Neighbours& neighbours, const Profile& profile,
                          const DevicePreference& devices, const StorageUtilization& storage) {
  std::vector<Scores> all;
  for (const NodeInfo* node : feasible) {
    all.push_back(
        {.taint_toleration = unwelcome_taints(*node, pod),
         .node_affinity = preferred_weight(*node, pod, profile),
         .resources_fit = resources_fit(*node, pod, profile.strategy),
         .balanced_allocation = balanced_allocation(*node, pod, profile.balanced),
         .image_locality = image_locality(nodes, *node, pod),
         .dynamic_resources = devices ? devices(*node) : 0,
         .volume_binding = storage ? storage_fit(storage(*node), profile.storage_shape) : 0});
  }
  normalize(all, &Scores::taint_toleration, true);
  normalize(all, &Scores::node_affinity, false);
  normalize(all, &Scores::dynamic_resources, false);
  score_affinity(all, feasible, neighbours);
  Spreading(nodes, feasible, pod, profile).score(all, feasible);
  return all;
}

}  // namespace tripod::scheduler
