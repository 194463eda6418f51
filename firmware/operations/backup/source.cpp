#include "firmware/operations/backup/source.h"

#include <algorithm>

#include "firmware/operations/client/profiles.h"
#include "firmware/operations/human_size.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

constexpr std::string_view s3_flags[] = {"s3-endpoint", "s3-region", "s3-credentials-file",
                                         "s3-ca-file"};
constexpr std::int64_t download_progress_bytes = 64 << 20;

struct TargetAccess {
  std::string target;
  S3Access s3 = {.region = "us-east-1"};
  std::string own_prefix = {};
};

/// Of the first board that has a target.
Task<Result<TargetAccess>> access_of_cluster(Context* context, const Cluster* cluster) {
  TargetAccess access;
  for (const Board& board : cluster->boards) {
    if (!board.answers() || !board.status.backup_interval_s) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    const node::BackupSection settings = CO_TRY(profile.config()).backup;
    access = {settings.target, s3_access_of(settings, profile)};
    break;
  }
  access.own_prefix = (co_await backup_prefix(context, cluster)).value_or("");
  co_return access;
}

Result<> apply_s3_flags(const Context& context, TargetAccess& access) {
  const Flags& flags = context.flags;
  if (!access.target.starts_with("s3://")) {
    for (const std::string_view flag : s3_flags) {
      if (flags.has(flag)) return refuse("--{}: only for a target that begins with s3://", flag);
    }
    return {};
  }
  // The cluster's key is for the cluster's server.
  if (flags.has("s3-endpoint")) access.s3 = {flags.get("s3-endpoint"), "us-east-1", "", ""};
  access.s3.region = flags.get("s3-region", access.s3.region);
  for (const auto& [flag, text] : {std::pair("s3-credentials-file", &access.s3.credentials),
                                   std::pair("s3-ca-file", &access.s3.authority_pem)}) {
    if (flags.has(flag))
      *text = TRY(os::read_text_file(context.world.storage, flags.get(flag), 1 << 20));
  }
  if (access.s3.endpoint.empty() || access.s3.credentials.empty())
    return refuse("{}: expected --s3-endpoint and --s3-credentials-file", access.target);
  if (const auto url = https::parse_web_url(access.s3.endpoint); !url || url->path != "/")
    return refuse("--s3-endpoint: expected a URL without a path, for example https://nas.lan:9000");
  return {};
}

struct OpenTarget {
  TargetAccess access;
  std::unique_ptr<BackupStore> store;
  std::vector<StoredBackup> backups;
};

/// An empty `argument` means the cluster's target. The caller closes the store.
Task<Result<OpenTarget>> open_target(Context* context, std::string argument,
                                     const Cluster* cluster) {
  TargetAccess access;
  if (cluster != nullptr) access = CO_TRY(co_await access_of_cluster(context, cluster));
  if (argument.empty() && access.target.empty())
    co_return refuse("no board has a backup.target; expected a TARGET");
  if (argument.empty() && access.target.starts_with('/'))
    co_return refuse("{} is a folder on the boards; expected a TARGET that this machine can read",
                     access.target);
  if (!argument.empty()) {
    const bool is_url = argument.contains("://");
    if (!is_url) CO_TRY(context->world.storage.list(argument));
    access.target = is_url ? argument : boards::real_path(argument);
  }
  CO_TRY(apply_s3_flags(*context, access));
  auto store = co_await open_store(context, access.target, access.s3);
  if (!store) {
    co_return refuse("{}: {}{}", access.target, store.error().message,
                     access.target.starts_with("nfs://")
                         ? ". Mounting needs root; or mount it yourself, and name the folder"
                         : "");
  }
  const auto files = co_await (*store)->list("tripod-");
  if (files) co_return OpenTarget{std::move(access), std::move(*store), find_backups(*files)};
  co_await (*store)->close();
  co_return wrap(access.target, files.error());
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

/// A restore reads the file twice: it checks all of it before it changes anything.
Task<Result<BackupSource>> fetch_backup(Context* context, const OpenTarget* open) {
  const os::World& world = context->world;
  const std::string& target = open->access.target;
  const auto chosen =
      choose_backup(open->backups, context->flags.get("backup"), open->access.own_prefix);
  if (!chosen) co_return wrap(target, chosen.error());
  // A restored cluster soon adds backups of its own.
  if (!context->flags.has("backup"))
    context->progress("to run this command again with the same backup, add --backup " +
                      chosen->name);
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

std::vector<StoredBackup> find_backups(const std::vector<StoredFile>& files) {
  constexpr std::string_view form = "tripod-01234567-20261231T070000Z.backup";
  constexpr std::size_t time_at = 16;
  std::vector<StoredBackup> backups;
  for (const StoredFile& file : files) {
    const std::string& name = file.name;
    if (name.size() != form.size() || !name.starts_with("tripod-") || !name.ends_with("Z.backup"))
      continue;
    std::string time = name.substr(time_at, 16);
    time.insert(13, ":").insert(11, ":").insert(6, "-").insert(4, "-");
    if (!parse_rfc3339(time)) continue;
    backups.push_back(
        {name, name.substr(0, time_at), time, file.size_bytes,
         !std::ranges::contains(files, name + missing_note_suffix, &StoredFile::name)});
  }
  std::ranges::stable_sort(backups, std::greater(), &StoredBackup::time);
  return backups;
}

Result<StoredBackup> choose_backup(const std::vector<StoredBackup>& backups, std::string_view name,
                                   std::string_view own_prefix) {
  if (!name.empty()) {
    const auto named = std::ranges::find(backups, name, &StoredBackup::name);
    if (named != backups.end()) return *named;
    return refuse("it has no backup {}; see `tripod backup list`", name);
  }
  if (backups.empty()) return refuse("it has no backups");
  const bool has_own = std::ranges::contains(backups, own_prefix, &StoredBackup::prefix);
  // Of each cluster: the newest, and the newest complete one.
  std::vector<StoredBackup> candidates;
  std::vector<std::string> names;
  for (const StoredBackup& backup : backups) {
    const auto displaces = [&](const StoredBackup& newer) {
      return newer.prefix == backup.prefix && (newer.is_complete || !backup.is_complete);
    };
    if ((has_own && backup.prefix != own_prefix) || std::ranges::any_of(candidates, displaces))
      continue;
    candidates.push_back(backup);
    names.push_back(backup.name + (backup.is_complete ? "" : " (incomplete)"));
  }
  const bool is_foreign = !own_prefix.empty() && !has_own;
  if (candidates.size() == 1 && !is_foreign) return candidates.front();
  const bool is_shared = std::ranges::any_of(candidates, [&](const StoredBackup& each) {
    return each.prefix != candidates.front().prefix;
  });
  return refuse("{}; choose by --backup, for example from: {}",
                is_foreign  ? "its backups are of another cluster, or from before a restore"
                : is_shared ? "it has the backups of several clusters"
                            : "its newest backup is incomplete",
                join(names, ", "));
}

Task<Result<BackupSource>> open_source(Context* context, std::string argument,
                                       const Cluster* cluster) {
  if (!argument.contains("://") && !context->world.storage.list(argument)) {
    if (context->flags.has("backup"))
      co_return refuse("--backup: only for a target, and {} is no folder", argument);
    TargetAccess file{.target = argument};
    CO_TRY(apply_s3_flags(*context, file));
    co_return BackupSource{argument, argument, nullptr};
  }
  const OpenTarget open = CO_TRY(co_await open_target(context, argument, cluster));
  auto source = co_await fetch_backup(context, &open);
  co_await open.store->close();
  co_return source;
}

Command backup_list(Context* context) {
  const auto& plain = context->flags.plain();
  // With a whole description of the target, the cluster may be gone.
  const bool needs_cluster =
      plain.empty() || (plain[0].starts_with("s3://") && !context->flags.has("s3-endpoint"));
  Cluster cluster;
  if (needs_cluster) {
    auto found = co_await observe_cluster(context);
    if (!found)
      co_return refuse(
          "{}\nWithout the cluster, name the TARGET, and for S3 --s3-endpoint and "
          "--s3-credentials-file",
          found.error().message);
    cluster = std::move(*found);
  }
  const OpenTarget open = CO_TRY(co_await open_target(context, plain.empty() ? "" : plain[0],
                                                      needs_cluster ? &cluster : nullptr));
  co_await open.store->close();
  Table table = {{"NAME", "TIME", "SIZE", "NOTE"}};
  json::Array items;
  for (const StoredBackup& backup : open.backups) {
    const bool is_others =
        !open.access.own_prefix.empty() && backup.prefix != open.access.own_prefix;
    std::vector<std::string_view> notes;
    if (!backup.is_complete) notes.emplace_back("incomplete");
    if (is_others) notes.emplace_back("of another cluster, or from before a restore");
    table.push_back({backup.name, backup.time, human_size(backup.size_bytes), join(notes, "; ")});
    items.push_back(json::Object{{"name", backup.name},
                                 {"time", backup.time},
                                 {"bytes", backup.size_bytes},
                                 {"complete", backup.is_complete}});
  }
  co_return Output{items.empty() ? open.access.target + " has no backups\n" : format_table(table),
                   json::Object{{"target", open.access.target}, {"backups", std::move(items)}}};
}

}  // namespace tripod::operations
