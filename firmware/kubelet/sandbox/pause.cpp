#include "firmware/kubelet/sandbox/pause.h"

#include <format>

#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/remains.h"
#include "firmware/kubelet/sandbox/users.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

/// On the lane.
Result<> write_bundle(const Commons& commons, const json::Value& pod, const std::string& id) {
  os::PodGround& ground = commons.ground;
  const std::string folder = commons.container_folder(id);
  PauseFacts facts{.root = folder + "/rootfs",
                   .program = commons.machine.program,
                   .place = commons.run_folder(kube::uid_of(pod)),
                   .group = std::format("{}/{}", commons.group_of(pod), id),
                   .first_user = TRY(take_users(commons, pod)),
                   .machine = commons.machine};
  TRY(ground.make_folder(folder, 0711, {}));
  TRY(ground.make_folder(facts.root, 0755, {facts.first_user, facts.first_user}));
  if (facts.first_user != 0) {
    const std::string reachable = reachable_folder(commons, kube::uid_of(pod), id);
    TRY(ground.bind(facts.root, reachable + "/rootfs", ""));
    TRY(ground.bind(facts.program, reachable + "/pause", ""));
    facts.root = reachable + "/rootfs";
    facts.program = reachable + "/pause";
  }
  return ground.write_file(folder + "/config.json", json::serialize(make_pause_bundle(facts)), 0600,
                           {});
}

}  // namespace

std::string pause_id(std::string_view pod_uid) {
  return std::format("pause-{}", pod_uid);
}

Task<Result<>> start_pause(Commons* commons, kube::ObjectPtr pod) {
  const std::string id = pause_id(kube::uid_of(*pod));
  const std::string folder = commons->container_folder(id);
  if (!commons->containers.end_of(folder)) co_return Result<>{};
  CO_TRY(co_await remove_pause(commons, std::string(kube::uid_of(*pod))));
  CO_TRY(co_await commons->on_lane([&] { return write_bundle(*commons, *pod, id); }));
  async::Oneshot<void> begun;
  commons->containers.run({.folder = folder, .log = folder + "/log"},
                          [begun](Result<> result) mutable { begun.set(std::move(result)); });
  co_return co_await begun.uncancellable();
}

Task<Result<>> remove_pause(Commons* commons, std::string pod_uid) {
  const std::string id = pause_id(pod_uid);
  const std::string folder = commons->container_folder(id);
  if (co_await commons->on_lane([&] { return commons->ground.kind_of(folder).empty(); }))
    co_return Result<>{};
  co_await remove_run(commons, std::move(pod_uid), id);
  co_return co_await commons->on_lane([&] { return commons->ground.remove_tree(folder); });
}

Task<Result<std::string>> process_namespace_of(Commons* commons, std::string id) {
  const std::string folder = commons->container_folder(id);
  const auto file =
      co_await commons->on_lane([&] { return commons->ground.read_piece(folder + "/pid", 0, 32); });
  const auto pid = file ? to_number<int>(trim(file->bytes)) : std::nullopt;
  if (!pid || commons->containers.end_of(folder))
    co_return fail(ErrorCode::unavailable, "the container whose processes it shares does not run");
  co_return std::format("/proc/{}/ns/pid", *pid);
}

}  // namespace tripod::kubelet
