#include "firmware/operations/backup/targets.h"

#include <algorithm>

#include "firmware/kubelet/volumes/nfs.h"
#include "firmware/operations/backup/s3_store.h"
#include "platform/async/sync.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

constexpr const char* nfs_mount_point = "/run/tripod-backup/";

class FolderStore final : public BackupStore {
 public:
  /// Each board has one temporary name, so that failed attempts do not pile up.
  FolderStore(os::Storage& storage, std::string folder, const NewBackup& backup)
      : storage_(storage),
        folder_(std::move(folder)),
        name_(backup.name),
        temporary_prefix_(backup.prefix + "partial-"),
        file_(storage, folder_ + temporary_prefix_ + backup.board) {}

  Task<Result<>> write(Bytes bytes) override { return file_.write(std::move(bytes)); }
  Task<Result<>> commit() override {
    CO_TRY(file_.commit(folder_ + name_));
    const auto names = CO_TRY(storage_.list(folder_));
    for (const std::string& name : names) {
      if (name.starts_with(temporary_prefix_)) std::ignore = storage_.remove_file(folder_ + name);
    }
    co_return Result<>{};
  }
  Task<Result<>> put(std::string name, Bytes content) override {
    co_return storage_.replace_file(folder_ + name, content, 0600);
  }
  Task<Result<std::vector<std::string>>> list() override { co_return storage_.list(folder_); }
  Task<Result<>> remove(std::string name) override {
    co_return storage_.remove_file(folder_ + name);
  }
  Task<void> close() override { co_return; }

 private:
  os::Storage& storage_;
  std::string folder_;
  std::string name_;
  std::string temporary_prefix_;
  FileSink file_;
};

Task<Result<>> mount_nfs(os::World world, node::BackupTarget target) {
  const auto addresses = CO_TRY(co_await async::resolve(world.network, target.host));
  const kubelet::NfsShare share{target.host, target.path, false, {"soft"}};
  CO_TRY(co_await async::with_timeout(
      world.clock, std::chrono::seconds(15),
      async::connect(world.network, {addresses.front(), share.port()})));
  CO_TRY(boards::use_private_mounts());
  Result<> mounted;
  for (const os::FileSystem& version : kubelet::nfs_mounts(share, addresses.front())) {
    mounted = boards::PodGround().mount(version, nfs_mount_point);
    if (mounted) break;
  }
  co_return mounted;
}

}  // namespace

std::vector<std::string> surplus_backups(std::vector<std::string> names, const std::string& prefix,
                                         const std::string& newest, std::size_t retention) {
  std::ranges::sort(names, std::greater());
  const auto is_complete = [&](const std::string& name) {
    return !std::ranges::contains(names, name + missing_note_suffix);
  };
  std::vector<std::string> surplus;
  std::size_t newer = 1;
  std::size_t newer_complete = is_complete(newest) ? 1 : 0;
  for (const std::string& name : names) {
    if (name == newest || name.size() != newest.size() || !name.starts_with(prefix) ||
        !name.ends_with("Z.backup")) {
      continue;
    }
    if (is_complete(name)) {
      if (newer_complete++ >= retention) surplus.push_back(name);
    } else if (newer >= retention) {
      surplus.insert(surplus.end(), {name, name + missing_note_suffix});
    }
    ++newer;
  }
  return surplus;
}

Task<Result<std::unique_ptr<BackupStore>>> open_store(os::World world, Console* console,
                                                      node::BackupSection settings,
                                                      NewBackup backup) {
  using enum node::BackupTarget::Kind;
  const node::BackupTarget target = CO_TRY(node::parse_backup_target(settings.target));
  if (target.kind == s3) co_return open_s3_store(world, *console, settings, target, backup);
  if (target.kind == nfs) CO_TRY(co_await mount_nfs(world, target));
  co_return std::make_unique<FolderStore>(
      world.storage, target.kind == nfs ? nfs_mount_point : target.path, backup);
}

}  // namespace tripod::operations
