#include "firmware/kubelet/kubelet.h"

#include <format>

#include "firmware/kube/client/quarantine.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/devices/device_status.h"
#include "firmware/kubelet/devices/pod_resources.h"
#include "firmware/kubelet/images/scrub/scrubber.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/kubelet/remains.h"
#include "firmware/kubelet/resize/allocation.h"
#include "firmware/kubelet/sandbox/pause.h"
#include "firmware/kubelet/static/manifest.h"
#include "firmware/kubelet/volumes/local_jobs.h"
#include "firmware/kubelet/volumes/mount_monitor.h"
#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr Duration first_image_look = std::chrono::seconds(10);
constexpr Duration static_period = std::chrono::seconds(2);
constexpr Duration plugin_period = std::chrono::seconds(2);
constexpr Duration shutdown_poll_period = std::chrono::milliseconds(100);
constexpr Duration sweep_pause = std::chrono::seconds(5);
constexpr std::size_t open_pods_max = 16;  // in the informer; each worker holds its own pod
constexpr Duration image_period = std::chrono::minutes(5);
/// The verdicts of applications depend on the images that each Node lists.
constexpr Duration image_list_period = std::chrono::seconds(30);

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
            .texts = std::move(texts),
            .metrics = &metrics_.registry(),
            .quarantine = options_.quarantine}),
      events_(events_api_, log_.named("events"), "kubelet", options_.node_name),
      pods_(api_, world.entropy, log_, kube::resources::pods,
            {.ns = {},
             .label_selector = {},
             .field_selector = "spec.nodeName=" + options_.node_name,
             .documents_max = open_pods_max}),
      services_(api_, world.entropy, log_, kube::resources::services,
                {.ns = {}, .label_selector = {}, .field_selector = {}}),
      commons_{.options = options_,
               .world = world,
               .api = api_,
               .events = events_,
               .images = images,
               .containers = machine.containers,
               .ground = machine.ground,
               .volume_helper = machine.volume_helper,
               .lane = machine.lane,
               .network = machine.network,
               .log = log_,
               .services = [this](std::string_view name_space,
                                  bool all) { return services_for(name_space, all); }},
      statuses_(api_, pods_, log_),
      reporter_(api_, world.entropy, log_, options_.node_name,
                [this](const json::Value* before) {
                  return make_node(options_, facts_, before, world_.clock.wall_now());
                }),
      guard_(commons_, [this] { return workers(); }, [this] { note_pressure(); }) {
  commons_.csi = &csi_;
  commons_.device_plugins = &device_plugins_;
  commons_.dra = &dra_;
  commons_.metrics = &metrics_;
  images.set_needed_names([this] { return needed_images(); });
  reporter_.observe([this](const json::Value& node) {
    if (const json::Value* amounts = json::find(node, "status", "allocatable"))
      commons_.allocatable = *amounts;
    // A pod waits for its devices and is not rejected: their plugin may be just starting.
    for (const auto& [resource, count] : facts_.devices)
      json::erase(commons_.allocatable, {resource});
    admit_resizes();
  });
}

Kubelet::~Kubelet() = default;

std::vector<PodWorker*> Kubelet::workers() {
  std::vector<PodWorker*> all;
  for (const auto& [uid, entry] : workers_) all.push_back(&entry->worker);
  return all;
}

std::vector<kube::ObjectPtr> Kubelet::active_pods() const {
  std::vector<kube::ObjectPtr> active;
  for (const auto& [uid, entry] : workers_) {
    const PodWorker& worker = entry->worker;
    if (!worker.view().failed && !kube::is_pod_finished(worker.pod()))
      active.push_back(worker.object());
  }
  return active;
}

std::optional<std::set<std::string>> Kubelet::needed_images() const {
  if (!knows_all_pods_) return std::nullopt;
  std::set<std::string> names;
  for (const kube::ObjectPtr& pod : active_pods()) {
    for (const PodImage& image : images_of(*pod))
      if (const auto reference = parse_reference(image.name)) names.insert(reference->key());
  }
  return names;
}

void Kubelet::note_pressure() {
  facts_.pressure = guard_.pressure();
  reporter_.hurry();
}

void Kubelet::on_devices_changed() {
  const auto counts = device_plugins_.counts();
  if (std::exchange(facts_.devices, counts) != counts) reporter_.hurry();
  for (PodWorker* worker : workers())
    if (has_devices(commons_, worker->pod())) worker->look();
}

Task<void> Kubelet::poll_plugins() {
  PluginWatcher watcher(commons_, {{"CSIPlugin", &csi_.drivers()}, {"DRAPlugin", &dra_}});
  living_->spawn(csi_.retry_unstaging());
  do {
    co_await watcher.poll();
    co_await csi_.report_use();
    co_await csi_.drivers().update_limits();
    co_await dra_.remove_stale_slices();
    dra_.poll_health(*living_);
  } while (co_await async::sleep_for(world_.clock, plugin_period));
}

Task<void> Kubelet::shut_down() {
  shuts_down_ = true;
  facts_.trouble = "node is shutting down";
  reporter_.hurry();
  for (const bool critical : {false, true}) {
    const Duration grace =
        critical ? Duration(Options::critical_grace_period) : options_.shutdown_grace_period;
    const Duration notice = Options::shutdown_notice;
    const auto is_due = [&](const PodWorker* worker) {
      return is_critical_pod(worker->pod()) == critical && !worker->has_shut_down();
    };
    for (PodWorker* worker : workers())
      if (is_due(worker)) worker->shut_down(notice, grace);
    const MonotonicTime deadline = world_.clock.now() + notice + grace + Options::shutdown_notice;
    while (std::ranges::any_of(workers(), is_due) && world_.clock.now() < deadline)
      if (!co_await async::sleep_for(world_.clock, shutdown_poll_period)) co_return;
  }
}

Task<Result<>> Kubelet::kill_deleted_pods() {
  if (!pods_.has_synced() || !restored_.empty())
    co_return fail(ErrorCode::unavailable, "the pods are not known yet");
  std::set<std::string, std::less<>> deleted;
  for (const auto& [uid, entry] : workers_)
    if (!is_static(entry->worker.pod())) deleted.insert(uid);
  // By quorum: the watch may be behind.
  const auto listed = co_await api_.list(
      kube::resources::pods, {},
      {.field_selector = "spec.nodeName=" + options_.node_name, .metadata_only = true});
  if (!listed) co_return fail(ErrorCode::unavailable, listed.error().message);
  for (const json::Value& pod : json::items_of(*listed, "items"))
    if (json::get_int(pod, "metadata", "deletionGracePeriodSeconds") != 0)
      deleted.erase(std::string(kube::uid_of(pod)));
  bool runs = false;
  for (const auto& [uid, entry] : workers_) {
    if (!deleted.contains(uid)) continue;
    evict_pod(uid, "The pod was replaced while its node was fenced.");
    runs = runs || std::ranges::any_of(entry->worker.view().containers,
                                       [](const auto& one) { return one.second.runs(); });
  }
  if (runs) co_return fail(ErrorCode::timeout, "containers are still ending");
  reporter_.hurry();
  co_return Result<>{};
}

void Kubelet::resync_pod(const std::string& uid) {
  if (const auto found = workers_.find(uid); found != workers_.end()) found->second->worker.look();
}

void Kubelet::evict_pod(const std::string& uid, std::string message) {
  const auto found = workers_.find(uid);
  if (found != workers_.end() && !found->second->worker.view().failed)
    found->second->worker.evict(std::move(message), true);
}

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
    const os::DiskFacts disk = ground.disk(options_.folder);
    facts_.disk_bytes = disk.total_bytes;
    const std::string all_pods = commons_.all_pods_group();
    TRY(ground.bound_group(all_pods, all_pods_limits(options_, facts_.machine)));
    TRY(ground.bound_group(all_pods + "/besteffort", {.cpu_shares = 2}));
    // Version 1 of control groups counts writes only to disks that have been named to it.
    std::ignore = ground.limit_writes(all_pods, disk.device, 0);
    TRY(ground.make_folder(pods, 0700, {}));
    // /run is small, and forbids programs.
    TRY(ground.mount_memory(pods, 0));
    TRY(ground.make_folder(pods, 0700, {}));
    return ground.make_folder(options_.run_folder + "/containers", 0700, {});
  });
  commons_.machine = facts_.machine;
  commons_.memory_budget = MemoryBudget(facts_.machine.memory_bytes);
  if (!made) facts_.trouble = made.error().message;
  co_return made;
}

/// Starts the node's reports. Until all records can be listed, the node is not ready, and nothing
/// is started or cleaned up. Fails only when it is cancelled.
Task<Result<>> Kubelet::restore_and_report() {
  const std::string trouble_before = facts_.trouble;
  for (bool is_first = true;; is_first = false) {
    const Result<> restored = co_await restore();
    const std::string why = restored ? "" : restored.error().message;
    log_.set_fault(protocol::faults::kubelet, why, "the records of pods");
    if (!shuts_down_) facts_.trouble = trouble_before.empty() ? why : trouble_before;
    if (is_first) living_->spawn(reporter_.run());
    if (restored && !is_first) reporter_.hurry();
    if (restored) co_return restored;
    if (is_first) log_.error("no pods can run here", LogField("why", why));
    CO_TRY(co_await async::sleep_for(world_.clock, sweep_pause));
  }
}

/// Finds the pods of an earlier process. After a failure it may be repeated.
Task<Result<>> Kubelet::restore() {
  CO_TRY(co_await csi_.restore());
  CO_TRY(co_await dra_.restore());
  CO_TRY(co_await device_plugins_.restore());
  using Records = std::vector<std::pair<std::string, json::Value>>;  // by the names of folders
  os::PodGround& ground = machine_.ground;
  const auto read = [&](std::string_view folder) -> Result<Records> {
    Records records;
    const std::string path = std::format("{}/{}", options_.run_folder, folder);
    for (const std::string& name : TRY(os::empty_if_missing(ground.names_in(path)))) {
      if (ground.kind_of(std::format("{}/{}", path, name)) == "directory")
        records.emplace_back(name, commons_.read_record(std::format("{}/{}/record", path, name)));
    }
    return records;
  };
  Records pods;
  Records runs;
  const Result<> listed = co_await commons_.on_lane([&]() -> Result<> {
    pods = TRY(read("pods"));
    runs = TRY(read("containers"));
    const bool has_static_pod = std::ranges::any_of(pods, [](const auto& each) {
      const json::Value* pod = json::find(each.second, "pod");
      return pod != nullptr && is_static(*pod);
    });
    // It would be stopped as one whose manifest is gone.
    if (has_static_pod && !options_.pod_manifest_path.empty())
      TRY(os::empty_if_missing(ground.names_in(options_.pod_manifest_path)));
    return {};
  });
  CO_TRY(listed);
  for (const auto& [folder, record] : pods) {
    const json::Value* pod = json::find(record, "pod");
    if (pod == nullptr) continue;
    const std::string uid(kube::uid_of(*pod));
    for (const json::Value& path : json::items_of(record, "localVolumes"))
      commons_.volume_users.emplace(json::as_string(path), uid);
    for (const json::Value& volume : json::items_of(record, "exclusiveVolumes"))
      commons_.exclusive_users.emplace(json::as_string(volume), uid);
    PodView view;
    view.placed = json::get_bool(record, "placed");
    if (const json::Value* resources = json::find(record, "resources")) view.resources = *resources;
    if (const json::Value* failed = json::find(record, "failed")) {
      view.failed = {std::string(json::get_string(*failed, "reason")),
                     std::string(json::get_string(*failed, "message"))};
    }
    const json::Array* ips = json::get_array(record, "ips");
    for (std::size_t i = 0; ips != nullptr && i < ips->size(); ++i)
      view.ips.emplace_back(json::as_string((*ips)[i]));
    restored_[uid] = {std::make_shared<const json::Value>(*pod), std::move(view)};
  }
  co_await restore_runs(runs);
  if (!restored_.empty()) log_.info("goes on with pods", LogField("pods", restored_.size()));
  co_return Result<>();
}

/// Gives the containers to their pods, and finishes what the earlier process left half done.
Task<void> Kubelet::restore_runs(std::vector<std::pair<std::string, json::Value>> records) {
  for (const auto& [id, record] : records) {
    auto run = read_run(record);
    const auto pod = restored_.find(std::string(json::get_string(record, "pod")));
    if (!run || pod == restored_.end()) continue;
    const auto end = machine_.containers.end_of(commons_.container_folder(id));
    if (!run->end && end && !end->ran) continue;
    std::string name = run->container;
    add_run(pod->second.view.containers[std::move(name)], std::move(*run));
  }
  std::set<std::string> known;
  std::set<std::string> running;
  std::set<std::string> roots;
  for (const auto& [uid, one] : restored_) {
    known.insert(pause_id(uid));
    running.insert(pause_id(uid));
    for (const auto& [name, own] : one.view.containers) {
      known.insert({own.latest->id, own.before_id});
      if (!own.runs()) continue;
      running.insert(own.latest->id);
      roots.insert(Starter::root_folder(commons_, uid, own.latest->id));
    }
  }
  for (const auto& [id, record] : records) {
    if (!running.contains(id)) co_await remove_run(&commons_, "", id);
    if (known.contains(id)) continue;
    const std::string folder = commons_.container_folder(id);
    std::ignore = co_await commons_.on_lane([&] { return machine_.ground.remove_tree(folder); });
  }
  if (const Result<> swept = co_await sweep_roots(&commons_, std::move(roots)); !swept)
    log_.warn("files of ended containers are left", LogField("why", swept.error().message));
}

void Kubelet::begin(kube::ObjectPtr pod, PodView view, const json::Value* allocated) {
  const std::string uid(kube::uid_of(*pod));
  workers_[uid] = std::make_unique<Entry>(commons_, statuses_, std::move(pod), std::move(view));
  if (allocated != nullptr) workers_[uid]->worker.restore_allocation(*allocated);
  if (shuts_down_) workers_[uid]->worker.shut_down({}, options_.shutdown_grace_period);
  living_->spawn(live(uid));
  guard_.wake();
}

Task<void> Kubelet::live(std::string uid) {
  PodWorker& worker = workers_.at(uid)->worker;
  std::string work = kube::Work::on_object("kubelet", kube::resources::pods, worker.pod()).id();
  co_await kube::run_after_quarantine(options_.quarantine, &world_.clock, std::move(work),
                                      worker.run());
  if (!worker.gone() && !worker.retired()) co_return;
  const kube::ObjectPtr retired = worker.retired() ? worker.object() : nullptr;
  workers_.erase(uid);
  if (retired) {
    retired_.emplace(uid, kube::key_of(*retired));
    clean_up_if_deleted(retired);
  }
  admit_resizes();
}

void Kubelet::clean_up_if_deleted(const kube::ObjectPtr& pod) {
  const std::string uid(kube::uid_of(*pod));
  CHECK(retired_.contains(uid) && !workers_.contains(uid));
  const kube::ObjectPtr now = pods_.store().get(kube::key_of(*pod));
  const bool exists = now && kube::uid_of(*now) == uid;
  if (exists && !kube::is_deleting(*now)) return;
  retired_.erase(uid);
  begin(exists ? now : pod, view_of_status(*pod));
  if (const auto begun = workers_.find(uid); !exists && begun != workers_.end())
    begun->second->worker.remove();
}

void Kubelet::on_change(const kube::Change& change) {
  const std::string before(change.before ? kube::uid_of(*change.before) : "");
  const std::string uid(change.now ? kube::uid_of(*change.now) : "");
  if (retired_.contains(before)) clean_up_if_deleted(change.before);
  if (!before.empty() && before != uid) {
    if (const auto gone = workers_.find(before); gone != workers_.end())
      gone->second->worker.remove();
  }
  if (!change.now || retired_.contains(uid)) return;
  if (!mirrored_uid(*change.now).empty()) return on_mirror(*change.now);
  if (const auto known = workers_.find(uid); known != workers_.end())
    return known->second->worker.update(change.now);
  if (is_local_volume_job(*change.now)) {
    if (before != uid) living_->spawn(run_local_volume_job(&commons_, change.now));
    return;
  }
  PodView view = view_of_status(*change.now);
  const bool is_new = view.containers.empty() && !kube::is_pod_finished(*change.now);
  auto refusal = is_new ? refusal_under(guard_.pressure(), *change.now) : std::nullopt;
  if (is_new && !refusal)
    refusal = refusal_of(*change.now, requested(), &commons_.allocatable,
                         options_.allowed_unsafe_sysctls);
  if (is_new && !refusal && has_port_of(*change.now)) refusal = port_refusal();
  if (refusal) {
    commons_.note(*change.now, kube::EventType::warning, refusal->reason, refusal->message);
    refusal->message.insert(0, "Pod was rejected: ");
    view.failed = std::move(refusal);
  }
  const json::Value allocated = with_reported_resources(*change.now);
  begin(change.now, std::move(view), &allocated);
}

/// By priority, then by age. A pod that shrinks may make room for one that was refused before it.
void Kubelet::admit_resizes() {
  if (!knows_all_pods_) return;
  std::vector<PodWorker*> waiting = workers();
  const auto is_done = [](const PodWorker* worker) { return worker->pending_resize() == nullptr; };
  std::erase_if(waiting, is_done);
  std::ranges::stable_sort(waiting, {}, [](const PodWorker* worker) {
    const json::Value* pending = kube::condition(worker->pod(), resize_pending_condition);
    const auto since = pending ? kube::time_at(*pending, {"lastTransitionTime"}) : std::nullopt;
    return std::tuple(-json::get_int(worker->pod(), "spec", "priority").value_or(0),
                      json::get_string(worker->pod(), "status", "qosClass") != "Guaranteed",
                      since.value_or(WallTime::max()));
  });
  const auto refusal = [this](const PodWorker* worker) {
    return resize_refusal(*worker->pending_resize(), worker->pod(), requested(),
                          kube::amounts_of(&commons_.allocatable));
  };
  const auto fits = [&](const PodWorker* worker) { return !refusal(worker); };
  for (auto next = std::ranges::find_if(waiting, fits); next != waiting.end();
       next = std::ranges::find_if(waiting, fits)) {
    (*next)->answer_resize(std::nullopt);
    waiting.erase(next);
  }
  for (PodWorker* worker : waiting) worker->answer_resize(refusal(worker));
  const std::uint64_t shares = burstable_shares(active_pods());
  if (std::exchange(burstable_shares_, shares) != shares) living_->spawn(weigh_burstable_pods());
}

Task<void> Kubelet::weigh_burstable_pods() {
  const os::GroupLimits limits{.cpu_shares = burstable_shares_};
  const Result<> weighed = co_await commons_.on_lane([&] {
    return machine_.ground.bound_group(commons_.all_pods_group() + "/burstable", limits);
  });
  if (!weighed)
    log_.warn("the CPU weight of Burstable pods is not set",
              LogField("why", weighed.error().message));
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
  for (const kube::ObjectPtr& pod : active_pods()) {
    // The scheduler has given its room to others.
    if (workers_.at(std::string(kube::uid_of(*pod)))->worker.removed()) continue;
    kube::add(all, kube::pod_amounts_with_overhead(*json::find(*pod, "spec"), "requests"));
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
    // What ended before a power cut has no record any more.
    if (wanted) before.view.containers.merge(view_of_status(*now).containers);
    take_health(before.view, wanted ? *now : *before.pod);
    if (before.view.placed && !json::get_bool(*before.pod, "spec", "hostNetwork"))
      machine_.network.restore(wanted ? now : before.pod, before.view.ips);
    begin(wanted ? now : before.pod, std::move(before.view), before.pod.get());
    if (!wanted) workers_.at(uid)->worker.remove();
  }
  machine_.network.resume();
  pods_.store().add_handler([this](const kube::Change& change) {
    on_change(change);
    admit_resizes();
  });
  knows_all_pods_ = true;
  admit_resizes();
  living_->spawn(serve_pod_resources(&commons_, [this] { return active_pods(); }));
  // Without the folder nobody else deletes the mirror pods that are left.
  if (options_.pod_manifest_path.empty()) co_await static_pods_.mirror({});
  co_await sweep();
}

Task<void> Kubelet::sweep() {
  const auto is_known = [this](const std::string& uid) {
    return workers_.contains(uid) || retired_.contains(uid);
  };
  std::set<std::string> reported;
  bool left = false;
  do {
    const auto uids = co_await uids_with_folders(&commons_);
    left = !uids;
    if (!uids && reported.insert("").second)
      commons_.log.warn("cannot look for orphaned pods; retrying",
                        LogField("error", uids.error().message));
    if (!uids) continue;
    for (const std::string& uid : *uids) {
      if (is_known(uid)) continue;
      const bool released = (co_await release_from_plugins(&commons_, uid)).has_value();
      left = left || !released;  // its driver has not come yet
      if (!released || is_known(uid)) continue;
      std::ignore = co_await machine_.network.detach(uid, commons_.network_namespace(uid));
      const Result<> swept = co_await sweep_pod(&commons_, uid);
      if (swept || swept.error() == ErrorCode::cancelled) continue;
      left = true;
      if (reported.insert(uid).second)
        commons_.log.warn("cannot clean up an orphaned pod; retrying", LogField("uid", uid),
                          LogField("error", swept.error().message));
    }
  } while (left && co_await async::sleep_for(world_.clock, sweep_pause));
}

/// The worker learns what was said of its pod, as others do from the API server; but the mirror has
/// no say in whether it has ended.
void Kubelet::on_mirror(const json::Value& mirror) {
  const std::string uid(mirrored_uid(mirror));
  const auto found = workers_.find(uid);
  const json::Value* status = json::find(mirror, "status");
  if (found == workers_.end() || status == nullptr) return;
  PodWorker& worker = found->second->worker;
  if (!is_static(worker.pod()) || kube::key_of(worker.pod()) != kube::key_of(mirror)) return;
  json::Value pod = worker.pod();
  const json::Value quality(json::get_string(pod, "status", "qosClass"));
  json::set(pod, {"status"}, *status);
  json::set(pod, {"status", "qosClass"}, quality);
  json::erase(pod, {"status", "phase"});
  worker.update(std::make_shared<const json::Value>(std::move(pod)));
  statuses_.repeat(uid);
}

Task<void> Kubelet::update_static_pods() {
  const std::vector<kube::ObjectPtr> wanted = co_await static_pods_.read();
  for (auto at = restored_.begin(); at != restored_.end();) {
    if (!is_static(*at->second.pod)) {
      ++at;
      continue;
    }
    take_health(at->second.view, *at->second.pod);
    if (at->second.view.placed && !json::get_bool(*at->second.pod, "spec", "hostNetwork"))
      machine_.network.restore(at->second.pod, at->second.view.ips);
    begin(at->second.pod, std::move(at->second.view));
    at = restored_.erase(at);
  }
  for (const auto& [uid, entry] : workers_) {
    const auto is_it = [&](const kube::ObjectPtr& pod) { return kube::uid_of(*pod) == uid; };
    if (is_static(entry->worker.pod()) && std::ranges::none_of(wanted, is_it))
      entry->worker.remove();
  }
  // A changed pod begins when the one before it is gone.
  for (const kube::ObjectPtr& pod : wanted)
    if (find(kube::namespace_of(*pod), kube::name_of(*pod)) == nullptr) begin(pod, {});
}

Task<void> Kubelet::follow_static_pods() {
  while (co_await async::sleep_for(world_.clock, static_period)) {
    co_await update_static_pods();
    std::vector<kube::ObjectPtr> running;
    for (const auto& [uid, entry] : workers_)
      if (is_static(entry->worker.pod())) running.push_back(entry->worker.object());
    co_await static_pods_.mirror(std::move(running));
  }
}

Task<void> Kubelet::monitor_mounts() {
  const auto all_pods = [this] {
    std::vector<kube::ObjectPtr> pods;
    for (const auto& [uid, entry] : workers_) pods.push_back(entry->worker.object());
    for (const auto& [uid, restored] : restored_) pods.push_back(restored.pod);
    return pods;
  };
  MountMonitor monitor(commons_, all_pods, [this](std::string stall) {
    facts_.stall = std::move(stall);
    reporter_.hurry();
  });
  co_await monitor.run();
}

Task<void> Kubelet::look_at_images() {
  MonotonicTime collect_at = world_.clock.now();
  for (Duration pause = first_image_look; co_await async::sleep_for(world_.clock, pause);
       pause = image_list_period) {
    if (world_.clock.now() >= collect_at) {
      std::ignore = co_await commons_.images.collect({});
      collect_at = world_.clock.now() + image_period;
    }
    if (auto images = co_await commons_.images.list()) facts_.images = std::move(*images);
  }
}

Task<void> Kubelet::scrub_images() {
  ScrubOptions options{.heal = options_.heal, .interval = options_.scrub_interval};
  options.on_damage = [this](const ImageDamage& damage) {
    const std::string what = damage.image.empty()
                                 ? std::format("The image store's {}", damage.item)
                                 : std::format("Image \"{}\" ({})", damage.image, damage.item);
    if (damage.state == ImageDamage::State::found) {
      commons_.note_node(kube::EventType::warning, "ImageDamaged",
                         std::format("{} is damaged: {}", what, damage.reason));
    } else {
      commons_.note_node(kube::EventType::normal, "ImageHealed", what + " was repaired or removed");
    }
    if (on_image_damage_) on_image_damage_(damage);
  };
  Scrubber scrubber(world_, commons_.images, std::move(options));
  co_await scrubber.run();
}

std::uint64_t Kubelet::image_bytes() const {
  std::uint64_t bytes = 0;
  for (const Image& image : facts_.images) bytes += image.size_bytes;
  return bytes;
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
  log_.set_fault(protocol::faults::kubelet, facts_.trouble);
  if (auto started = co_await commons_.images.start(); !started) {
    log_.error("no images", LogField("why", started.error().message));
    log_.set_fault(protocol::faults::kubelet, started.error().message, "the image store");
  }
  scope.spawn(scrub_images());
  scope.spawn(monitor_mounts());
  if (!co_await restore_and_report()) {
    co_await scope.join();
    living_ = nullptr;
    co_return;
  }
  co_await update_static_pods();
  if (!options_.pod_manifest_path.empty()) scope.spawn(follow_static_pods());
  scope.spawn(device_plugins_.run());
  scope.spawn(poll_plugins());
  scope.spawn(events_.run());
  scope.spawn(pods_.run());
  scope.spawn(services_.run());
  scope.spawn(statuses_.run());
  scope.spawn(guard_.run());
  scope.spawn(sensors::monitor(world_, [this](const sensors::Readings& readings) {
    const auto diagnosis = sensors::diagnose(readings);
    if (std::exchange(facts_.hardware, diagnosis) != diagnosis) reporter_.hurry();
  }));
  scope.spawn(look_at_images());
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

std::vector<std::string> Kubelet::retired_keys() const {
  std::vector<std::string> keys;
  keys.reserve(retired_.size());
  for (const auto& [uid, key] : retired_) keys.push_back(key);
  return keys;
}

kube::ObjectPtr Kubelet::find_retired(std::string_view key) const {
  const kube::ObjectPtr pod = pods_.store().get(key);
  return pod && retired_.contains(std::string(kube::uid_of(*pod))) ? pod : nullptr;
}

}  // namespace tripod::kubelet
