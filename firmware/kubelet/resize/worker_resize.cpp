// The part of PodWorker that resizes a running pod.

#include <format>

#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pod_worker.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/resize/allocation.h"

namespace tripod::kubelet {
namespace {

constexpr Duration resize_retry_delay = std::chrono::seconds(2);

/// Cgroup v2 would take such a limit, and kill what does not fit. `limit` 0 is none.
Result<> check_memory_limit(const os::GroupUse& use, std::uint64_t limit, std::string_view owner) {
  const bool falls = limit != 0 && (use.memory_max_bytes == 0 || limit < use.memory_max_bytes);
  if (!falls || use.memory_bytes < limit) return {};
  return fail(ErrorCode::conflict,
              std::format("cannot decrease memory limits: attempting to set {} memory limit ({}) "
                          "below current usage ({})",
                          owner, limit, use.memory_bytes));
}

struct ContainerResize {
  std::string name;
  std::string id;
  AppliedResources resources;
};

std::vector<ContainerResize> resizes_in_place(const json::Value& pod, const PodView& view) {
  std::vector<ContainerResize> resizes;
  for (const Member& member : members_of(pod)) {
    const ContainerView& own = view.of(member.name);
    if (!own.runs() || resize_needs_restart(pod, member.spec, *own.latest)) continue;
    AppliedResources wanted = resources_to_apply(pod, member.spec);
    if (own.latest->resources != wanted)
      resizes.push_back({std::string(member.name), own.latest->id, std::move(wanted)});
  }
  return resizes;
}

/// Checks all new memory limits. Then gives the pod's cgroup room for the old and the new limits of
/// its containers: cgroup v1 refuses a CPU quota above that of the parent. Blocks.
Result<> prepare_resize(const Commons& commons, const json::Value& pod,
                        const std::vector<ContainerResize>& resizes) {
  const std::string group = commons.group_of(pod);
  for (const ContainerResize& resize : resizes) {
    const os::GroupUse use = TRY(commons.ground.group_use(group + "/" + resize.id));
    const auto limit = json::get_int(resize.resources.cgroup, "memory", "limit").value_or(0);
    TRY(check_memory_limit(use, static_cast<std::uint64_t>(limit),
                           std::format("container \"{}\"", resize.name)));
  }
  os::GroupLimits limits = pod_limits(pod, commons.options, commons.machine);
  const os::GroupUse use = TRY(commons.ground.group_use(group));
  TRY(check_memory_limit(use, limits.memory_bytes, "pod"));
  limits.cpu_quota_us = 0;
  if (limits.memory_bytes != 0)
    limits.memory_bytes =
        use.memory_max_bytes == 0 ? 0 : std::max(limits.memory_bytes, use.memory_max_bytes);
  return commons.ground.bound_group(group, limits);
}

Task<Result<>> update_container(Commons* commons, const ContainerResize* resize) {
  const std::string folder = commons->container_folder(resize->id);
  const std::string file = folder + "/resources.json";
  CO_TRY(co_await commons->write_record(file, resize->resources.cgroup));
  async::Oneshot<void> updated;
  commons->containers.update(
      folder, file, [updated](Result<> result) mutable { updated.set(std::move(result)); });
  const Result<> done = co_await updated.uncancellable();
  if (!done) co_return wrap(std::format("resizing container \"{}\"", resize->name), done.error());
  co_return done;
}

}  // namespace

void PodWorker::restore_allocation(const json::Value& allocated) {
  pod_ = keep_allocation(pod_, allocated);
}

kube::ObjectPtr PodWorker::keep_allocation(kube::ObjectPtr desired, const json::Value& allocated) {
  if (!resources_differ(*desired, allocated)) {
    resize_to_ = nullptr;
    view_.resize_pending.reset();
    return desired;
  }
  resize_to_ = std::move(desired);
  if (!view_.resize_pending) view_.resize_pending = Reason{"Deferred", ""};
  return std::make_shared<const json::Value>(with_resources_of(*resize_to_, allocated));
}

void PodWorker::answer_resize(std::optional<Reason> refusal) {
  CHECK(pending_resize() != nullptr && view_.resize_pending.has_value());
  if (refusal == view_.resize_pending) return;
  view_.resize_pending = std::move(refusal);
  woken_.notify();
  if (const auto& why = view_.resize_pending)
    return commons_.note(*pod_, kube::EventType::warning, "Resize" + why->reason, why->message);
  pod_ = std::exchange(resize_to_, nullptr);
  view_.resize_error.clear();
  resize_started_ = true;
  if (volumes_ready_) refresh_at_ = commons_.world.clock.now();  // for the downward API
  commons_.note(*pod_, kube::EventType::normal, "ResizeStarted", "Pod resize started");
}

Task<Result<>> PodWorker::apply_resources(kube::ObjectPtr pod) {
  CO_TRY(co_await keep_record());
  const std::vector<ContainerResize> resizes = resizes_in_place(*pod, view_);
  CO_TRY(co_await commons_.on_lane([&] { return prepare_resize(commons_, *pod, resizes); }));
  for (const ContainerResize& resize : resizes) {
    CO_TRY(co_await update_container(&commons_, &resize));
    Run& run = *view_.containers[resize.name].latest;
    CHECK(run.id == resize.id);
    run.resources = resize.resources;
    CO_TRY(co_await commons_.write_record(commons_.container_folder(run.id) + "/record",
                                          to_json(run, kube::uid_of(*pod))));
  }
  CO_TRY(co_await commons_.on_lane([&] { return commons_.bound_pod(*pod); }));
  view_.resources = pod_resources(*pod);
  co_return co_await keep_record();
}

Task<void> PodWorker::resize() {
  if (!resize_started_ && !is_resize_in_progress(*pod_, view_)) {
    view_.resize_error.clear();
    co_return;
  }
  const Result<> done = co_await apply_resources(pod_);
  if (!done && done.error() == ErrorCode::cancelled) co_return;
  if (!done) {
    // The first message stays: a new usage in each would write the status at every retry.
    if (view_.resize_error.empty()) {
      view_.resize_error = done.error().message;
      commons_.note(*pod_, kube::EventType::warning, "ResizeError", view_.resize_error);
    }
    co_return try_again(resize_retry_delay);
  }
  view_.resize_error.clear();
  if (!is_resize_in_progress(*pod_, view_) && std::exchange(resize_started_, false))
    commons_.note(*pod_, kube::EventType::normal, "ResizeCompleted", "Pod resize completed");
}

}  // namespace tripod::kubelet
