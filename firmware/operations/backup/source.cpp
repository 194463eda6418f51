#include "firmware/operations/backup/source.h"

#include <algorithm>

#include "firmware/operations/backup/target_access.h"
#include "firmware/operations/operations.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t download_progress_bytes = 64 << 20;

/// It has either a store or a repository.
struct OpenTarget {
  TargetAccess access;
  std::vector<StoredBackup> backups = {};
  std::unique_ptr<BackupStore> store = {};
  std::optional<Restic> restic = {};
  RepositorySnapshots snapshots = {};
  std::string skipped = {};  // why some snapshots are not among them
};

std::unexpected<Error> explain_unopened(const std::string& target, const Error& error) {
  const bool needs_root = target.contains("nfs://") && error == ErrorCode::denied;
  return refuse(
      "{}: {}{}", target, error.message,
      needs_root ? ". Mounting needs root; or mount it yourself, and name the folder" : "");
}

/// An empty `argument` means the cluster's target. The caller closes the store.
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
    if (!open.skipped.empty()) context->progress("warning: restic: " + open.skipped);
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

class DownloadProgress final : public Sink {
 public:
  DownloadProgress(const Context& context, Sink& file, std::int64_t size_bytes)
      : context_(context), file_(file), size_bytes_(size_bytes) {}

  Task<Result<>> write(Bytes bytes) override {
    const std::int64_t before = done_bytes_;
    done_bytes_ += std::ssize(bytes);
    if (before / download_progress_bytes != done_bytes_ / download_progress_bytes)
      context_.progress(std::format("{} of {}", human_size(done_bytes_), human_size(size_bytes_)));
    return file_.write(std::move(bytes));
  }

 private:
  const Context& context_;
  Sink& file_;
  std::int64_t size_bytes_;
  std::int64_t done_bytes_ = 0;
};

Task<Result<BackupSource>> fetch_from_repository(Context* context, OpenTarget* open,
                                                 std::string name) {
  auto backup = co_await RepositoryBackup::open(context, &*open->restic, open->snapshots, name);
  if (!backup) co_return wrap(open->access.target, backup.error());
  for (const Claim& claim : backup->index.claims) {
    if (!claim.error.empty())
      context->progress(std::format("warning: {} lacks {}: {}", name, claim.claim, claim.error));
  }
  const std::string path = boards::path_of_open_file(backup->state_file);
  auto repository = std::make_unique<RepositorySource>(std::move(*open->restic), std::move(*backup),
                                                       open->access.repository);
  if (open->access.settings) repository->note_settings(*open->access.settings);
  co_return BackupSource{name, path, nullptr, "", std::move(repository)};
}

/// Empty if the usual choice is to be made.
Result<std::string> choose_for_claim(const Context& context, const OpenTarget& open,
                                     const Claim& claim) {
  const auto own = backups_of_cluster(open.backups, open.access.own_prefix);
  const auto best = best_snapshot(open.snapshots, own, claim);
  if (!best) {
    const auto other = best_snapshot(open.snapshots, open.backups, claim);
    if (!other || open.access.own_prefix.empty()) return "";
    return refuse(
        "only backups of another cluster, or from before a restore, have {}; choose by --backup, "
        "for example {}",
        claim.claim, other->backup);
  }
  if (best->backup != own.front().name)
    context.progress(std::format("warning: the backups after {} have no good snapshot of {}",
                                 best->backup, claim.claim));
  if (const auto last = largest_of_other_volumes(open.snapshots, own, best->path, best->volume);
      last && last->volume != claim.volume)
    context.progress("for the files of a deleted claim of that name, add --backup " + last->backup);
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
    context->progress(
        std::format("warning: {} is dated in the future, so its date does not count. Is this "
                    "machine's clock right?",
                    ahead->name));
  const auto chosen = choose_backup(open->backups, name, open->access.own_prefix);
  if (!chosen) co_return wrap(target, chosen.error());
  if (!open->skipped.empty() && !backup)
    co_return refuse(
        "{}: the newest backup may be unreadable; to take the newest readable one, add --backup {}",
        target, chosen->name);
  // A restored cluster soon adds backups of its own.
  if (!backup)
    context->progress("to run this command again with the same backup, add --backup " +
                      chosen->name);
  if (open->restic) co_return co_await fetch_from_repository(context, open, chosen->name);
  if (!chosen->is_complete)
    context->progress(
        std::format("warning: {0} is incomplete; see {0}{1}", chosen->name, missing_note_suffix));
  if (target.starts_with('/'))
    co_return BackupSource{chosen->name, target + "/" + chosen->name, nullptr};
  const std::string given = world.board.environment("TMPDIR");
  const std::string folder = given.empty() ? "/var/tmp" : given;
  if (std::cmp_less(CO_TRY(world.storage.free_bytes(folder)), chosen->size_bytes))
    co_return refuse("{} has no room for {}; TMPDIR names another folder", folder,
                     human_size(chosen->size_bytes));
  BackupSource source{chosen->name,
                      std::format("{}/tripod-{:016x}.download", folder, world.entropy.next()),
                      nullptr};
  source.download = std::make_unique<FileSink>(world.storage, source.path);
  context->progress(std::format("downloading {} ({}) to {}", chosen->name,
                                human_size(chosen->size_bytes), source.path));
  DownloadProgress progress(*context, *source.download, chosen->size_bytes);
  CO_TRY(co_await open->store->read(chosen->name, &progress));
  CO_TRY(source.download->sync());
  co_return source;
}

}  // namespace

void RepositorySource::note_settings(const Profile& profile) {
  if (const auto own = repository_access_of(profile)) configured = *own;
}

Result<RepositoryAccess> RepositorySource::access_for(const Board& board) const {
  if (!access.is_folder() || !board.is_card()) return access;
  if (configured && !configured->is_folder()) return *configured;
  return refuse(
      "cards cannot read a folder of this machine; serve it by SMB, NFS or `rclone serve restic`, "
      "and name that address");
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
    if (backup) co_return refuse("--backup: only for a target, and {} is no folder", argument);
    CO_TRY(check_target_options(*options, argument));
    co_return BackupSource{argument, argument, nullptr};
  }
  OpenTarget open = CO_TRY(co_await open_target(context, argument, cluster, options));
  auto source = co_await fetch_backup(context, &open, backup, claim);
  if (open.store) co_await open.store->close();
  // Without the name, a restored cluster would take a backup of its own.
  if (source) source->arguments = std::format("{} --backup {}", open.access.target, source->label);
  if (source) source->backups = std::move(open.backups);
  co_return source;
}

Task<Result<std::vector<StoredBackup>>> list_backups(Context* context, std::string argument,
                                                     const Cluster* cluster,
                                                     const protocol::TargetOptions* options) {
  OpenTarget open = CO_TRY(co_await open_target(context, std::move(argument), cluster, options));
  if (open.store) co_await open.store->close();
  co_return std::move(open.backups);
}

Command backup_list(Context* context, protocol::ListBackups request) {
  const std::string target = request.source.value_or("");
  // With a whole description of the target, the cluster may be gone.
  const bool needs_cluster =
      !request.source || (target.starts_with("s3://") && !request.target.s3_endpoint) ||
      (target.starts_with(node::restic_scheme) && !request.target.passphrase_file);
  Cluster cluster;
  if (needs_cluster) {
    auto found = co_await observe_cluster(context);
    if (!found)
      co_return refuse(
          "{}\nWithout the cluster, expected the TARGET with its secrets: --passphrase-file and a "
          "credentials file for restic, or --s3-endpoint and --s3-credentials-file for s3://",
          found.error().message);
    cluster = std::move(*found);
  }
  const OpenTarget open = CO_TRY(
      co_await open_target(context, target, needs_cluster ? &cluster : nullptr, &request.target));
  if (open.store) co_await open.store->close();
  Table table = {{"NAME", "TIME", "SIZE", "NOTE"}};
  json::Array items;
  for (const StoredBackup& backup : open.backups) {
    const bool is_others =
        !open.access.own_prefix.empty() && backup.prefix != open.access.own_prefix;
    const std::vector<std::string>& inconsistent = backup.inconsistent_claims;
    std::vector<std::string> notes;
    if (!backup.is_complete) notes.emplace_back("incomplete");
    if (!inconsistent.empty()) notes.push_back("not consistent: " + join(inconsistent, ", "));
    if (backup.is_from_future) notes.emplace_back("dated in the future");
    if (is_others) notes.emplace_back("of another cluster, or from before a restore");
    table.push_back({backup.name, backup.time, human_size(backup.size_bytes), join(notes, "; ")});
    items.push_back(json::Object{{"name", backup.name},
                                 {"time", backup.time},
                                 {"bytes", backup.size_bytes},
                                 {"complete", backup.is_complete && inconsistent.empty()},
                                 {"inconsistent", json::write_fields(inconsistent)}});
  }
  co_return Output{items.empty() ? open.access.target + " has no backups\n" : format_table(table),
                   json::Object{{"target", open.access.target}, {"backups", std::move(items)}}};
}

}  // namespace tripod::operations
