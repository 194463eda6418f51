#include "firmware/backup/restore/source.h"

#include <algorithm>

#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t download_progress_bytes = 64 << 20;

std::unexpected<Error> explain_unopened(const std::string& target, const Error& error) {
  if (!target.contains("nfs://") || error != ErrorCode::denied) return wrap(target, error);
  return refuse(
      "{}: {}. The server must share it, and mounting needs root; or mount it yourself, and name "
      "the folder",
      target, error.message);
}

Task<Result<>> download(Context* context, FileStore* store, StoredBackup backup, FileSink* file) {
  const std::int64_t size_bytes = std::max<std::int64_t>(backup.size_bytes, 0);
  std::int64_t done = 0;
  FunctionSink with_progress([&](BytesView bytes) {
    const std::int64_t before = std::exchange(done, done + std::ssize(bytes));
    context->console.advance_step(static_cast<std::uint64_t>(done),
                                  static_cast<std::uint64_t>(size_bytes), ProgressUnit::bytes);
    if (before / download_progress_bytes != done / download_progress_bytes)
      context->progress(std::format("{} of {}", human_size(done), human_size(size_bytes)));
    return file->append(bytes);
  });
  CO_TRY(co_await store->read(backup.name, &with_progress));
  co_return file->sync();
}

Task<Result<BackupSource>> fetch_from_repository(Context* context, OpenTarget* open,
                                                 std::string name) {
  auto backup = co_await RepositoryBackup::open(context, &*open->restic, open->snapshots, name);
  if (!backup) co_return wrap(open->access.target, backup.error());
  for (const Claim& claim : backup->index.claims) {
    if (!claim.error.empty())
      context->warn(std::format("{} lacks {}: {}", name, claim.claim, claim.error));
  }
  const std::string path = boards::path_of_open_file(backup->state_file);
  auto repository = std::make_unique<RepositorySource>(std::move(*open->restic), std::move(*backup),
                                                       open->access.repository);
  if (open->access.settings) repository->note_settings(*open->access.settings);
  co_return BackupSource{name, path, nullptr, std::move(repository)};
}

/// Empty if the usual choice is to be made.
Result<std::string> choose_for_claim(const Context& context, const OpenTarget& open,
                                     const Claim& claim) {
  const auto own = backups_of_cluster(open.backups, open.access.own_prefix);
  const auto best = best_snapshot(open.snapshots, own, claim);
  if (!best) {
    const auto other = best_snapshot(open.snapshots, open.backups, claim);
    if (!other || open.access.own_prefix.empty()) return "";
    return refuse({.field = "backup"},
                  "only backups of another cluster, or from before a restore, have {}; choose one, "
                  "for example {}",
                  claim.claim, other->backup);
  }
  if (best->backup != own.front().name)
    context.warn(
        std::format("the backups after {} have no good snapshot of {}", best->backup, claim.claim));
  if (const auto last = largest_of_other_volumes(open.snapshots, own, best->path, best->volume);
      last && last->volume != claim.volume)
    context.progress("the files of a deleted claim of that name are in the backup " + last->backup);
  return best->backup;
}

/// A restore reads a file twice: it checks all of it before it changes anything.
Task<Result<BackupSource>> fetch_backup(Context* context, OpenTarget* open,
                                        std::optional<std::string> backup, const Claim* claim) {
  const os::World& world = context->world;
  const std::string& target = open->access.target;
  std::string name = backup.value_or("");
  if (!backup && claim != nullptr) name = CO_TRY(choose_for_claim(*context, *open, *claim));
  if (const auto ahead = std::ranges::find_if(open->backups, &StoredBackup::is_from_future);
      !backup && ahead != open->backups.end())
    context->warn(
        std::format("{} is dated in the future, so its date does not count. Is this "
                    "machine's clock right?",
                    ahead->name));
  const auto chosen = choose_backup(open->backups, name, open->access.own_prefix);
  if (!chosen) co_return wrap(target, chosen.error());
  if (!open->skipped.empty() && !backup)
    co_return refuse({.field = "backup"},
                     "{}: the newest backup may be unreadable; the newest readable one is {}",
                     target, chosen->name);
  // A restored cluster soon adds backups of its own.
  if (!backup)
    context->progress("to run this command again with the same backup, add --backup " +
                      chosen->name);
  if (open->restic) co_return co_await fetch_from_repository(context, open, chosen->name);
  if (!chosen->is_complete)
    context->warn(std::format("{0} is incomplete; see {0}{1}", chosen->name, missing_note_suffix));
  if (target.starts_with('/'))
    co_return BackupSource{chosen->name, target + "/" + chosen->name, nullptr};
  const std::string given = world.board.environment("TMPDIR");
  const std::string folder = given.empty() ? "/var/tmp" : given;
  if (std::cmp_less(CO_TRY(world.storage.free_bytes(folder)), chosen->size_bytes))
    co_return refuse(
        {.remedies = {remedy::external("TMPDIR names another folder", "free space on this board")}},
        "the temporary folder has no room for the backup, which takes {}",
        human_size(chosen->size_bytes));
  BackupSource source{chosen->name,
                      std::format("{}/tripod-{:016x}.download", folder, world.entropy.next()),
                      nullptr};
  source.download = std::make_unique<FileSink>(world.storage, source.path);
  context->progress(std::format("downloading {} ({}) to {}", chosen->name,
                                human_size(chosen->size_bytes), source.path));
  CO_TRY(co_await download(context, open->store.get(), *chosen, source.download.get()));
  co_return source;
}

}  // namespace

Task<Result<OpenTarget>> open_target(Context* context, std::string argument, const Cluster* cluster,
                                     const protocol::TargetOptions* options) {
  OpenTarget open{
      CO_TRY(co_await find_target_access(context, std::move(argument), cluster, options))};
  const std::string& target = open.access.target;
  if (open.access.is_repository()) {
    auto restic = co_await Restic::open(context, open.access.repository);
    if (!restic) co_return explain_unopened(target, restic.error());
    auto snapshots = co_await list_snapshots(&*restic, &open.skipped);
    if (!snapshots) co_return wrap(target, snapshots.error());
    if (!open.skipped.empty()) context->warn("restic: " + open.skipped);
    open.restic = std::move(*restic);
    open.snapshots = std::move(*snapshots);
    open.backups = backups_in(open.snapshots, context->world.clock.wall_now());
    co_return open;
  }
  auto store = co_await open_store(context, target, open.access.s3, open.access.smb_credentials);
  if (!store) co_return explain_unopened(target, store.error());
  const auto files = co_await (*store)->list("tripod-");
  if (!files) {
    co_await (*store)->close();
    co_return wrap(target, files.error());
  }
  open.store = std::move(*store);
  open.backups = find_backups(*files);
  order_backups(open.backups, context->world.clock.wall_now());
  co_return open;
}

Result<std::string> passphrase_for(const Context& context, const protocol::TargetOptions& options,
                                   const TargetAccess& access) {
  if (options.passphrase_file || !access.settings)
    return read_passphrase(context.world, options.passphrase_file.value_or(""));
  const std::string file = TRY(access.settings->config()).backup.passphrase_file;
  return node::parse_passphrase(access.settings->text_of(file)).value_or("");
}

void RepositorySource::note_settings(const Profile& profile) {
  if (const auto own = repository_access_of(profile)) configured = *own;
}

Result<RepositoryAccess> RepositorySource::access_for(const Board& board) const {
  if (!access.is_folder() || !board.is_card()) return access;
  if (configured && !configured->is_folder()) return *configured;
  return refuse(
      "cards cannot read a folder of this machine; serve it by SMB, NFS or rclone's server for "
      "restic, and name that address");
}

Remedy BackupSource::restore_remedy(const std::string& claim, bool if_lost,
                                    const std::string& other) const {
  protocol::RestoreVolume request{.claim = claim, .source = "FILE", .if_lost = if_lost};
  if (target.empty()) return remedy::with_placeholder(request, "restore " + claim);
  request.source = target;
  // Without the name, a restored cluster would take a backup of its own.
  request.backup = other.empty() ? label : other;
  return remedy::ready_to_run(request, "restore " + claim);
}

std::vector<StoredBackup> find_backups(const std::vector<StoredFile>& files) {
  constexpr std::string_view suffix = ".backup";
  std::vector<StoredBackup> backups;
  for (const StoredFile& file : files) {
    if (!file.name.ends_with(suffix)) continue;
    const auto found = parse_backup_name(file.name.substr(0, file.name.size() - suffix.size()));
    if (!found) continue;
    backups.push_back(
        {file.name, found->prefix, found->time, file.size_bytes,
         !std::ranges::contains(files, file.name + missing_note_suffix, &StoredFile::name)});
  }
  std::ranges::stable_sort(backups, std::greater(), &StoredBackup::time);
  return backups;
}

Task<Result<BackupSource>> open_source(Context* context, std::string argument,
                                       const Cluster* cluster,
                                       const protocol::TargetOptions* options,
                                       std::optional<std::string> backup, const Claim* claim) {
  const bool is_target = (argument.empty() && cluster != nullptr) || argument.contains("://") ||
                         argument.starts_with(node::restic_scheme);
  if (!is_target && !context->world.storage.list(argument)) {
    if (backup)
      co_return refuse({.field = "backup"},
                       "only for a target, because a file holds only one backup");
    CO_TRY(check_target_options(*options, argument));
    BackupSource file{argument, argument, nullptr};
    file.passphrase = CO_TRY(passphrase_for(*context, *options, {}));
    co_return file;
  }

  auto opened = co_await open_target(context, argument, cluster, options);
  if (!opened && !argument.empty() && details_of(opened.error()).field.empty())
    co_return explain({.field = "FILE|TARGET"}, opened.error());
  OpenTarget open = CO_TRY(std::move(opened));
  auto source = co_await fetch_backup(context, &open, backup, claim);
  if (open.store) co_await open.store->close();
  if (!source) co_return source;
  source->target = open.access.target;
  source->passphrase = CO_TRY(passphrase_for(*context, *options, open.access));
  source->backups = std::move(open.backups);
  co_return source;
}

Task<Result<std::vector<StoredBackup>>> list_backups(Context* context, std::string argument,
                                                     const Cluster* cluster,
                                                     const protocol::TargetOptions* options) {
  OpenTarget open = CO_TRY(co_await open_target(context, std::move(argument), cluster, options));
  if (open.store) co_await open.store->close();
  co_return std::move(open.backups);
}

}  // namespace tripod::operations
