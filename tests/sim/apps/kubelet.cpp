#include "tests/sim/apps/kubelet.h"

#include <format>

#include "firmware/kube/nodes/node_images.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "platform/json/items.h"

namespace tripod::apps_sim {
namespace {

constexpr Duration lease_period = std::chrono::seconds(10);
constexpr Duration sync_retry_delay = std::chrono::seconds(20);
/// Of a container's start, and of its end.
constexpr Duration transition_time_min = std::chrono::seconds(2);
constexpr Duration transition_time_max = std::chrono::seconds(5);

}  // namespace

Kubelet::Kubelet(BoardSpec spec, Dependencies dependencies, os::World world)
    : spec_(std::move(spec)),
      dependencies_(std::move(dependencies)),
      api_(dependencies_.api),
      pods_(api_, world.entropy, Logger(world.log, "kubelet"), kube::resources::pods,
            {.field_selector = "spec.nodeName=" + spec_.name}),
      scope_(world.executor) {
  pods_.store().add_handler([this](const kube::Change& change) { on_pod(change); });
}

json::Value Kubelet::node() const {
  json::Object capacity{
      {"cpu", "4"}, {"memory", std::format("{}Mi", spec_.memory_mib)}, {"pods", "110"}};
  if (spec_.has_stick) capacity[stick_resource] = "1";
  json::Array images;
  for (const std::string& image : spec_.images)
    images.push_back(json::Object{{"names", json::Array{json::String(image)}}});
  // The model of DRBD finds its peer by the board's name.
  const json::Object address{{"type", "InternalIP"}, {"address", spec_.name}};
  json::Value object =
      json::Object{{"metadata", json::Object{{"name", spec_.name}, {"labels", spec_.labels}}},
                   {"spec", json::Object{{"taints", spec_.taints}}},
                   {"status", json::Object{{"capacity", capacity},
                                           {"allocatable", capacity},
                                           {"addresses", json::Array{address}},
                                           {"images", std::move(images)}}}};
  kube::set_annotation(object, kube::image_peer_annotation, spec_.name);
  kube::set_condition(object, {.type = "Ready", .status = "True"}, api_.clock().wall_now());
  return object;
}

Task<void> Kubelet::run() {
  const auto registered = co_await api_.create(kube::resources::nodes, {}, node());
  CHECK(registered.has_value(), registered.error().message);
  scope_.spawn(pods_.run());
  auto lease = co_await api_.create(
      kube::resources::leases, "kube-node-lease",
      kube::make_object({"coordination.k8s.io", "v1", "Lease"}, "kube-node-lease", spec_.name));
  CHECK(lease.has_value(), lease.error().message);
  while (co_await async::sleep_for(api_.clock(), lease_period)) {
    json::set(*lease, {"spec", "renewTime"},
              json::Value(to_rfc3339_micro(api_.clock().wall_now())));
    if (auto renewed = co_await api_.update(kube::resources::leases, *lease))
      lease = std::move(renewed);
  }
}

storage::PodHooks Kubelet::hooks() {
  return {.retry_mount = [this](const std::string& uid) { workers_.at(uid).changed.notify(); },
          .evict =
              [this](const std::string& uid, const std::string&) {
                workers_.at(uid).is_evicted = true;
                workers_.at(uid).changed.notify();
              }};
}

void Kubelet::on_pod(const kube::Change& change) {
  if (change.before) {
    Worker& worker = workers_.at(std::string(kube::uid_of(*change.before)));
    worker.pod = nullptr;
    worker.changed.notify();
  }
  if (!change.now) return;
  const auto [worker, is_new] = workers_.try_emplace(std::string(kube::uid_of(*change.now)));
  worker->second.pod = change.now;
  if (is_new) scope_.spawn(run_worker(worker->first));
}

Task<void> Kubelet::run_worker(std::string uid) {
  Worker& worker = workers_.at(uid);
  while (worker.pod) {
    if (co_await sync(worker.pod, worker.is_evicted)) {
      std::ignore = co_await worker.changed.wait();
    } else {
      std::ignore =
          co_await async::with_timeout(api_.clock(), sync_retry_delay, worker.changed.wait());
    }
  }
  stop(uid);
}

Task<bool> Kubelet::sync(kube::ObjectPtr pod, bool is_evicted) {
  namespace jobs = kube::local_volume_jobs;
  const std::string uid(kube::uid_of(*pod));
  if (kube::is_deleting(*pod)) {
    containers_.erase(uid);
    std::ignore = co_await async::sleep_for(
        api_.clock(), dependencies_.random.between(transition_time_min, transition_time_max));
    stop(uid);
    const auto removed = co_await api_.remove(
        kube::resources::pods, std::string(kube::namespace_of(*pod)),
        std::string(kube::name_of(*pod)), {.grace_period_seconds = 0, .uid = uid});
    co_return removed.has_value();
  }
  if (is_evicted || kube::is_pod_finished(*pod)) stop(uid);
  if (kube::is_pod_finished(*pod)) co_return true;
  if (is_evicted) co_return co_await report(pod, "Failed", "Evicted");
  if (!kube::annotation(*pod, jobs::create_annotation).empty())
    co_return co_await report(pod, "Succeeded", std::string(jobs::created_reason));
  if (!kube::annotation(*pod, jobs::delete_annotation).empty())
    co_return co_await report(pod, "Succeeded", std::string(jobs::deleted_reason));
  if (!containers_.contains(uid) && !co_await start(pod)) co_return false;
  if (kube::is_pod_ready(*pod)) co_return true;
  co_return co_await report(pod, "Running", "");
}

Task<bool> Kubelet::start(kube::ObjectPtr pod) {
  Container container{.app = std::string(kube::label(*pod, app_label))};
  for (const json::Value& volume : json::items_of(*pod, "spec", "volumes"))
    if (!co_await mount(pod, &volume, &container)) co_return false;
  for (const json::Value& each : json::items_of(*pod, "spec", "containers"))
    if (!co_await pull(std::string(json::get_string(each, "image")))) co_return false;
  const json::Value& main = json::items_of(*pod, "spec", "containers")[0];
  for (const json::Value& port : json::items_of(main, "ports"))
    container.host_ports.push_back(json::get_int(port, "hostPort").value());
  for (const json::Value& variable : json::items_of(main, "env")) {
    std::string_view url = json::get_string(variable, "value");
    if (url.starts_with("http://")) url.remove_prefix(url.find("//") + 2);
    container.backend = url.substr(0, url.find('.'));
  }
  std::ignore = co_await async::sleep_for(
      api_.clock(), dependencies_.random.between(transition_time_min, transition_time_max));
  containers_.emplace(kube::uid_of(*pod), std::move(container));
  co_return true;
}

Task<bool> Kubelet::pull(std::string image) {
  if (has_image(image)) co_return true;
  if (!dependencies_.any_board_has(image)) co_return false;
  spec_.images.insert(image);
  json::Value patch = json::Object();
  const json::Value current = node();
  json::set(patch, {"status", "images"}, *json::find(current, "status", "images"));
  const auto patched = co_await api_.patch(kube::resources::nodes, {}, spec_.name,
                                           kube::PatchType::merge, std::move(patch), "status");
  co_return patched.has_value();
}

Task<bool> Kubelet::mount(kube::ObjectPtr pod, const json::Value* volume, Container* container) {
  const std::string_view name = json::get_string(*volume, "name");
  Mount mounted{.source = std::string(json::get_string(*volume, "hostPath", "path")),
                .holds_data = name.starts_with(data_volume)};
  if (mounted.source == stick_path) co_return spec_.has_stick;
  if (const std::string map(json::get_string(*volume, "configMap", "name")); !map.empty())
    co_return (co_await api_.get(kube::resources::config_maps, std::string(app_namespace), map))
        .has_value();
  std::string claim_name(json::get_string(*volume, "persistentVolumeClaim", "claimName"));
  if (json::find(*volume, "ephemeral"))
    claim_name = std::format("{}-{}", kube::name_of(*pod), name);
  if (!claim_name.empty()) {
    const auto claim =
        co_await api_.get(kube::resources::claims, std::string(app_namespace), claim_name);
    if (!claim || json::get_string(*claim, "status", "phase") != "Bound") co_return false;
    const auto persistent = co_await api_.get(
        kube::resources::volumes, {}, std::string(json::get_string(*claim, "spec", "volumeName")));
    if (!persistent) co_return false;
    mounted.is_replicated = !kube::replicated::volume_of(*persistent).empty();
    mounted.source = kube::name_of(*persistent);
    const std::string_view made_by = kube::annotation(*persistent, "tripod.dev/reclaimed-by");
    if (!mounted.is_replicated && made_by != spec_.name) co_return false;
  }
  if (mounted.is_replicated) {
    std::optional<storage::Agent>& agent = dependencies_.storage;
    if (!agent) co_return false;
    if (!co_await agent->acquire(mounted.source, std::string(kube::uid_of(*pod)))) co_return false;
  }
  if (!mounted.source.empty()) container->mounts.push_back(std::move(mounted));
  co_return true;
}

Task<bool> Kubelet::report(kube::ObjectPtr pod, std::string phase, std::string reason) {
  const WallTime now = api_.clock().wall_now();
  json::Value updated = *pod;
  json::merge_over(
      *json::find(updated, "status"),
      json::Object{{"phase", phase}, {"reason", reason}, {"startTime", to_rfc3339(now)}});
  kube::set_condition(updated, {.type = "Ready", .status = phase == "Running" ? "True" : "False"},
                      now);
  const auto written = co_await api_.update_status(kube::resources::pods, std::move(updated));
  co_return written.has_value();
}

void Kubelet::stop(const std::string& uid) {
  containers_.erase(uid);
  if (dependencies_.storage) dependencies_.storage->release(uid);
}

}  // namespace tripod::apps_sim
