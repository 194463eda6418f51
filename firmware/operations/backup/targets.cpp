#include "firmware/operations/backup/targets.h"

#include <algorithm>

#include "firmware/kubelet/volumes/nfs.h"
#include "firmware/operations/backup/s3_store.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/host.h"
#include "platform/linux/files/file_reader.h"

namespace tripod::operations {
namespace {

class FolderStore final : public BackupStore {
 public:
  FolderStore(os::Storage& storage, std::string folder)
      : storage_(storage), folder_(std::move(folder)) {}

  /// Each board has one temporary name, so that failed attempts do not pile up.
  Task<Result<>> begin(NewBackup backup) override {
    name_ = backup.name;
    temporary_prefix_ = backup.prefix + "partial-";
    file_ = std::make_unique<FileSink>(storage_, folder_ + temporary_prefix_ + backup.board);
    co_return Result<>{};
  }
  Task<Result<>> write(Bytes bytes) override { return file_->write(std::move(bytes)); }
  Task<Result<>> commit() override {
    CO_TRY(file_->commit(folder_ + name_));
    const auto names = CO_TRY(storage_.list(folder_));
    for (const std::string& name : names) {
      if (name.starts_with(temporary_prefix_)) std::ignore = storage_.remove_file(folder_ + name);
    }
    co_return Result<>{};
  }
  Task<Result<>> put(std::string name, Bytes content) override {
    co_return storage_.replace_file(folder_ + name, content, 0600);
  }
  Task<Result<std::vector<StoredFile>>> list(std::string prefix) override {
    std::vector<StoredFile> files;
    const auto names = CO_TRY(storage_.list(folder_));
    for (const std::string& name : names) {
      if (!name.starts_with(prefix)) continue;
      const auto file = linux_os::open_file(folder_ + name);
      files.push_back({name, file ? static_cast<std::int64_t>((*file)->size_bytes()) : -1});
    }
    co_return files;
  }
  Task<Result<>> read(std::string name, Sink* sink) override {
    boards::drop_cached_pages(folder_ + name);
    const auto file = CO_TRY(linux_os::open_file(folder_ + name));
    while (true) {
      Bytes piece = CO_TRY(file->read(1 << 20));
      if (piece.empty()) co_return Result<>{};
      CO_TRY(co_await sink->write(std::move(piece)));
    }
  }
  Task<Result<>> remove(std::string name) override {
    co_return storage_.remove_file(folder_ + name);
  }
  Task<void> close() override { co_return; }

 private:
  os::Storage& storage_;
  std::string folder_;
  std::string name_;
  std::string temporary_prefix_;
  std::unique_ptr<FileSink> file_;
};

}  // namespace

Task<Result<>> mount_nfs(os::World world, node::BackupTarget target) {
  const auto addresses = CO_TRY(co_await async::resolve(world.network, target.host));
  // With a shared cache, one job would read back what another has only sent.
  const kubelet::NfsShare share{target.host, target.path, false, {"soft", "nosharecache"}};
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

S3Access s3_access_of(const node::BackupSection& settings, const Profile& profile) {
  return {settings.s3_endpoint, settings.s3_region, profile.text_of(settings.s3_credentials_file),
          profile.text_of(settings.s3_ca_file)};
}

Task<Result<std::unique_ptr<BackupStore>>> open_store(Context* context, std::string target,
                                                      S3Access access) {
  using enum node::BackupTarget::Kind;
  const os::World& world = context->world;
  const node::BackupTarget place = CO_TRY(node::parse_backup_target(target));
  CHECK(!place.is_restic);
  if (place.kind == s3) co_return open_s3_store(world, context->console, access, place);
  if (place.kind == nfs) CO_TRY(co_await mount_nfs(world, place));
  co_return std::make_unique<FolderStore>(world.storage,
                                          place.kind == nfs ? nfs_mount_point : place.path);
}

/// Clusters that share a target must not remove each other's files. The cluster's id tells a copy
/// from its original; the namespace's uid tells two clusters apart that were founded alike.
Task<Result<std::string>> backup_prefix(Context* context, const Cluster* cluster) {
  if (cluster->id.empty()) co_return refuse("the boards do not report one id of their cluster");
  const Session session = CO_TRY(cluster->api(*context));
  const json::Value system =
      CO_TRY(co_await ask(session, "GET", "/api/v1/namespaces/kube-system", {}));
  co_return std::format(
      "tripod-{}-", to_hex(sha256(cluster->id + text_at(system, "metadata", "uid"))).substr(0, 8));
}

}  // namespace tripod::operations
