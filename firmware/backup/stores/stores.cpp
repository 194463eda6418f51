#include "firmware/backup/stores/stores.h"

#include <algorithm>

#include "firmware/backup/stores/s3_store.h"
#include "firmware/kubelet/volumes/nfs.h"
#include "firmware/node/config/smb.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

constexpr Duration share_connect_timeout = std::chrono::seconds(15);
constexpr std::int64_t restic_config_bytes = 155;  // its fields have fixed lengths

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
      const auto file = storage_.open_file(folder_ + name);
      files.push_back({name, file ? static_cast<std::int64_t>((*file)->size_bytes()) : -1});
    }
    co_return files;
  }
  Task<Result<>> read(std::string name, Sink* sink) override {
    boards::drop_cached_pages(folder_ + name);
    const auto file = CO_TRY(storage_.open_file(folder_ + name));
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

/// Returns the first address of the server that answers. The kernel would wait for minutes.
Task<Result<std::string>> find_file_server(os::World world, std::string host, std::uint16_t port) {
  const auto addresses = co_await async::resolve(world.network, host);
  if (!addresses) co_return std::unexpected(unreached_error(host, addresses.error(), ""));
  Error failure{ErrorCode::not_found, "it has no address"};
  for (const std::string& ip : *addresses) {
    const auto connected = co_await async::with_timeout(world.clock, share_connect_timeout,
                                                        async::connect(world.network, {ip, port}));
    if (connected) co_return ip;
    failure = connected.error();
  }
  co_return wrap(std::format("{} does not answer on port {}", host, port),
                 unreached_error(host, failure, ""));
}

Task<Result<>> mount_nfs(os::World world, node::BackupTarget target) {
  // With a shared cache, one job would read back what another has only sent.
  const kubelet::NfsShare share{target.host, target.path, false, {"soft", "nosharecache"}};
  const std::string ip = CO_TRY(co_await find_file_server(world, target.host, share.port()));
  CO_TRY(boards::use_private_mounts());
  Result<> mounted;
  for (const os::FileSystem& version : kubelet::nfs_mounts(share, ip)) {
    mounted = boards::PodGround().mount(version, share_mount_point);
    if (mounted) break;
  }
  if (mounted) co_return mounted;
  co_return fail(
      mounted.error().code,
      std::format("the NFS folder cannot be opened; check its path, and that the server shares it "
                  "with the addresses of all boards ({})",
                  mounted.error().message));
}

std::string_view advice_for_login(const boards::SmbLogin& login) {
  if (login.user.empty()) return "tripod came as a guest, because it has no user name and password";
  const std::string& password = login.password;
  if (trim(password) != password || password.starts_with('"') || password.starts_with('\''))
    return "the blanks or quotes around the password are a part of it";
  return "check the user name, the password, and that user's rights";
}

Task<Result<>> mount_smb_target(os::World world, node::BackupTarget target,
                                std::string credentials) {
  const boards::SmbFolder folder = CO_TRY(node::parse_smb_url(target.url));
  boards::SmbLogin login;
  if (!credentials.empty()) login = CO_TRY(node::parse_smb_login(credentials));
  if (const Result<> usable = boards::check_smb_client(); !usable) {
    co_return refuse(
        "{}. Choose another kind of target; or mount the share another way, as by rclone, and name "
        "{}/FOLDER as the target",
        usable.error().message, target.is_restic ? node::restic_scheme : "");
  }
  const std::string ip = CO_TRY(co_await find_file_server(world, folder.server, folder.port));
  CO_TRY(boards::use_private_mounts());
  const Result<> mounted = boards::mount_smb(folder, ip, login, share_mount_point);
  if (mounted || mounted.error() != ErrorCode::denied) co_return mounted;
  co_return refuse({.field = "smb-credentials-file"}, "{}; {}", mounted.error().message,
                   advice_for_login(login));
}

}  // namespace

Task<Result<>> mount_share(os::World world, node::BackupTarget target,
                           std::string smb_credentials) {
  CHECK(target.needs_mount());
  if (target.kind == node::BackupTarget::Kind::nfs) return mount_nfs(world, std::move(target));
  return mount_smb_target(world, std::move(target), std::move(smb_credentials));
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
          profile.text_of(settings.s3_ca_file), profile.with_ca_content(settings.outgoing)};
}

Task<Result<std::unique_ptr<BackupStore>>> open_store(Context* context, std::string target,
                                                      S3Access access,
                                                      std::string smb_credentials) {
  using enum node::BackupTarget::Kind;
  const os::World& world = context->world;
  const node::BackupTarget place = CO_TRY(node::parse_backup_target(target));
  CHECK(!place.is_restic);
  if (place.kind == s3) co_return open_s3_store(world, context->console, access, place);
  if (place.needs_mount()) CO_TRY(co_await mount_share(world, place, std::move(smb_credentials)));
  co_return std::make_unique<FolderStore>(world.storage,
                                          place.needs_mount() ? share_mount_point : place.path);
}

Task<std::string> warning_of_repository(FileStore* store) {
  // S3 lists no folders, so the repository's only top-level file has to tell.
  const auto files = co_await store->list("config");
  const auto is_config = [](const StoredFile& file) {
    return file.name == "config" && file.size_bytes == restic_config_bytes;
  };
  if (!files || std::ranges::none_of(*files, is_config)) co_return "";
  co_return "the target looks like a repository of restic, by its file \"config\". "
      "Backups go into that repository only if backup.target begins with restic:";
}

/// Clusters that share a target must not remove each other's files. The cluster's id tells a copy
/// from its original; the namespace's uid tells two clusters apart that were founded alike.
Task<Result<std::string>> backup_prefix(Context* context, const Cluster* cluster) {
  if (cluster->id.empty()) co_return refuse("the boards do not report one id of their cluster");
  const Session session = CO_TRY(cluster->api(*context));
  const json::Value system =
      CO_TRY(co_await session.client().get(resources::namespaces, "", "kube-system"));
  co_return std::format(
      "tripod-{}-", to_hex(sha256(cluster->id + text_at(system, "metadata", "uid"))).substr(0, 8));
}

}  // namespace tripod::operations
