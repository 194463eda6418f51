#include "firmware/backup/namespaces/choose_backup.h"

#include <algorithm>

#include "firmware/claims/objects/plan.h"

namespace tripod::operations {
namespace {

struct BackupSearch {
  Context* context;
  const Cluster* cluster;
  const protocol::Restore* request;
  std::string name_space;
};

Task<Result<NamespaceBackup>> read_namespace_backup(BackupSearch search,
                                                    std::optional<std::string> name) {
  Context* context = search.context;
  const protocol::TargetOptions& options = search.request->target;
  BackupSource source =
      CO_TRY(co_await open_source(context, search.request->source, search.cluster, &options, name));
  auto reader =
      std::make_unique<BackupReader>(context->world.storage, source.path, source.passphrase);
  const Backup backup = CO_TRY(reader->read_cluster(context->world));
  SavedNamespace saved = CO_TRY(co_await read_saved_namespace(context, &backup, search.name_space));
  if (const auto unreadable = saved.unreadable.find("Namespace/" + search.name_space);
      unreadable != saved.unreadable.end())
    co_return refuse("in this backup, {} cannot be read: {}", unreadable->first,
                     unreadable->second);
  co_return NamespaceBackup{std::move(source), std::move(reader), to_rfc3339(backup.time),
                            std::move(saved)};
}

/// What follows "the namespace". Empty if it is intact.
std::string_view flaw_of_namespace(const SavedNamespace& saved,
                                   const std::vector<StoredBackup>& backups) {
  if (saved.name_space.is_null()) return "is missing";
  if (kube::is_deleting(saved.name_space)) return "is being deleted";
  if (std::ranges::contains(backups, kube::annotation(saved.name_space, restoring_annotation),
                            &StoredBackup::name))
    return "is only partly restored";
  return objects::has_content(saved.objects) || !saved.unreadable.empty() ? "" : "is empty";
}

Task<Result<NamespaceBackup>> read_named_backup(BackupSearch search,
                                                std::optional<std::string> name) {
  NamespaceBackup backup = CO_TRY(co_await read_namespace_backup(search, std::move(name)));
  if (backup.saved.name_space.is_null())
    co_return refuse({.field = "namespace"}, "this backup has no namespace {}", search.name_space);
  if (const std::string_view flaw = flaw_of_namespace(backup.saved, backup.source.backups);
      !flaw.empty())
    search.context->warn(
        std::format("in this backup, the namespace {} {}", search.name_space, flaw));
  co_return backup;
}

Task<Result<NamespaceBackup>> read_newest_intact(BackupSearch search,
                                                 std::vector<StoredBackup> backups) {
  const std::string own_prefix = CO_TRY(co_await backup_prefix(search.context, search.cluster));
  std::string flawed;
  std::string foreign;
  for (const StoredBackup& each : backups) {
    if (each.prefix != own_prefix) {
      if (foreign.empty()) foreign = each.name;
      continue;
    }
    auto backup = co_await read_namespace_backup(search, each.name);
    if (!backup && !details_of(backup.error()).field.empty()) co_return backup;
    if (!backup)
      co_return refuse({.field = "backup"}, "{}; choose another backup than {}",
                       backup.error().message, each.name);
    const std::string_view flaw = flaw_of_namespace(backup->saved, backups);
    if (flaw.empty()) {
      search.context->progress(std::format("{} is the newest backup that has the namespace {}",
                                           each.name, search.name_space));
      co_return backup;
    }
    // Its application may have worked, and written data, ever since.
    if (const auto earlier = kube::annotation(backup->saved.name_space, restoring_annotation);
        !earlier.empty() && !kube::is_deleting(backup->saved.name_space))
      co_return refuse(
          {.field = "backup"},
          "in {}, a restore of {} from {} is not finished; choose one of these two backups",
          each.name, search.name_space, earlier);
    search.context->progress(
        std::format("passing over {}, in which the namespace {}", each.name, flaw));
    if (flawed.empty() && !backup->saved.name_space.is_null()) flawed = each.name;
  }
  if (!flawed.empty())
    co_return refuse({.field = "backup"},
                     "no backup has the namespace {} intact; to take what there is, choose {}",
                     search.name_space, flawed);
  co_return refuse({.field = "namespace"}, "no backup of this cluster has a namespace {}{}",
                   search.name_space,
                   foreign.empty() ? ""
                                   : "; you can choose a backup of another cluster, or from before "
                                     "a whole restore, for example " +
                                         foreign);
}

}  // namespace

Task<Result<NamespaceBackup>> open_namespace_backup(Context* context, const Cluster* cluster,
                                                    const protocol::Restore* request,
                                                    std::string begun) {
  const BackupSearch search{context, cluster, request, request->name_space.value_or("")};
  const std::string& source = request->source;
  const bool is_target = source.empty() || source.contains("://") ||
                         source.starts_with(node::restic_scheme) ||
                         context->world.storage.list(source);
  if (!is_target || request->backup) co_return co_await read_named_backup(search, request->backup);
  auto backups = CO_TRY(co_await list_backups(context, source, cluster, &request->target));
  if (!std::ranges::contains(backups, begun, &StoredBackup::name))
    co_return co_await read_newest_intact(search, std::move(backups));
  context->progress("going on with the interrupted restore from " + begun);
  co_return co_await read_named_backup(search, begun);
}

}  // namespace tripod::operations
