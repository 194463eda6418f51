#include "firmware/apps/outage/rescheduling.h"

#include "firmware/apps/outage/capacity.h"
#include "firmware/scheduler/place.h"
#include "firmware/scheduler/plugins/inputs.h"
#include "firmware/scheduler/plugins/volumes.h"

namespace tripod::apps {
namespace {

using scheduler::NodeInfo;
using scheduler::Nodes;
using scheduler::PodInfo;

// The work grows with the square of the pods. Beyond these limits, fewer pods count as certain.
constexpr std::size_t examined_victims_max = 100;
constexpr std::int64_t preemption_steps_max = 500'000;

struct Candidate {
  const Pod* pod;
  Prospect prospect = {};
  NodeNames possible = {};
  bool is_left_out = false;  // by the trial

  bool competes() const {
    return pod->next && pod->state != Pod::State::next_run &&
           pod->next->obstacle.cause != Cause::refused;
  }
  const PodInfo& info() const { return *pod->next->info; }
  const scheduler::Profile& profile() const {
    return pod->next->profile != nullptr ? *pod->next->profile : scheduler::default_profile();
  }
  bool preempts() const {
    return info().preempts && profile().may_refuse(scheduler::Plugin::default_preemption);
  }
};

/// On which nodes the pods of lower priority are taken as gone.
enum class Preempt : std::uint8_t { nowhere, where_refused, everywhere };

struct FitQuestion {
  bool with_preemption = false;
  bool for_all_replicas = false;  // otherwise one of them is enough
};

/// The count of pods, and those of `amounts` that `pod` asks for.
Demand project(const scheduler::Resources& amounts, std::int64_t pods, const PodInfo& pod) {
  using scheduler::Resources;
  Demand demand;
  demand.reserve(4 + pod.requests.extended.size());
  demand.push_back(pods);
  for (const auto field :
       {&Resources::cpu_milli, &Resources::memory_bytes, &Resources::ephemeral_bytes}) {
    if (pod.requests.*field > 0) demand.push_back(std::max<std::int64_t>(amounts.*field, 0));
  }
  for (const auto& [name, wanted] : pod.requests.extended) {
    const auto found = amounts.extended.find(name);
    if (wanted > 0)
      demand.push_back(found == amounts.extended.end() ? 0
                                                       : std::max<std::int64_t>(found->second, 0));
  }
  return demand;
}

Demand slack_beside(const PodInfo& pod, const NodeInfo& node) {
  scheduler::Resources left = node.allocatable;
  left -= node.requested;
  left -= pod.requests;
  return project(left, std::max<std::int64_t>(node.pods_max - node.pods - 1, 0), pod);
}

bool has_lesser_resident(const Nodes& nodes, const PodInfo& pod) {
  for (const auto& [name, node] : nodes) {
    for (const scheduler::PodPtr& each : node.residents) {
      if (each->priority < pod.priority) return true;
    }
  }
  return false;
}

class Rescheduler {
 public:
  Rescheduler(const Snapshot& snapshot, Nodes nodes, const std::vector<const Pod*>& running)
      : snapshot_(snapshot), fullest_(nodes), emptiest_(std::move(nodes)), safe_(running) {}
  Prospects run(const std::vector<const Pod*>& waiting);

 private:
  using Slack = std::map<std::string, Demand>;  // by node

  scheduler::Volumes volumes(const Nodes& nodes, const Candidate& candidate) const;
  scheduler::Around around(const Nodes& nodes, const Candidate& candidate) const;
  /// The nodes that take `pod`, which is the candidate with other constraints.
  Slack filter(Nodes& nodes, const Candidate& candidate, const PodInfo& pod, Preempt preempt) const;
  bool exclude_each_other(const PodInfo& one, const PodInfo& other) const;
  bool attracts(const PodInfo& other, const PodInfo& pod) const;
  std::vector<const Candidate*> rivals_of(const Candidate& candidate, bool with_replicas) const;
  NodeNames find_possible_nodes(const Candidate& candidate);
  bool always_fits(const Candidate& candidate, const NodeNames& among, FitQuestion question);
  bool is_in_the_way(const PodInfo& resident, const Candidate& candidate) const;
  void add_victims(const std::function<bool(const Pod*)>& is_victim);
  void find_all_victims();
  void conclude(Candidate& candidate);
  std::string explain_refusal(const Candidate& candidate) const;
  void run_trial();
  void mark_contested(const std::vector<Candidate*>& queue);
  /// Whether its priority is no higher than that of too many possible victims.
  bool is_unexamined(const Candidate& candidate) const {
    return candidate.info().priority <= unexamined_priority_;
  }

  const Snapshot& snapshot_;
  Nodes fullest_;                 // with the possible victims
  Nodes emptiest_;                // without them
  std::vector<const Pod*> safe_;  // running pods that are no possible victims
  std::vector<Candidate> candidates_;
  std::int64_t unexamined_priority_ = INT64_MIN;
  const scheduler::PromisedVolumes promised_ = {};
  const scheduler::NamespaceLabels namespaces_ =
      scheduler::labels_in(snapshot_[kube::resources::namespaces]);
};

scheduler::Volumes Rescheduler::volumes(const Nodes& nodes, const Candidate& candidate) const {
  return {snapshot_[kube::resources::claims],
          snapshot_[kube::resources::volumes],
          snapshot_[kube::resources::storage_classes],
          snapshot_[scheduler::csi_nodes],
          snapshot_[scheduler::csi_drivers],
          snapshot_[scheduler::storage_capacities],
          snapshot_[scheduler::volume_attachments],
          promised_,
          nodes,
          candidate.profile()};
}

scheduler::Around Rescheduler::around(const Nodes& nodes, const Candidate& candidate) const {
  return scheduler::around_of(volumes(nodes, candidate), candidate.info(), namespaces_);
}

Rescheduler::Slack Rescheduler::filter(Nodes& nodes, const Candidate& candidate, const PodInfo& pod,
                                       Preempt preempt) const {
  const scheduler::Around context = around(nodes, candidate);
  Slack slack;
  for (const NodeInfo* node : scheduler::feasible_nodes(nodes, pod, context))
    slack[node->name] = slack_beside(pod, *node);
  if (preempt == Preempt::nowhere) return slack;
  const auto is_lesser = [&](const scheduler::PodPtr& each) {
    return each->priority < pod.priority;
  };
  for (auto& [name, node] : nodes) {
    if (preempt == Preempt::where_refused && slack.contains(name)) continue;
    if (std::ranges::none_of(node.residents, is_lesser)) continue;
    NodeInfo before = node;
    for (const scheduler::PodPtr& each : before.residents) {
      if (is_lesser(each)) node.unplace(each);
    }
    if (std::ranges::contains(scheduler::feasible_nodes(nodes, pod, context), &node)) {
      slack[name] = slack_beside(pod, node);
    } else {
      slack.erase(name);  // it may need one of them beside it
    }
    node = std::move(before);
  }
  return slack;
}

/// Whether a filter other than that of resources may keep them apart.
bool Rescheduler::exclude_each_other(const PodInfo& one, const PodInfo& other) const {
  const auto avoids = [this](const PodInfo& pod, const PodInfo& avoided) {
    return pod.company &&
           std::ranges::any_of(pod.company->apart, [&](const scheduler::PodTerm& term) {
             return scheduler::matches(term, avoided, namespaces_);
           });
  };
  return avoids(one, other) || avoids(other, one) ||
         scheduler::conflict(one.host_ports, other.host_ports) ||
         scheduler::conflict(one.disks, other.disks) ||
         (std::ranges::find_first_of(one.claims, other.claims) != one.claims.end() &&
          one.name_space() == other.name_space());
}

bool Rescheduler::attracts(const PodInfo& other, const PodInfo& pod) const {
  return pod.company && !pod.company->near.empty() &&
         std::ranges::all_of(pod.company->near, [&](const scheduler::PodTerm& term) {
           return scheduler::matches(term, other, namespaces_);
         });
}

std::vector<const Candidate*> Rescheduler::rivals_of(const Candidate& candidate,
                                                     bool with_replicas) const {
  std::vector<const Candidate*> rivals;
  for (const Candidate& other : candidates_) {
    if (&other == &candidate || other.pod->state == Pod::State::next_run) continue;
    if (with_replicas || other.prospect.is_victim || other.pod->next != candidate.pod->next)
      rivals.push_back(&other);
  }
  return rivals;
}

enum class Bias : std::int8_t { strict = -1, lenient = 1 };

/// A pod that comes or goes changes a skew by at most one, in either direction.
scheduler::Company with_skew_margin(const Candidate& candidate,
                                    const std::vector<const Candidate*>& rivals, Bias bias) {
  const PodInfo& pod = candidate.info();
  scheduler::Company company = pod.company ? *pod.company : scheduler::Company();
  company.spreads = scheduler::spreads_of(pod, candidate.profile());
  for (scheduler::Spread& spread : company.spreads) {
    if (!spread.required) continue;
    for (const Candidate* rival : rivals) {
      if (rival->competes() && scheduler::is_counted(spread, pod, rival->info()))
        spread.skew_max += std::to_underlying(bias);
      if (rival->prospect.is_victim && scheduler::is_counted(spread, pod, *rival->pod->info))
        spread.skew_max += std::to_underlying(bias);
    }
  }
  return company;
}

PodInfo with_company(PodInfo pod, scheduler::Company company) {
  if (pod.company || std::ranges::any_of(company.spreads, &scheduler::Spread::required))
    pod.company = std::make_shared<const scheduler::Company>(std::move(company));
  return pod;
}

NodeNames Rescheduler::find_possible_nodes(const Candidate& candidate) {
  NodeNames names;
  if (candidate.prospect.is_victim && is_unexamined(candidate)) {
    for (const auto& [name, node] : emptiest_) names.insert(name);
    return names;
  }
  const PodInfo& pod = candidate.info();
  const std::vector<const Candidate*> rivals = rivals_of(candidate, true);
  scheduler::Company company = with_skew_margin(candidate, rivals, Bias::lenient);
  for (const Candidate* rival : rivals) {
    if (company.near.empty()) break;
    if (attracts(*rival->pod->info, pod) || (rival->competes() && attracts(rival->info(), pod)))
      company.near.clear();
  }
  for (const auto& [name, slack] :
       filter(emptiest_, candidate, with_company(pod, std::move(company)),
              candidate.preempts() ? Preempt::where_refused : Preempt::nowhere))
    names.insert(name);
  return names;
}

bool Rescheduler::always_fits(const Candidate& candidate, const NodeNames& among,
                              FitQuestion question) {
  if (is_unexamined(candidate)) return false;
  const std::vector<const Candidate*> rivals = rivals_of(candidate, question.for_all_replicas);
  const PodInfo pod =
      with_company(candidate.info(), with_skew_margin(candidate, rivals, Bias::strict));
  const bool may_be_first = attracts(pod, pod);  // then another one may choose the place for both
  std::vector<const Candidate*> exclusive;
  std::vector<const Candidate*> others;
  for (const Candidate* rival : rivals) {
    if (rival->prospect.is_victim && attracts(*rival->pod->info, pod)) return false;
    if (!rival->competes() || rival->possible.empty()) continue;
    if (may_be_first && attracts(rival->info(), pod)) return false;
    if (exclude_each_other(pod, rival->info())) {
      exclusive.push_back(rival);
    } else if (!question.with_preemption || rival->info().priority >= pod.priority) {
      others.push_back(rival);
    }
  }
  const scheduler::PodPtr& old = candidate.pod->info;
  if (candidate.prospect.is_victim) fullest_.at(old->node_name).unplace(old);
  const Preempt preempt = question.with_preemption ? Preempt::everywhere : Preempt::nowhere;
  const Slack alone = filter(fullest_, candidate, pod, preempt);
  Slack crowded = alone;
  if (!exclusive.empty()) {
    Nodes nodes = fullest_;
    for (const Candidate* rival : exclusive) {
      for (const std::string& name : rival->possible) nodes.at(name).place(rival->pod->next->info);
    }
    crowded = filter(nodes, candidate, pod, preempt);
  }
  if (candidate.prospect.is_victim) fullest_.at(old->node_name).place(old);

  std::vector<Demand> slack;
  std::vector<RivalDemand> demands;
  demands.reserve(others.size());
  for (const Candidate* rival : others)
    demands.push_back({project(rival->info().requests, 1, pod), {}});
  for (const auto& [name, left] : crowded) {
    if (!among.contains(name) || !alone.contains(name)) continue;
    for (std::size_t i = 0; i < others.size(); ++i) {
      if (others[i]->possible.contains(name)) demands[i].nodes.push_back(slack.size());
    }
    slack.push_back(left);
  }
  return !may_fill_all(slack, demands);
}

/// The scheduler spares a pod whose leaving would not help.
bool Rescheduler::is_in_the_way(const PodInfo& resident, const Candidate& candidate) const {
  const PodInfo& pod = candidate.info();
  if (!candidate.possible.contains(resident.node_name)) return false;
  const NodeInfo& node = fullest_.at(resident.node_name);
  const auto counts_it = [&](const scheduler::Spread& spread) {
    return spread.required && scheduler::is_counted(spread, pod, resident);
  };
  return node.pods + std::ssize(candidates_) > node.pods_max ||
         std::ranges::max(project(resident.requests, 0, pod)) > 0 ||
         exclude_each_other(pod, resident) ||
         std::ranges::any_of(scheduler::spreads_of(pod, candidate.profile()), counts_it);
}

void Rescheduler::add_victims(const std::function<bool(const Pod*)>& is_victim) {
  const auto victims = std::ranges::stable_partition(safe_, std::not_fn(is_victim));
  for (const Pod* pod : victims) {
    emptiest_.at(pod->info->node_name).unplace(pod->info);
    candidates_.push_back({pod, {.is_victim = true}});
  }
  if (victims.size() > examined_victims_max) {
    for (const Pod* pod : victims)
      unexamined_priority_ = std::max(unexamined_priority_, pod->info->priority);
  }
  safe_.erase(victims.begin(), victims.end());
}

/// The successors of victims are candidates too, and may have victims of their own.
void Rescheduler::find_all_victims() {
  for (std::size_t known = 0; known < candidates_.size();) {
    known = candidates_.size();
    for (Candidate& each : candidates_) {
      if (each.pod->next) each.possible = find_possible_nodes(each);
    }
    std::set<const Pod*> victims;
    for (const Candidate& each : candidates_) {
      if (!each.competes() || !each.preempts()) continue;
      std::vector<const Pod*> threatened;
      for (const Pod* pod : safe_) {
        if (pod->info->priority < each.info().priority && !victims.contains(pod) &&
            is_in_the_way(*pod->info, each))
          threatened.push_back(pod);
      }
      if (!threatened.empty() && !always_fits(each, each.possible, {.for_all_replicas = true}))
        victims.insert(threatened.begin(), threatened.end());
    }
    add_victims([&](const Pod* pod) { return victims.contains(pod); });
  }
}

std::string Rescheduler::explain_refusal(const Candidate& candidate) const {
  return scheduler::place(fullest_, candidate.info(), 0, around(fullest_, candidate)).message();
}

void Rescheduler::conclude(Candidate& candidate) {
  Prospect& prospect = candidate.prospect;
  prospect.refusal = scheduler::missing_claims(volumes(fullest_, candidate), candidate.info());
  if (prospect.refusal.empty() && candidate.possible.empty())
    prospect.refusal = explain_refusal(candidate);
  if (prospect.refusal.ends_with('.')) prospect.refusal.pop_back();
  if (!prospect.refusal.empty()) return;
  prospect.nodes = candidate.possible;
  prospect.is_certain =
      always_fits(candidate, candidate.possible, {.with_preemption = candidate.preempts()}) ||
      always_fits(candidate, candidate.possible, {});
  if (!prospect.is_certain || candidate.info().claims.empty()) return;
  // The nodes with its data go before all scores.
  std::map<int, NodeNames> by_locality;
  for (const std::string& name : candidate.possible)
    by_locality[scheduler::data_locality(volumes(fullest_, candidate), candidate.info(),
                                         fullest_.at(name))]
        .insert(name);
  const NodeNames& nearest = by_locality.rbegin()->second;
  if (always_fits(candidate, nearest, {.for_all_replicas = true})) prospect.nodes = nearest;
}

/// Schedules them all in the order of their priorities.
void Rescheduler::run_trial() {
  Nodes nodes = fullest_;
  const auto budgets = scheduler::budgets_in(snapshot_[kube::resources::disruption_budgets]);
  std::vector<Candidate*> queue;
  std::map<scheduler::PodPtr, Candidate*> residents;
  for (Candidate& each : candidates_) {
    const scheduler::PodPtr& old = each.pod->info;
    const bool is_leaving = each.prospect.is_victim && old->deleting;
    if (is_leaving) nodes.at(old->node_name).unplace(old);
    if (each.prospect.is_victim) residents[old] = &each;
    if (!each.competes() || each.prospect.nodes.empty()) continue;
    each.is_left_out = !each.prospect.is_victim || is_leaving;
    queue.push_back(&each);
  }
  std::ranges::stable_sort(queue, std::greater(),
                           [](const Candidate* each) { return each->info().priority; });
  const std::int64_t pods = std::ssize(safe_) + std::ssize(candidates_);
  std::int64_t steps = 0;
  // It ends, because a pod displaces only those of lower priority.
  for (bool has_changed = true; has_changed;) {
    has_changed = false;
    for (Candidate* each : queue) {
      if (!each->is_left_out) continue;
      const scheduler::Around context = around(nodes, *each);
      const scheduler::Placement placement = scheduler::place(nodes, each->info(), 0, context);
      scheduler::Preemption found{.node = placement.node};
      if (found.node.empty() && each->preempts() && has_lesser_resident(nodes, each->info())) {
        steps += pods * pods;
        if (steps > preemption_steps_max) return;
        found = scheduler::preempt(nodes, each->info(), placement, budgets, context);
      }
      if (found.node.empty()) continue;
      for (const scheduler::PodPtr& victim : found.victims) {
        nodes.at(found.node).unplace(victim);
        if (Candidate* owner = residents[victim])
          owner->is_left_out = owner->prospect.is_evicted = true;
      }
      const auto placed = std::make_shared<const PodInfo>(each->info());
      nodes.at(found.node).place(placed);
      residents[placed] = each;
      each->is_left_out = false;
      has_changed = true;
    }
  }
  mark_contested(queue);
}

/// `queue` is ordered by priority.
void Rescheduler::mark_contested(const std::vector<Candidate*>& queue) {
  std::map<std::string, std::int64_t> shortage;  // by node: the highest priority that is left out
  for (const Candidate* each : queue) {
    if (!each->is_left_out) continue;
    for (const std::string& name : each->possible)
      shortage.try_emplace(name, each->info().priority);
  }
  for (Candidate* each : queue) {
    each->prospect.is_contested = std::ranges::all_of(each->possible, [&](const std::string& name) {
      return shortage.contains(name) &&
             (shortage[name] >= each->info().priority || !each->preempts());
    });
  }
}

Prospects Rescheduler::run(const std::vector<const Pod*>& waiting) {
  for (const Pod* pod : waiting) candidates_.push_back({pod});
  add_victims([](const Pod* pod) { return pod->info->deleting; });
  find_all_victims();
  bool has_doubt = false;
  for (Candidate& each : candidates_) {
    if (each.pod->next) conclude(each);
    has_doubt |=
        each.prospect.is_victim || (!each.prospect.is_certain && !each.prospect.nodes.empty());
  }
  if (has_doubt) run_trial();
  Prospects prospects;
  for (Candidate& each : candidates_) prospects[each.pod] = std::move(each.prospect);
  return prospects;
}

}  // namespace

Prospects reschedule(const Snapshot& snapshot, Nodes nodes, const std::vector<const Pod*>& waiting,
                     const std::vector<const Pod*>& running) {
  return Rescheduler(snapshot, std::move(nodes), running).run(waiting);
}

}  // namespace tripod::apps
