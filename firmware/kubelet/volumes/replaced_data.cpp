#include "firmware/kubelet/volumes/replaced_data.h"

#include "firmware/kubelet/volumes/jobs.h"

namespace tripod::kubelet {

NodeDisks disks_of(const Commons& commons) {
  const std::string& folder = commons.options.folder;
  return {commons.ground, folder.substr(0, folder.rfind('/')), commons.options.eviction_hard};
}

Task<Result<>> release_replaced_data(Commons* commons, protocol::ReplacedData data) {
  if (!data.is_download)
    commons->log.info("deleting the data that a restore has replaced",
                      LogField("claim", data.claim), LogField("replaced", data.time),
                      LogField("expires", data.expires));
  CO_TRY(co_await persist_host_path(commons, data.path, ""));
  CO_TRY(co_await run_job(commons, {JobVerb::delete_volume, data.path}));
  co_return co_await commons->on_lane(
      [&] { return commons->ground.remove_tree(disks_of(*commons).record_path(data.id)); });
}

Task<bool> free_replaced_data(Commons* commons, std::uint64_t disk_bytes,
                              std::int64_t lacking_bytes) {
  const auto chosen = protocol::choose_to_give_way(
      co_await commons->on_lane([&] { return disks_of(*commons).replaced_data(); }), disk_bytes,
      lacking_bytes);
  for (const protocol::ReplacedData& data : chosen) {
    if (!co_await release_replaced_data(commons, data)) co_return false;
  }
  co_return !chosen.empty();
}

Task<bool> make_room_for_copy(Commons* commons, std::uint64_t bytes, bool is_needed) {
  if (co_await commons->images.make_room({.bytes = bytes})) co_return true;
  if (!is_needed) co_return false;
  const kube::DiskRoom room =
      co_await commons->on_lane([&] { return disks_of(*commons).own_room(); });
  const std::uint64_t kept_bytes = room.total_bytes / 100 * (100 - RoomRequest{}.used_percent_max);
  co_return co_await free_replaced_data(
      commons, room.total_bytes,
      static_cast<std::int64_t>(bytes + kept_bytes) - static_cast<std::int64_t>(room.free_bytes));
}

}  // namespace tripod::kubelet
