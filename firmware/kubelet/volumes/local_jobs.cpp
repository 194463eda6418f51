#include "firmware/kubelet/volumes/local_jobs.h"

#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/kubelet/volumes/replaced_data.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

namespace local_jobs = kube::local_volume_jobs;

constexpr Duration local_job_retry_delay = std::chrono::seconds(2);

bool is_local_volume_path(std::string_view path) {
  return path.starts_with('/') && path.substr(path.rfind('/')).starts_with("/pvc-");
}

/// Unused images go before replaced data, but help only if they are on the same file system.
Task<Result<>> make_room_for_clone(Commons* commons, std::string source, std::string path) {
  const auto measure = [&] { return disks_of(*commons).room_at(path.substr(0, path.rfind('/'))); };
  const bool is_copied = co_await commons->on_lane([&] {
    os::PodGround& ground = commons->ground;
    std::ignore = ground.make_folder(path.substr(0, path.rfind('/')), 0700, {});
    // An earlier attempt may have finished the copy, or left a part of it.
    if (!os::empty_on_error(ground.names_in(path)).empty()) return true;
    std::ignore = ground.remove_tree(path + ".partial");
    return false;
  });
  if (is_copied) co_return Result<>();
  const std::string size = CO_TRY(co_await run_job(commons, {JobVerb::folder_use, source}));
  const auto bytes = to_number<std::int64_t>(size).value_or(0);
  kube::DiskRoom room = co_await commons->on_lane(measure);
  if (bytes == 0 || bytes <= room.spare_bytes()) co_return Result<>();
  if (room.threshold_bytes > 0) {
    co_await commons->images.make_room(
        {.bytes = static_cast<std::uint64_t>(bytes) + room.reserved_bytes(),
         .used_percent_max = 100});
    room = co_await commons->on_lane(measure);
  }
  if (bytes <= room.spare_bytes()) co_return Result<>();
  if (co_await free_replaced_data(commons, room.total_bytes, bytes - room.spare_bytes())) {
    room = co_await commons->on_lane(measure);
    if (bytes <= room.spare_bytes()) co_return Result<>();
  }
  co_return fail(ErrorCode::no_space,
                 std::format("a copy of {} MiB would leave less than the {} MiB that the disk must "
                             "keep free",
                             bytes >> 20, room.reserved_bytes() >> 20));
}

Task<Result<>> clone_local_volume(Commons* commons, std::string source, std::string path,
                                  std::string uid) {
  if (!is_local_volume_path(source))
    co_return fail(ErrorCode::invalid, source + " is not the directory of a local volume");
  CO_TRY(co_await persist_host_path(commons, source, ""));
  CO_TRY(co_await persist_host_path(commons, path.substr(0, path.rfind('/')), "directory"));
  CO_TRY(co_await keep_volume_on_disk(commons, path, true));
  commons->volume_users.emplace(source, uid);  // it is not deleted meanwhile
  Result<> cloned = co_await make_room_for_clone(commons, source, path);
  if (cloned)
    cloned = (co_await run_job(commons, {JobVerb::clone_volume, path, source}))
                 .transform([](const std::string&) {});
  std::erase_if(commons->volume_users, [&](const auto& user) { return user.second == uid; });
  co_return cloned;
}

/// The pod's status.reason.
Task<Result<std::string_view>> perform_local_job(Commons* commons, kube::ObjectPtr pod) {
  const std::string path(
      json::get_string(json::items_of(*pod, "spec", "volumes").front(), "hostPath", "path"));
  if (!is_local_volume_path(path))
    co_return fail(ErrorCode::invalid, path + " is not the directory of a local volume");
  if (std::string source(kube::annotation(*pod, local_jobs::source_annotation)); !source.empty()) {
    CO_TRY(co_await clone_local_volume(commons, source, path, std::string(kube::uid_of(*pod))));
    co_return local_jobs::cloned_reason;
  }
  const bool deletes = !kube::annotation(*pod, local_jobs::delete_annotation).empty();
  if (deletes && commons->volume_users.contains(path))
    co_return fail(ErrorCode::conflict, "a pod still uses " + path);
  CO_TRY(co_await persist_host_path(commons, path, deletes ? "" : "directory"));
  if (!deletes) CO_TRY(co_await keep_volume_on_disk(commons, path, true));
  CO_TRY(
      co_await run_job(commons, {deletes ? JobVerb::delete_volume : JobVerb::create_volume, path}));
  co_return deletes ? local_jobs::deleted_reason : local_jobs::created_reason;
}

}  // namespace

bool is_local_volume_job(const json::Value& pod) {
  return kube::namespace_of(pod) == local_jobs::name_space &&
         !json::items_of(pod, "spec", "volumes").empty() &&
         (!kube::annotation(pod, local_jobs::create_annotation).empty() ||
          !kube::annotation(pod, local_jobs::delete_annotation).empty());
}

Task<void> run_local_volume_job(Commons* commons, kube::ObjectPtr pod) {
  const std::string name_space(local_jobs::name_space);
  const std::string name(kube::name_of(*pod));
  do {
    // A watch may be hours behind, and the controller may have withdrawn the job since.
    const auto live = co_await commons->api.get(kube::resources::pods, name_space, name);
    if (!live && !live.error().is_not_found()) continue;
    if (!live || kube::uid_of(*live) != kube::uid_of(*pod) || kube::is_deleting(*live) ||
        kube::is_pod_finished(*live))
      co_return;
    const auto done = co_await perform_local_job(commons, pod);
    if (!done && done.error() == ErrorCode::cancelled) co_return;
    json::Value change = json::Object();
    json::set(change, {"metadata", "uid"}, json::Value(kube::uid_of(*pod)));
    json::set(change, {"status"},
              json::Object{{"phase", done ? "Succeeded" : "Failed"},
                           {"reason", done.value_or("VolumeError")},
                           {"message", done ? "" : done.error().message}});
    if (co_await commons->api.patch(kube::resources::pods, name_space, name, kube::PatchType::merge,
                                    std::move(change), "status"))
      co_return;
  } while (co_await async::sleep_for(commons->world.clock, local_job_retry_delay));
}

}  // namespace tripod::kubelet
