#pragma once
// os::PodGround on Linux. For one lane: namespaces are entered by its thread.

#include "platform/os/pod_ground.h"

namespace tripod::boards {

class PodGround final : public os::PodGround {
 public:
  Result<> make_place(const os::PodPlace& place) override;
  Result<> remove_place(const std::string& folder) override;
  Result<> make_folder(const std::string& path, unsigned mode, os::FileOwner owner) override;
  Result<std::string> make_folder_inside(const std::string& root, const std::string& path) override;
  Result<> create_volume(const std::string& path) override;
  Result<> clone_volume(const std::string& source, const std::string& path) override;
  Result<> delete_volume(const std::string& path) override;
  Result<> set_volume_group(const std::string& path, std::uint32_t group,
                            bool on_root_mismatch) override;
  Result<bool> persist_host_path(const std::string& path, const std::string& store,
                                 std::string_view kind) override;
  Result<> mount_memory(const std::string& path, std::uint64_t bytes_max) override;
  Result<> bind_part(const std::string& folder, const std::string& part,
                     const std::string& point) override;
  Result<> mount(const os::FileSystem& what, const std::string& point) override;
  std::vector<std::string> mounts_below(const std::string& folder) override;
  std::vector<os::RemoteMount> remote_mounts() override;
  Result<os::BareFolder> without_mounts(const std::string& folder) override;
  /// It does not ask the mounted file system.
  bool is_remote_mount_point(const std::string& path);
  Result<> bind(const std::string& source, const std::string& point,
                const std::string& users) override;
  Result<> share_mounts(const std::string& path) override;
  std::uint64_t stamp_of(const std::string& path) override;
  Result<> write_file(const std::string& path, BytesView content, unsigned mode,
                      os::FileOwner owner) override;
  Result<> link(const std::string& target, const std::string& path) override;
  os::Listing names_in(const std::string& folder) override;
  Result<> remove_tree(const std::string& path) override;
  Result<Bytes> read_inside(const std::string& root, const std::string& path,
                            std::size_t bytes_max) override;
  Result<os::FilePiece> read_piece(const std::string& path, std::uint64_t offset,
                                   std::size_t bytes_max) override;
  std::string kind_of(const std::string& path) override;
  Result<> bound_group(const std::string& group, const os::GroupLimits& limits) override;
  Result<os::GroupUse> group_use(const std::string& group) override;
  Result<> limit_writes(const std::string& group, const std::string& device,
                        std::uint64_t bytes_per_second) override;
  Result<> remove_group(const std::string& group) override;
  os::MachineFacts machine() override;
  std::uint64_t memory_free_bytes() override;
  Result<os::PodTraffic> traffic(const std::string& place) override;
  std::vector<os::DeviceFile> devices() override;
  Result<os::DeviceFile> device_at(const std::string& path) override;
  os::FolderUse folder_use(const std::string& folder) override;
  os::FileSample sample_files(const std::string& root, const std::string& path,
                              bool (*is_skipped)(std::string_view),
                              std::size_t entries_max) override;
  os::DiskFacts disk(const std::string& path) override;
};

}  // namespace tripod::boards
