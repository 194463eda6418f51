#include "firmware/scheduler/scheduler.h"

#include "firmware/election/component.h"
#include "firmware/kube/client/informer.h"
#include "firmware/kube/client/quarantine.h"
#include "firmware/scheduler/devices/reserve.h"
#include "firmware/scheduler/nomination.h"
#include "firmware/scheduler/place.h"
#include "firmware/scheduler/plugins/inputs.h"
#include "firmware/scheduler/plugins/volumes.h"
#include "firmware/scheduler/queue.h"
#include "firmware/scheduler/series.h"
#include "platform/async/child_scope.h"
#include "platform/async/sync.h"

namespace tripod::scheduler {
namespace {

using kube::EventType;
namespace resources = kube::resources;

election::ComponentOptions component_options(const Config& config, metrics::Registry* metrics) {
  return {.name = "kube-scheduler",
          .user_agent = "kube-scheduler/tripod",
          .event_source = config.profiles[0]->name,
          .event_host = {},
          .leader_election = config.leader_election,
          .requests_per_second = config.requests_per_second,
          .burst = config.burst,
          .texts = config.texts ? *config.texts : kube::SharedTexts(),
          .metrics = metrics,
          .quarantine = config.quarantine};
}

Config with_profiles(Config config) {
  if (config.profiles.empty()) config.profiles.push_back(std::make_shared<const Profile>());
  return config;
}

std::vector<std::string> names_of(const Config& config) {
  std::vector<std::string> names;
  for (const ProfilePtr& each : config.profiles) names.push_back(each->name);
  return names;
}

constexpr std::size_t pod_documents_max = 100;  // each is looked at once or twice
/// Pods that fit nowhere are all retried at once, and etcd needs the event loop meanwhile.
constexpr std::size_t attempts_per_turn = 8;

bool wants_devices(const PodInfo& pod) {
  return !pod.device_claims.empty() || !pod.device_resources.empty();
}

bool is_gated(const json::Value& pod) {
  const json::Array* gates = json::get_array(pod, "spec", "schedulingGates");
  return gates && !gates->empty();
}

}  // namespace

struct Scheduler::Parts final : election::Elected {
  Parts(http::Transport& transport, os::World& world_, Config config_, metrics::Registry* metrics_)
      : world(world_),
        config(with_profiles(std::move(config_))),
        logger(world_.log, "scheduler"),
        component(transport, world_, logger, component_options(config, metrics_)),
        series(metrics_, names_of(config)) {
    if (std::ranges::any_of(config.profiles, &Profile::has_filter_timeout))
      logger.warn("filterTimeout has no effect: the search for devices has a work limit instead");
  }

  Task<void> lead() override;

  os::World& world;
  Config config;
  Logger logger;
  election::Component component;
  Series series;
};

/// Caches and queue of one term of leadership.
class Scheduler::Session {
 public:
  explicit Session(Parts& parts)
      : parts_(parts),
        nodes_informer_(
            parts.component.client(), parts.world.entropy, parts.logger, resources::nodes,
            {.ns = {}, .label_selector = {}, .field_selector = {}, .prune = prune_node}),
        pods_informer_(parts.component.client(), parts.world.entropy, parts.logger, resources::pods,
                       {.ns = {},
                        .label_selector = {},
                        .field_selector = {},
                        .prune = prune_pod,
                        .unread = &unread_of_pods(),
                        .documents_max = pod_documents_max}),
        claims_(make_informer(resources::claims)),
        volumes_(make_informer(resources::volumes)),
        classes_(make_informer(resources::storage_classes)),
        csi_nodes_(make_informer(csi_nodes)),
        csi_drivers_(make_informer(csi_drivers)),
        capacities_(make_informer(storage_capacities)),
        attachments_(make_informer(volume_attachments)),
        namespaces_(make_informer(resources::namespaces)),
        budgets_(make_informer(resources::disruption_budgets)),
        device_claims_(make_informer(resource_claims)),
        device_classes_(make_informer(device_classes)),
        slices_(make_informer(resource_slices)),
        taint_rules_(make_informer(device_taint_rules)),
        queue_({.backoff_initial = parts.config.backoff_initial,
                .backoff_max = parts.config.backoff_max}) {
    attachments_.store().add_index(std::string(by_node), kube::index_by_node);
    for (kube::Informer* devices : {&slices_, &taint_rules_})
      devices->store().add_handler([this](const kube::Change&) { slices_changed_ = true; });
    const std::pair<kube::Informer*, Causes> others[] = {{&namespaces_, cause::name_space},
                                                         {&claims_, cause::claim},
                                                         {&volumes_, cause::volume},
                                                         {&classes_, cause::storage_class},
                                                         {&csi_nodes_, cause::csi_node},
                                                         {&device_claims_, cause::device_claim},
                                                         {&device_classes_, cause::device_class},
                                                         {&slices_, cause::slice},
                                                         {&taint_rules_, cause::slice},
                                                         {&csi_drivers_, cause::csi_driver},
                                                         {&attachments_, cause::attachment},
                                                         {&capacities_, cause::storage_capacity}};
    for (const auto& [informer, kind] : others) {
      informer->store().add_handler([this, kind](const kube::Change& change) {
        tell(ClusterEvent::of_object(kind, change));
      });
    }
    nodes_informer_.store().add_handler([this](const kube::Change& change) { on_node(change); });
    pods_informer_.store().add_handler([this](const kube::Change& change) { on_pod(change); });
  }

  Task<void> run() {
    async::ChildScope scope(co_await async::current_scope());
    for (kube::Informer* each : informers()) scope.spawn(each->run());
    scope.spawn(loop(&scope));
    co_await scope.join();
  }

 private:
  struct Placed {
    PodPtr info;
    std::string node;
    bool assumed = false;  // by us; the watch has not told yet
  };

  void on_node(const kube::Change& change);
  void on_pod(const kube::Change& change);
  void on_bound_pod(const std::string& key, const kube::Change& change);
  void on_waiting_pod(const std::string& key, const kube::Change& change);
  /// Wakes the unschedulable pods that the event may help.
  void tell(const ClusterEvent& event);
  void tell_of_pod(const PodInfo* before, const PodInfo* now, const std::string& node);
  /// What was to help an unschedulable pod has failed, so no event will tell of it.
  void retry(const json::Value& pod);
  void unplace(const std::string& key);
  void put(PodInfo info, std::string node, bool assumed);
  /// Keeps room for the pod there; with an empty `node`, nowhere any more.
  void nominate(const std::string& key, PodPtr pod, const std::string& node);
  /// Null: another scheduler places the pod.
  const Profile* profile_of(const json::Value& pod) const;
  bool is_ours(const json::Value& pod) const;
  Task<void> loop(Scope* scope);
  void attempt(Scope& scope, const std::string& key);
  void wait_for_volumes(PodInfo info, const Profile& profile, std::string node);
  Task<kube::ApiResult<>> take_devices(kube::ObjectPtr pod, std::vector<Reservation> devices);
  Task<void> bind(kube::ObjectPtr pod, std::string node, std::vector<Reservation> devices,
                  MonotonicTime begun);
  Task<void> free_devices(kube::ObjectPtr pod, kube::ObjectPtr claim);
  Task<void> refuse(kube::ObjectPtr pod, std::string message, std::string nominated);
  Task<void> write_choice(kube::ObjectPtr pod, VolumeChoice choice, std::string node);
  bool waits_for_devices(const json::Value& pod, const std::vector<Reservation>& devices,
                         std::string_view node);
  Task<void> evict(kube::ObjectPtr pod, PodPtr victim, std::string node);
  Around around(const PodInfo& pod, const Profile& profile, DeviceSearch& devices);
  Placement find_place(const PodInfo& pod, const Profile& profile, DeviceSearch& devices);
  std::string make_room(Scope& scope, const kube::ObjectPtr& pod, const PodPtr& info,
                        const Placement& placement, DeviceSearch& devices);
  std::string why_not_eligible(const PodInfo& pod) const;

  MonotonicTime now() const { return parts_.world.clock.now(); }
  kube::Informer make_informer(const kube::Resource& resource) {
    return kube::Informer(parts_.component.client(), parts_.world.entropy, parts_.logger, resource,
                          {});
  }
  std::array<kube::Informer*, 15> informers() {
    return {&nodes_informer_, &pods_informer_, &claims_,     &volumes_,       &classes_,
            &csi_nodes_,      &namespaces_,    &budgets_,    &device_claims_, &device_classes_,
            &slices_,         &csi_drivers_,   &capacities_, &attachments_,   &taint_rules_};
  }
  PodInfo read_waiting(const json::Value& pod) {
    return parse_waiting_pod(pod, device_classes_.store());
  }
  DeviceSources device_sources(const PodInfo& pod, const Profile& profile) {
    if (wants_devices(pod) && std::exchange(slices_changed_, false)) {
      selectors_.forget_devices();
      inventory_ = std::make_unique<Inventory>(slices_.store().list(), taint_rules_.store().list());
    }
    return {device_claims_.store(),
            device_classes_.store(),
            *inventory_,
            selectors_,
            allocating_,
            parts_.world.clock.wall_now(),
            profile.device_binding_timeout};
  }
  NamespaceLabels namespace_labels() { return labels_in(namespaces_.store()); }
  Volumes volumes(const Profile& profile) const {
    return {claims_.store(),
            volumes_.store(),
            classes_.store(),
            csi_nodes_.store(),
            csi_drivers_.store(),
            capacities_.store(),
            attachments_.store(),
            promised_,
            nodes_,
            profile};
  }

  Parts& parts_;
  kube::Informer nodes_informer_;
  kube::Informer pods_informer_;
  kube::Informer claims_;
  kube::Informer volumes_;
  kube::Informer classes_;
  kube::Informer csi_nodes_;
  kube::Informer csi_drivers_;
  kube::Informer capacities_;
  kube::Informer attachments_;
  kube::Informer namespaces_;
  kube::Informer budgets_;
  kube::Informer device_claims_;
  kube::Informer device_classes_;
  kube::Informer slices_;
  kube::Informer taint_rules_;
  std::unique_ptr<Inventory> inventory_ =
      std::make_unique<Inventory>(std::vector<kube::ObjectPtr>());
  bool slices_changed_ = false;  // since the inventory was made
  Selectors selectors_;
  PendingAllocations allocating_;
  PromisedVolumes promised_;
  Nodes nodes_;
  std::map<std::string, Placed> placed_;
  std::map<std::string, std::pair<PodPtr, std::string>>
      nominated_;  // pods that wait for room, and where
  Queue queue_;
  const HintSources hint_sources_{claims_.store(), namespace_labels()};
  async::Signal changed_;
  std::size_t binding_ = 0;
};

Task<void> Scheduler::Parts::lead() {
  Session session(*this);
  co_await session.run();
}

void Scheduler::Session::tell(const ClusterEvent& event) {
  if (event.causes != 0 && queue_.on_event(event, hint_sources_, now())) changed_.notify();
}

void Scheduler::Session::tell_of_pod(const PodInfo* before, const PodInfo* now,
                                     const std::string& node) {
  const auto found = nodes_.find(node);
  tell(ClusterEvent::of_pod(before, now, found == nodes_.end() ? nullptr : &found->second));
}

void Scheduler::Session::retry(const json::Value& pod) {
  queue_.retry(kube::key_of(pod), now());
  changed_.notify();
}

void Scheduler::Session::on_node(const kube::Change& change) {
  const std::string name(kube::name_of(change.latest()));
  NodeInfo& node = nodes_[name];
  if (!change.now) {
    tell(ClusterEvent::of_node(&node, nullptr));
    node.name.clear();
    if (node.pods == 0) nodes_.erase(name);
    return;
  }
  node.read(*change.now);
  if (change.before && equal_for_scheduling(*change.before, *change.now)) return;
  NodeInfo before;
  if (change.before) before.read(*change.before);
  tell(ClusterEvent::of_node(change.before ? &before : nullptr, &node));
}

const Profile* Scheduler::Session::profile_of(const json::Value& pod) const {
  return find_profile(parts_.config.profiles, json::get_string(pod, "spec", "schedulerName"));
}

bool Scheduler::Session::is_ours(const json::Value& pod) const {
  return profile_of(pod) && kube::is_pod_active(pod) && !is_gated(pod);
}

void Scheduler::Session::unplace(const std::string& key) {
  auto found = placed_.find(key);
  if (found == placed_.end()) return;
  const Placed gone = std::move(found->second);
  placed_.erase(found);
  NodeInfo& node = nodes_[gone.node];
  node.unplace(gone.info);
  if (node.pods == 0 && node.name.empty()) nodes_.erase(gone.node);
  tell_of_pod(gone.info.get(), nullptr, gone.node);
}

void Scheduler::Session::put(PodInfo info, std::string node, bool assumed) {
  info.settle();
  const auto pod = std::make_shared<const PodInfo>(std::move(info));
  PodPtr before;
  if (const auto known = placed_.find(pod->key);
      known != placed_.end() && known->second.node == node) {
    before = known->second.info;
    nodes_[node].unplace(before);
  } else {
    unplace(pod->key);
  }
  nodes_[node].place(pod);
  placed_[pod->key] = Placed{pod, node, assumed};
  nominate(pod->key, nullptr, {});
  tell_of_pod(before.get(), pod.get(), node);
}

void Scheduler::Session::nominate(const std::string& key, PodPtr pod, const std::string& node) {
  const auto before = nominated_.extract(key);
  if (!node.empty()) nominated_[key] = {std::move(pod), node};
  if (before && before.mapped().second != node)
    tell_of_pod(before.mapped().first.get(), nullptr, before.mapped().second);
}

void Scheduler::Session::on_pod(const kube::Change& change) {
  const std::string key = kube::key_of(change.latest());
  const bool replaced =
      change.before && change.now && kube::uid_of(*change.before) != kube::uid_of(*change.now);
  const bool gone = !change.now || kube::is_pod_finished(*change.now);
  if (gone || replaced) {
    queue_.remove(key);
    unplace(key);
    nominate(key, nullptr, {});
    changed_.notify();
    if (gone) return;
  }
  if (!json::get_string(*change.now, "spec", "nodeName").empty()) {
    on_bound_pod(key, change);
  } else if (is_ours(*change.now)) {
    on_waiting_pod(key, change);
  } else {
    queue_.remove(key);
    unplace(key);  // it may have waited for its volumes
    nominate(key, nullptr, {});
  }
}

void Scheduler::Session::on_bound_pod(const std::string& key, const kube::Change& change) {
  const json::Value& pod = *change.now;
  const std::string_view node = json::get_string(pod, "spec", "nodeName");
  const auto same = [&](json::Path path) {
    return json::equal_semantic(json::find(*change.before, path), json::find(pod, path));
  };
  queue_.remove(key);
  const auto known = placed_.find(key);
  if (change.before && known != placed_.end() && !known->second.assumed &&
      known->second.node == node && known->second.info->deleting == kube::is_deleting(pod) &&
      known->second.info->controller_uid == kube::controller_uid(pod) &&
      same({"metadata", "labels"}) && same({"metadata", "generation"}) &&
      known->second.info->requests == requests_of(pod))
    return;
  put(PodInfo::parse(pod), std::string(node), false);
  changed_.notify();
}

void Scheduler::Session::on_waiting_pod(const std::string& key, const kube::Change& change) {
  const json::Value& pod = *change.now;
  if (!change.before || !queue_.contains(key)) {
    queue_.add(key, json::get_int(pod, "spec", "priority").value_or(0), now());
    // An earlier leader may have made room for it already.
    if (const auto node = json::get_string(pod, "status", "nominatedNodeName"); !node.empty())
      nominate(key, std::make_shared<const PodInfo>(PodInfo::parse(pod)), std::string(node));
    changed_.notify();
    return;
  }
  Rejection* rejection = queue_.rejection(key);
  if (!rejection) return;  // it will be tried anyway, as it is then
  const auto event = ClusterEvent::of_waiting_pod(*change.before, pod);
  if (event.causes == 0) return;
  rejection->pod = std::make_shared<const PodInfo>(read_waiting(pod));
  // If it has room already, others have to see it as it is now.
  if (placed_.contains(key) || may_help(event, *rejection, hint_sources_)) retry(pod);
}

Task<void> Scheduler::Session::loop(Scope* scope) {
  for (kube::Informer* each : informers()) {
    if (!co_await each->wait_for_sync()) co_return;
  }
  while (!scope->cancelled()) {
    for (std::size_t attempts = 1; binding_ < parts_.config.bindings_max; ++attempts) {
      if (attempts % attempts_per_turn == 0) {
        parts_.series.show(queue_);
        if (!co_await async::sleep_for(parts_.world.clock, Duration::zero())) co_return;
      }
      auto key = queue_.pop(now());
      if (!key) break;
      const auto work = kube::Work::on("scheduler", resources::pods, *key);
      if (kube::is_quarantined(parts_.config.quarantine, work)) {
        queue_.report_failure(*key, now());
        continue;
      }
      const kube::RecordedWork recorded(parts_.config.quarantine, work);
      attempt(*scope, *key);
    }
    parts_.series.show(queue_);
    std::unique_ptr<os::Operation> timer;
    if (auto next = queue_.next_change(); next && binding_ < parts_.config.bindings_max) {
      timer = parts_.world.clock.call_at(*next, [this] { changed_.notify(); });
    }
    if (!co_await changed_.wait()) co_return;
  }
}

void Scheduler::Session::attempt(Scope& scope, const std::string& key) {
  kube::ObjectPtr pod = pods_informer_.store().get(key);
  if (!pod || !is_ours(*pod) || !json::get_string(*pod, "spec", "nodeName").empty()) {
    queue_.done(key);
    return;
  }
  const MonotonicTime begun = now();
  const Profile& profile = *profile_of(*pod);
  PodInfo info = read_waiting(*pod);
  if (!profile.may_refuse(Plugin::dynamic_resources)) info.device_resources.clear();
  // While its volumes are on their way it is not judged again. Otherwise it would give up its room
  // at the retry after five minutes, for reasons that came long before and woke nobody.
  if (const auto held = placed_.find(key);
      held != placed_.end() &&
      are_volumes_coming(volumes(profile), info, nodes_[held->second.node]))
    return wait_for_volumes(std::move(info), profile, held->second.node);
  unplace(key);  // it may have had a node while it waited for its volumes or devices
  DeviceSearch devices(device_sources(info, profile), info, pod.get());
  Placement placement = find_place(info, profile, devices);
  parts_.series.searched(now() - begun);
  if (placement.node.empty()) {
    parts_.series.attempted(profile.name, "unschedulable", now() - begun);
    const auto waiting = std::make_shared<const PodInfo>(info);
    queue_.report_unschedulable(key, now(), {waiting, &profile, placement.rejected_by});
    std::string more = make_room(scope, pod, waiting, placement, devices);
    std::string message = placement.message() + (more.empty() ? "" : " preemption: " + more);
    const auto nominated = nominated_.find(key);
    scope.spawn(refuse(pod, std::move(message),
                       nominated == nominated_.end() ? "" : nominated->second.second));
    return;
  }
  if (auto choices = choose_volumes(volumes(profile), info, nodes_[placement.node]);
      !choices.empty()) {
    wait_for_volumes(std::move(info), profile, placement.node);
    scope.spawn(write_nominated_node(&parts_.component.client(), pod, placement.node));
    for (VolumeChoice& each : choices) {
      if (each.volume) promised_.emplace(kube::name_of(*each.volume), kube::key_of(*each.claim));
      scope.spawn(write_choice(pod, std::move(each), placement.node));
    }
    return;
  }
  std::vector<Reservation> reservations = devices.reservations(placement.node);
  for (Reservation& each : reservations) {
    if (each.allocation.is_null()) continue;
    json::set(each.allocation, {"allocationTimestamp"},
              json::Value(to_rfc3339(parts_.world.clock.wall_now())));
    allocating_[kube::key_of(*each.claim)] = each.allocation;
  }
  put(std::move(info), placement.node, true);
  ++binding_;
  scope.spawn(bind(pod, placement.node, std::move(reservations), begun));
}

/// Until they are bound it counts as being there, for room, affinity and spread alike: once the
/// volume is on the node, the pod can go nowhere else.
void Scheduler::Session::wait_for_volumes(PodInfo info, const Profile& profile, std::string node) {
  const auto waiting = std::make_shared<const PodInfo>(info);
  queue_.report_unschedulable(info.key, now(),
                              {waiting, &profile, Plugins(Plugin::volume_binding), true});
  put(std::move(info), std::move(node), true);
}

Around Scheduler::Session::around(const PodInfo& pod, const Profile& profile,
                                  DeviceSearch& devices) {
  Around around = around_of(volumes(profile), pod, namespace_labels());
  if (wants_devices(pod) && profile.may_refuse(Plugin::dynamic_resources)) {
    around.devices = [&devices](const NodeInfo& node) { return devices.refuse(node); };
    around.device_preference = [&devices](const NodeInfo& node) {
      return devices.preference(node.name);
    };
  }
  if (const auto own = nominated_.find(pod.key); own != nominated_.end())
    around.own_node = own->second.second;
  if (!nominated_.empty()) {
    around.nominated = [this](std::string_view node) {
      std::vector<PodPtr> pods;
      for (const auto& [key, each] : nominated_) {
        if (each.second == node) pods.push_back(each.first);
      }
      return pods;
    };
  }
  return around;
}

Placement Scheduler::Session::find_place(const PodInfo& pod, const Profile& profile,
                                         DeviceSearch& devices) {
  std::string problem = missing_claims(volumes(profile), pod);
  const Plugin plugin = problem.empty() ? Plugin::dynamic_resources : Plugin::volume_binding;
  if (problem.empty() && profile.may_refuse(plugin)) problem = devices.problem();
  if (problem.empty())
    return place(nodes_, pod, parts_.world.entropy.next(), around(pod, profile, devices));
  Placement nowhere;
  nowhere.problem = std::move(problem);
  nowhere.rejected_by.add(plugin);
  nowhere.nodes = static_cast<int>(
      std::ranges::count_if(nodes_, [](const auto& each) { return !each.second.name.empty(); }));
  return nowhere;
}

/// Pods make room once; whoever waits for them to leave does not drive out more.
std::string Scheduler::Session::why_not_eligible(const PodInfo& pod) const {
  if (!pod.preempts) return "not eligible due to preemptionPolicy=Never.";
  const auto nominated = nominated_.find(pod.key);
  if (nominated == nominated_.end()) return {};
  const auto node = nodes_.find(nominated->second.second);
  const bool leaving =
      node != nodes_.end() && std::ranges::any_of(node->second.residents, [&](const PodPtr& each) {
        return each->deleting && each->priority < pod.priority;
      });
  return leaving ? "not eligible due to a terminating pod on the nominated node." : "";
}

/// Sends less important pods away, if that helps. Otherwise says why not.
std::string Scheduler::Session::make_room(Scope& scope, const kube::ObjectPtr& pod,
                                          const PodPtr& info, const Placement& placement,
                                          DeviceSearch& devices) {
  const auto also_wait_for = [&](Plugins plugins) {
    if (Rejection* rejection = queue_.rejection(info->key)) rejection->plugins.add(plugins);
  };
  const Profile& profile = *profile_of(*pod);
  // Better than a pod that works somewhere is a claim that nobody uses.
  if (kube::ObjectPtr claim = devices.idle_elsewhere()) {
    scope.spawn(free_devices(pod, std::move(claim)));
    return {};
  }
  // Pods that share it let go of it, so that the last one can free it.
  if (const kube::ObjectPtr& claim = devices.elsewhere();
      claim && is_reserved_for(*claim, info->uid))
    scope.spawn(unreserve(&parts_.component.client(), &device_claims_, pod, claim));
  if (placement.nodes == 0 || !profile.may_refuse(Plugin::default_preemption)) return {};
  if (std::string why = why_not_eligible(*info); !why.empty()) {
    if (info->preempts) also_wait_for(Plugins(Plugin::default_preemption));
    return why;
  }
  Preemption found = preempt(nodes_, *info, placement, budgets_in(budgets_.store()),
                             around(*info, profile, devices));
  nominate(info->key, info, found.node);
  if (found.node.empty()) {
    also_wait_for(found.rejected_by);
    return std::move(found.message);
  }
  also_wait_for(Plugins(Plugin::default_preemption));
  for (PodPtr& victim : found.victims) scope.spawn(evict(pod, std::move(victim), found.node));
  return {};
}

Task<void> Scheduler::Session::evict(kube::ObjectPtr pod, PodPtr victim, std::string node) {
  kube::Client& client = parts_.component.client();
  const auto [ns, name] = kube::split_key(victim->key);
  json::Value body = kube::disruption_patch(
      victim->generation, "PreemptionByScheduler",
      profile_of(*pod)->name + ": preempting to accommodate a higher priority pod",
      parts_.world.clock.wall_now());
  json::set(body, {"metadata", "uid"}, json::Value(victim->uid));
  auto told = co_await client.patch(resources::pods, std::string(ns), std::string(name),
                                    kube::PatchType::strategic, std::move(body), "status");
  if (!told && !told.error().is_not_found())
    parts_.logger.debug("victim not told", LogField("pod", victim->key));
  kube::DeleteOptions options;
  options.uid = victim->uid;
  auto removed = co_await client.remove(resources::pods, std::string(ns), std::string(name),
                                        std::move(options));
  if (!removed) {
    retry(*pod);
    co_return;
  }
  pods_informer_.observe_removing(victim->key, victim->uid, parts_.world.clock.wall_now());
  const kube::ObjectPtr object = pods_informer_.store().get(victim->key);
  if (!object) co_return;
  parts_.component.events().record(
      resources::pods, *object, EventType::normal, "Preempted",
      std::format("Preempted by pod {} on node {}", kube::uid_of(*pod), node),
      profile_of(*pod)->name);
}

/// A claim that waits for its first pod gets a free volume, or learns where a new one has to be.
Task<void> Scheduler::Session::write_choice(kube::ObjectPtr pod, VolumeChoice choice,
                                            std::string node) {
  const json::Value& object = choice.volume ? *choice.volume : *choice.claim;
  const std::string name(kube::name_of(object));
  bool has_failed = false;
  if (json::Value body = patch_of(choice, node); !body.is_null()) {
    auto patched = co_await parts_.component.client().patch(
        choice.volume ? resources::volumes : resources::claims,
        std::string(kube::namespace_of(object)), name, kube::PatchType::strategic, std::move(body));
    has_failed = !patched;
    if (patched) {
      (choice.volume ? volumes_ : claims_).observe_written(std::move(*patched));
    } else {
      parts_.logger.debug("no volume chosen for a claim", LogField("pod", kube::key_of(*pod)),
                          LogField("error", patched.error().to_string()));
      retry(*pod);
    }
  }
  if (!choice.volume) co_return;
  promised_.erase(name);
  // The volume counted as taken, and no watch will tell that it is free.
  if (has_failed) tell(ClusterEvent::of_object(cause::volume, {choice.volume, choice.volume}));
}

Task<void> Scheduler::Session::free_devices(kube::ObjectPtr pod, kube::ObjectPtr claim) {
  if (!co_await deallocate(&parts_.component.client(), &device_claims_, std::move(claim)))
    retry(*pod);
}

/// All claims of the pod, or none.
Task<kube::ApiResult<>> Scheduler::Session::take_devices(kube::ObjectPtr pod,
                                                         std::vector<Reservation> devices) {
  kube::ApiResult<> done;
  for (const Reservation& each : devices) {
    if (done) {
      done = co_await reserve(&parts_.component.client(), &device_claims_, pod, each);
    }
    const bool is_written = done.has_value();
    if (done) done = co_await tell_pod(&parts_.component.client(), pod, each);
    if (each.allocation.is_null()) continue;
    allocating_.erase(kube::key_of(*each.claim));
    if (is_written) continue;
    // The devices counted as taken, and no watch will tell that they are free.
    json::Value allocated = *each.claim;
    json::set(allocated, {"status", "allocation"}, each.allocation);
    const kube::Change freed{std::make_shared<const json::Value>(std::move(allocated)), each.claim};
    tell(ClusterEvent::of_object(cause::device_claim, freed));
  }
  co_return done;
}

/// True if a driver has yet to prepare one of them. The pod keeps its room meanwhile, and is tried
/// again when one of its claims changes or the time is over.
bool Scheduler::Session::waits_for_devices(const json::Value& pod,
                                           const std::vector<Reservation>& devices,
                                           std::string_view node) {
  const Profile& profile = *profile_of(pod);
  for (const Reservation& each : devices) {
    const kube::ObjectPtr claim = device_claims_.store().get(kube::key_of(*each.claim));
    if (!claim) continue;
    const auto left =
        time_to_wait(*claim, parts_.world.clock.wall_now(), profile.device_binding_timeout);
    if (left == Duration::zero()) continue;
    queue_.report_unschedulable(kube::key_of(pod), now(),
                                {std::make_shared<const PodInfo>(read_waiting(pod)), &profile,
                                 Plugins(Plugin::dynamic_resources), true},
                                left.value_or(parts_.config.backoff_initial));
    parts_.component.events().record(
        resources::pods, pod, EventType::normal, "BindingConditionsPending",
        std::format("waiting for binding conditions for device on node {}", node), profile.name);
    return true;
  }
  return false;
}

Task<void> Scheduler::Session::bind(kube::ObjectPtr pod, std::string node,
                                    std::vector<Reservation> devices, MonotonicTime begun) {
  const std::string key = kube::key_of(*pod);
  const std::string& profile = profile_of(*pod)->name;
  // Before the answer: the watch may be faster, and then the queue knows the pod no more.
  const Queue::History history = queue_.history(key);
  auto bound = co_await take_devices(pod, devices);
  const bool waits = bound && waits_for_devices(*pod, devices, node);
  if (bound && !waits) {
    bound = co_await parts_.component.client().bind(std::string(kube::namespace_of(*pod)),
                                                    std::string(kube::name_of(*pod)),
                                                    std::string(kube::uid_of(*pod)), node);
  }
  --binding_;
  changed_.notify();
  if (waits) co_return co_await write_nominated_node(&parts_.component.client(), pod, node);
  if (bound) {
    parts_.series.attempted(profile, "scheduled", now() - begun);
    parts_.series.placed(history, now());
    queue_.done(key);
    parts_.component.events().record(resources::pods, *pod, EventType::normal, "Scheduled",
                                     std::format("Successfully assigned {} to {}", key, node),
                                     profile);
    co_return;
  }
  parts_.series.attempted(profile, "error", now() - begun);
  if (auto placed = placed_.find(key); placed != placed_.end() && placed->second.assumed)
    unplace(key);
  queue_.report_failure(key, now());
  if (bound.error().no_answer() || bound.error().is_conflict() || bound.error().is_not_found())
    co_return;
  parts_.component.events().record(resources::pods, *pod, EventType::warning, "FailedScheduling",
                                   std::format("binding rejected: {}", bound.error().message),
                                   profile);
  for (const Reservation& each : devices)
    co_await unreserve(&parts_.component.client(), &device_claims_, pod, each.claim);
}

Task<void> Scheduler::Session::refuse(kube::ObjectPtr pod, std::string message,
                                      std::string nominated) {
  parts_.component.events().record(resources::pods, *pod, EventType::warning, "FailedScheduling",
                                   message, profile_of(*pod)->name);
  const json::Value* known = kube::condition(*pod, "PodScheduled");
  if (known && json::get_string(*known, "status") == "False" &&
      json::get_string(*known, "message") == message &&
      json::get_int(*known, "observedGeneration").value_or(0) == kube::generation_of(*pod) &&
      json::get_string(*pod, "status", "nominatedNodeName") == nominated)
    co_return;
  const bool transition = !known || json::get_string(*known, "status") != "False";
  json::Object condition;
  condition["type"] = "PodScheduled";
  condition["status"] = "False";
  condition["reason"] = "Unschedulable";
  condition["observedGeneration"] = kube::generation_of(*pod);
  condition["message"] = message;
  condition["lastProbeTime"] = nullptr;
  condition["lastTransitionTime"] =
      transition ? to_rfc3339(parts_.world.clock.wall_now())
                 : std::string(json::get_string(*known, "lastTransitionTime"));
  json::Value body = json::Object();
  json::set(body, {"metadata", "uid"}, json::Value(kube::uid_of(*pod)));
  json::ensure_array(body, {"status", "conditions"}).push_back(std::move(condition));
  json::set(body, {"status", "nominatedNodeName"},
            nominated.empty() ? json::Value(nullptr) : json::Value(nominated));
  auto patched = co_await parts_.component.client().patch(
      resources::pods, std::string(kube::namespace_of(*pod)), std::string(kube::name_of(*pod)),
      kube::PatchType::strategic, std::move(body), "status");
  if (patched) pods_informer_.observe_written(std::move(*patched));
}

Scheduler::Scheduler(http::Transport& transport, os::World& world, Config config,
                     metrics::Registry* metrics)
    : parts_(std::make_unique<Parts>(transport, world, std::move(config), metrics)) {}

Scheduler::~Scheduler() = default;

const election::Elector& Scheduler::elector() const {
  return parts_->component.elector();
}

Task<void> Scheduler::run() {
  return parts_->component.run(*parts_);
}

}  // namespace tripod::scheduler
