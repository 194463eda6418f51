#include "firmware/kubelet/volumes/node_disks.h"

#include <format>

namespace tripod::kubelet {

NodeDisks::NodeDisks(os::PodGround& ground, std::string data_dir,
                     const std::vector<std::string>& eviction_hard)
    : ground_(ground),
      data_dir_(std::move(data_dir)),
      thresholds_(parse_thresholds(eviction_hard).value_or(Thresholds())) {}

kube::DiskRoom NodeDisks::room_at(const std::string& folder) const {
  const os::DiskFacts disk = ground_.disk(folder);
  kube::DiskRoom room{disk.total_bytes, disk.free_bytes};
  if (ground_.disk(data_dir_).total_bytes == disk.total_bytes)
    room.threshold_bytes = kube::disk_eviction_threshold(
        disk.total_bytes, given_disk_threshold(thresholds_, disk.total_bytes));
  return room;
}

std::string NodeDisks::record_path(const std::string& id) const {
  return std::format("{}{}/{}.json", data_dir_, protocol::replaced_data_folder, id);
}

std::vector<protocol::ReplacedData> NodeDisks::replaced_data() const {
  const std::string folder = data_dir_ + protocol::replaced_data_folder;
  std::vector<protocol::ReplacedData> all;
  for (const std::string& name : os::empty_on_error(ground_.names_in(folder))) {
    const auto text = ground_.read_piece(std::format("{}/{}", folder, name), 0,
                                         protocol::replaced_record_bytes_max);
    protocol::ReplacedData data;
    if (text) json::read_fields(json::parse(text->bytes).value_or(json::Value()), data);
    if (ground_.kind_of(data.path).empty()) data.bytes = 0;
    // Whatever a damaged record says, it never names a volume that is in use.
    const std::string_view own = std::string_view(data.path).substr(data.path.rfind('/') + 1);
    if (name == data.id + ".json" && data.path.starts_with('/') &&
        (own.starts_with("aside-") || own.ends_with(protocol::download_suffix) ||
         own.ends_with(".replaced.img")))
      all.push_back(std::move(data));
  }
  std::ranges::stable_sort(all, {}, [](const protocol::ReplacedData& each) {
    return std::pair(!each.is_download, each.time);
  });
  return all;
}

std::optional<protocol::ReplacedData> NodeDisks::next_to_release(WallTime now) const {
  for (const protocol::ReplacedData& data : replaced_data()) {
    if (parse_rfc3339(data.expires).value_or(WallTime::max()) <= now ||
        room_at(data.path.substr(0, data.path.rfind('/'))).is_short())
      return data;
  }
  return std::nullopt;
}

}  // namespace tripod::kubelet
