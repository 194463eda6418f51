#include "firmware/kubelet/kubelet.h"

#include <format>

#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/pods/records.h"
#include "platform/async/child_scope.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t record_bytes_max = 2 * 1024 * 1024;
constexpr std::size_t path_bytes_max = 4096;
constexpr Duration look_period = std::chrono::seconds(10);
constexpr int image_rounds = 30;  // of looking around, until images are looked at again
constexpr Duration eviction_patience = std::chrono::seconds(30);  // until another pod has to go
constexpr Duration pressure_lasts = std::chrono::minutes(5);      // at least, for the scheduler
constexpr std::int64_t critical_priority = 2'000'000'000;

/// A file of JSON; null when it is none.
json::Value read_json(os::PodGround& ground, const std::string& file) {
  auto piece = ground.read_piece(file, 0, record_bytes_max);
  if (!piece) return nullptr;
  return json::parse(piece->bytes).value_or(json::Value());
}

}  // namespace

struct Kubelet::Entry {
  Entry(Commons& commons, StatusWriter& statuses, kube::ObjectPtr pod, PodView view)
      : worker(commons, statuses, std::move(pod), std::move(view)) {}
  PodWorker worker;
};

Kubelet::Kubelet(http::Transport& api, os::World world, PodMachine machine, Images& images,
                 Options options, kube::SharedTexts texts)
    : options_(std::move(options)),
      world_(world),
      machine_(machine),
      log_(world.log, "kubelet"),
      api_(api, world.clock,
           {.user_agent = "kubelet/" + options_.version,
            .may_write = {},
            .texts = std::move(texts)}),
      events_(api_, log_.named("events"), "kubelet", options_.node_name),
      pods_(api_, world.entropy, log_, kube::resources::pods,
            {.ns = {},
             .label_selector = {},
             .field_selector = "spec.nodeName=" + options_.node_name}),
      services_(api_, world.entropy, log_, kube::resources::services,
                {.ns = {}, .label_selector = {}, .field_selector = {}}),
      commons_{.options = options_,
               .world = world,
               .api = api_,
               .events = events_,
               .images = images,
               .containers = machine.containers,
               .ground = machine.ground,
               .lane = machine.lane,
               .network = machine.network,
               .log = log_,
               .services = [this](std::string_view name_space,
                                  bool all) { return services_for(name_space, all); }},
      statuses_(api_, pods_, log_),
      reporter_(api_, world.entropy, log_, options_.node_name, [this](const json::Value* before) {
        return make_node(options_, facts_, before, world_.clock.wall_now());
      }) {
  reporter_.observe([this](const json::Value& node) {
    if (const json::Value* amounts = json::find(node, "status", "allocatable"))
      commons_.allocatable = *amounts;
  });
}

Kubelet::~Kubelet() = default;

std::vector<kube::ObjectPtr> Kubelet::services_for(std::string_view name_space, bool all) const {
  std::vector<kube::ObjectPtr> found;
  if (auto own = services_.store().get("default/kubernetes")) found.push_back(std::move(own));
  if (!all) return found;
  for (kube::ObjectPtr& service : services_.store().list_namespace(name_space))
    if (kube::key_of(*service) != "default/kubernetes") found.push_back(std::move(service));
  return found;
}

/// What the machine has, and whether it has what it takes.
Task<Result<>> Kubelet::prepare() {
  async::Oneshot<std::string> runtime;
  machine_.containers.find_runtime(
      [runtime](Result<std::string> found) mutable { runtime.set(std::move(found)); });
  auto found = co_await runtime.uncancellable();
  facts_.runtime = found.value_or("");
  facts_.trouble = found ? "" : found.error().message;
  os::PodGround& ground = machine_.ground;
  auto made = co_await commons_.on_lane([&]() -> Result<> {
    facts_.machine = ground.machine();
    const std::string pods = options_.run_folder + "/pods";
    // Secrets are below: nobody else on this machine goes there.
    TRY(ground.make_folder(options_.folder, 0700, {}));
    facts_.disk_bytes = ground.disk(options_.folder).total_bytes;
    TRY(ground.bound_group("/kubepods", all_pods_limits(facts_.machine)));
    TRY(ground.bound_group("/kubepods/besteffort", {.cpu_shares = 2}));
    TRY(ground.make_folder(pods, 0700, {}));
    // /run is small, and forbids programs.
    TRY(ground.mount_memory(pods, 0));
    TRY(ground.make_folder(pods, 0700, {}));
    return ground.make_folder(options_.run_folder + "/containers", 0700, {});
  });
  commons_.machine = facts_.machine;
  if (!made) facts_.trouble = made.error().message;
  co_return made;
}

/// Finds the pods of an earlier process.
Task<void> Kubelet::restore() {
  struct Found {
    std::vector<json::Value> pods;
    std::vector<json::Value> runs;
  };
  os::PodGround& ground = machine_.ground;
  const Found found = co_await commons_.on_lane([&] {
    Found out;
    for (auto [folder, records] :
         {std::pair("pods", &out.pods), std::pair("containers", &out.runs)}) {
      const std::string path = std::format("{}/{}", options_.run_folder, folder);
      for (const std::string& name : ground.names_in(path))
        records->push_back(read_json(ground, std::format("{}/{}/record", path, name)));
    }
    return out;
  });
  for (const json::Value& record : found.pods) {
    const json::Value* pod = json::find(record, "pod");
    if (pod == nullptr) continue;
    const std::string uid(kube::uid_of(*pod));
    PodView view;
    view.placed = json::get_bool(record, "placed");
    const json::Array* ips = json::get_array(record, "ips");
    for (std::size_t i = 0; ips != nullptr && i < ips->size(); ++i)
      view.ips.emplace_back(json::as_string((*ips)[i]));
    restored_[uid] = {std::make_shared<const json::Value>(*pod), std::move(view)};
  }
  for (const json::Value& record : found.runs) co_await restore_run(record);
  std::set<std::string> living;
  for (const auto& [uid, one] : restored_) {
    for (const auto& [name, own] : one.view.containers)
      living.insert(Starter::root_folder(commons_, uid, own.latest->id));
  }
  co_await sweep_roots(std::move(living));
  if (!restored_.empty()) log_.info("goes on with pods", LogField("pods", restored_.size()));
}

Task<void> Kubelet::restore_run(json::Value record) {
  auto run = read_run(record);
  if (!run) co_return;
  const auto pod = restored_.find(std::string(json::get_string(record, "pod")));
  if (pod != restored_.end()) {
    std::string name = run->container;
    add_run(pod->second.view.containers[std::move(name)], std::move(*run));
    co_return;
  }
  // Its pod was just being taken away.
  const std::string folder = commons_.container_folder(run->id);
  async::Oneshot<void> removed;
  machine_.containers.remove(folder,
                             [removed](Result<> done) mutable { removed.set(std::move(done)); });
  std::ignore = co_await removed.uncancellable();
  std::ignore = co_await commons_.on_lane([&] { return machine_.ground.remove_tree(folder); });
}

void Kubelet::begin(kube::ObjectPtr pod, PodView view) {
  const std::string uid(kube::uid_of(*pod));
  workers_[uid] = std::make_unique<Entry>(commons_, statuses_, std::move(pod), std::move(view));
  living_->spawn(live(uid));
}

Task<void> Kubelet::live(std::string uid) {
  PodWorker& worker = workers_.at(uid)->worker;
  co_await worker.run();
  if (worker.gone()) workers_.erase(uid);
}

void Kubelet::on_change(const kube::Change& change) {
  const std::string before(change.before ? kube::uid_of(*change.before) : "");
  const std::string uid(change.now ? kube::uid_of(*change.now) : "");
  if (!before.empty() && before != uid) {
    if (const auto gone = workers_.find(before); gone != workers_.end())
      gone->second->worker.remove();
  }
  if (!change.now) return;
  if (const auto known = workers_.find(uid); known != workers_.end())
    return known->second->worker.update(change.now);
  PodView view = view_of_status(*change.now);
  const bool is_new = view.containers.empty() && !kube::is_pod_finished(*change.now);
  auto refusal =
      is_new ? refusal_of(*change.now, requested(), &commons_.allocatable) : std::nullopt;
  if (is_new && !refusal && has_port_of(*change.now)) refusal = port_refusal();
  if (refusal) {
    commons_.note(*change.now, kube::EventType::warning, refusal->reason, refusal->message);
    refusal->message.insert(0, "Pod was rejected: ");
    view.failed = std::move(refusal);
  }
  begin(change.now, std::move(view));
}

bool Kubelet::has_port_of(const json::Value& pod) const {
  return std::ranges::any_of(workers_, [&pod](const auto& entry) {
    const PodWorker& other = entry.second->worker;
    const bool over =
        other.view().failed || kube::is_pod_finished(other.pod()) || kube::is_deleting(other.pod());
    return !over && share_host_port(pod, other.pod());
  });
}

kube::Amounts Kubelet::requested() const {
  kube::Amounts all;
  for (const auto& [uid, entry] : workers_) {
    const json::Value& pod = entry->worker.pod();
    if (entry->worker.view().failed || kube::is_pod_finished(pod)) continue;
    kube::add(all, kube::pod_amounts_with_overhead(*json::find(pod, "spec"), "requests"));
    kube::add(all, {{"pods", kube::Quantity::from_int(1)}});
  }
  return all;
}

Task<void> Kubelet::watch() {
  if (!co_await pods_.wait_for_sync() || !co_await services_.wait_for_sync()) co_return;
  // Not before: what was written down of them says neither how they are nor who is still wanted.
  for (auto& [uid, before] : std::exchange(restored_, {})) {
    const auto now = pods_.store().get(kube::key_of(*before.pod));
    const bool wanted = now && kube::uid_of(*now) == uid;
    take_health(before.view, wanted ? *now : *before.pod);
    if (before.view.placed && !json::get_bool(*before.pod, "spec", "hostNetwork"))
      machine_.network.restore(wanted ? now : before.pod, before.view.ips);
    begin(wanted ? now : before.pod, std::move(before.view));
    if (!wanted) workers_.at(uid)->worker.remove();
  }
  machine_.network.resume();
  pods_.store().add_handler([this](const kube::Change& change) { on_change(change); });
  co_await sweep_pods();
}

/// What a power cut has left on the disk. Before any pod begins: the files of containers that are
/// not `living`.
Task<void> Kubelet::sweep_roots(std::set<std::string> living) {
  const std::string pods = options_.folder + "/pods";
  os::PodGround& ground = machine_.ground;
  const std::vector<std::string> dead = co_await commons_.on_lane([&] {
    std::vector<std::string> found;
    for (const std::string& uid : ground.names_in(pods)) {
      const std::string folder = std::format("{}/{}/containers", pods, uid);
      for (const std::string& name : ground.names_in(folder)) {
        std::string root = std::format("{}/{}", folder, name);
        if (!living.contains(root)) found.push_back(std::move(root));
      }
    }
    return found;
  });
  for (const std::string& root : dead) {
    std::ignore = co_await commons_.images.remove_root(root);
    std::ignore = co_await commons_.on_lane([&] { return ground.remove_tree(root); });
  }
}

/// Once all pods are known: what is left of those that are gone, and their logs.
Task<void> Kubelet::sweep_pods() {
  os::PodGround& ground = machine_.ground;
  const auto found =
      co_await commons_.on_lane([&] { return ground.names_in(options_.folder + "/pods"); });
  for (const std::string& uid : found) {
    if (workers_.contains(uid)) continue;
    std::ignore = co_await commons_.on_lane([&] {
      const std::string folder = commons_.disk_folder(uid);
      const auto logs = ground.read_piece(folder + "/logs", 0, path_bytes_max);
      if (logs && logs->bytes.starts_with(options_.log_folder + "/"))
        std::ignore = ground.remove_tree(logs->bytes);
      return ground.remove_tree(folder);
    });
  }
}

/// Room is made by what nobody needs, then by one pod at a time.
Task<void> Kubelet::relieve(Pressure pressure) {
  if (pressure.disk) {
    auto freed = co_await commons_.images.collect({.high_percent = 0, .low_percent = 0});
    if (freed && *freed > 0) co_return;
  }
  const bool one_goes = std::ranges::any_of(workers_, [](const auto& entry) {
    const PodView& view = entry.second->worker.view();
    return view.placed && view.failed && view.failed->reason == evicted;
  });
  if (one_goes && world_.clock.now() - evicted_at_ < eviction_patience) co_return;
  std::vector<Candidate> candidates;
  std::vector<std::string> places;
  for (const auto& [uid, entry] : workers_) {
    const json::Value& pod = entry->worker.pod();
    if (!entry->worker.view().placed || entry->worker.view().failed) continue;
    const kube::Amounts requests = kube::pod_amounts(*json::find(pod, "spec"), "requests");
    const auto memory = requests.find("memory");
    const std::int64_t priority = json::get_int(pod, "spec", "priority").value_or(0);
    candidates.push_back(
        {.uid = uid,
         .priority = priority,
         .requested_bytes = memory == requests.end() || !pressure.memory
                                ? 0
                                : static_cast<std::uint64_t>(memory->second.value()),
         .critical = priority >= critical_priority});
    places.push_back(pressure.memory ? group_of(pod) : commons_.disk_folder(uid));
  }
  candidates = co_await commons_.on_lane([&] {
    for (std::size_t i = 0; i < candidates.size(); ++i) {
      candidates[i].used_bytes =
          pressure.memory
              ? commons_.ground.group_use(places[i]).value_or(os::GroupUse()).memory_bytes
              : commons_.ground.used_bytes(places[i]);
    }
    return candidates;
  });
  const auto victim = choose_victim(std::move(candidates));
  if (!victim) co_return;
  evicted_at_ = world_.clock.now();
  if (const auto found = workers_.find(*victim); found != workers_.end())
    found->second->worker.evict(pressure.message);
}

Task<void> Kubelet::look_around() {
  int rounds = 0;
  while (co_await async::sleep_for(world_.clock, look_period)) {
    const auto [machine, disk] = co_await commons_.on_lane([&] {
      return std::pair(commons_.ground.machine(), commons_.ground.disk(options_.folder));
    });
    const Pressure pressure = pressure_of(machine, disk);
    const MonotonicTime now = world_.clock.now();
    if (pressure.memory || pressure.disk) {
      facts_.memory_pressure = pressure.memory;
      facts_.disk_pressure = pressure.disk;
      pressed_at_ = now;
      reporter_.hurry();
      co_await relieve(pressure);
    } else if (now - pressed_at_ > pressure_lasts) {
      facts_.memory_pressure = facts_.disk_pressure = false;
    }
    if (rounds++ % image_rounds != 0) continue;
    std::ignore = co_await commons_.images.collect({});
    if (auto images = co_await commons_.images.list()) facts_.images = std::move(*images);
  }
}

Task<void> Kubelet::run() {
  async::ChildScope scope(co_await async::current_scope());
  living_ = &scope;
  machine_.containers.observe([this](const std::string& folder) {
    for (const auto& [uid, entry] : workers_) {
      const bool its = std::ranges::any_of(entry->worker.view().containers, [&](const auto& one) {
        return one.second.latest && folder.ends_with(one.second.latest->id);
      });
      if (folder.empty() || its) entry->worker.look();
    }
  });
  if (auto ready = co_await prepare(); !ready || !facts_.trouble.empty())
    log_.error("no pods can run here", LogField("why", facts_.trouble));
  if (auto started = co_await commons_.images.start(); !started)
    log_.error("no images", LogField("why", started.error().message));
  co_await restore();
  scope.spawn(events_.run());
  scope.spawn(pods_.run());
  scope.spawn(services_.run());
  scope.spawn(statuses_.run());
  scope.spawn(reporter_.run());
  scope.spawn(look_around());
  scope.spawn(watch());
  co_await scope.join();
  living_ = nullptr;
}

const PodWorker* Kubelet::find(std::string_view name_space, std::string_view pod) const {
  const std::string key = kube::make_key(name_space, pod);
  for (const auto& [uid, entry] : workers_)
    if (kube::key_of(entry->worker.pod()) == key) return &entry->worker;
  return nullptr;
}

std::vector<const PodWorker*> Kubelet::pods() const {
  std::vector<const PodWorker*> pods;
  for (const auto& [uid, entry] : workers_) pods.push_back(&entry->worker);
  return pods;
}

}  // namespace tripod::kubelet
