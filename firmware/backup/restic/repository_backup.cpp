#include "firmware/backup/restic/repository_backup.h"

#include <algorithm>

#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"
#include "platform/json/fields.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t check_progress_bytes = 256 << 20;

}  // namespace

Task<Result<RepositorySnapshots>> list_snapshots(const Restic* restic, std::string* skipped) {
  co_return parse_snapshots(CO_TRY(co_await restic->read(snapshot_list_arguments(), skipped)));
}

Result<RepositoryState> parse_repository_state(os::World world, BytesView content) {
  RepositoryState state{TRY(boards::make_memory_file(content))};
  BackupReader reader(world.storage, boards::path_of_open_file(state.file), "");
  state.time = TRY(reader.read_cluster(world)).time;
  TRY(reader.check_volumes());
  json::read_fields(reader.repository_index(), state.index);
  return state;
}

Task<Result<RepositoryBackup>> RepositoryBackup::open(Context* context, const Restic* restic,
                                                      RepositorySnapshots snapshots,
                                                      std::string name) {
  const RepositorySnapshot* state = find_snapshot(snapshots, name, state_snapshot_path);
  if (state == nullptr) co_return refuse("the repository does not list {}", name);
  const Bytes content = CO_TRY(co_await restic->read({"dump", state->id, state_snapshot_path}));
  auto parsed = parse_repository_state(context->world, content);
  if (!parsed) co_return wrap(name, parsed.error());
  RepositoryBackup backup{std::move(name), std::move(snapshots), std::move(parsed->file),
                          std::move(parsed->index)};
  backup.siblings =
      backups_of_cluster(backups_in(backup.snapshots, context->world.clock.wall_now()),
                         parse_backup_name(backup.name).value().prefix);
  // Its cluster may itself have been restored, and have no good snapshot of a claim yet.
  for (const StoredBackup& each : backups_in(backup.snapshots, context->world.clock.wall_now())) {
    if (!backup.name.starts_with(each.prefix) &&
        std::ranges::contains(backup.index.last_good, each.name))
      backup.siblings.push_back(each);
  }
  for (Claim& claim : backup.index.claims) {
    if (claim.is_excluded || !claim.error.empty()) continue;
    const RepositorySnapshot* files =
        find_snapshot(backup.snapshots, backup.name, claim.snapshot_path());
    if (files == nullptr) claim.error = "its snapshot has been removed from the repository";
    if (files != nullptr && files->is_repaired)
      claim.error = "a repair of the repository has cut files out of its snapshot";
  }
  co_return backup;
}

Result<Claim> RepositoryBackup::find(std::string_view wanted) const {
  const auto hint = [&](const Claim& claim) {
    const std::string other = best_backup_of(claim);
    return other.empty() ? "" : std::format(". The backup {} has files of it", other);
  };
  std::vector<std::string> saved;
  for (const Claim& claim : index.claims) {
    if (claim.error.empty() && !claim.is_excluded) saved.push_back(claim.claim);
    if (claim.claim != wanted && claim.volume != wanted) continue;
    if (claim.error.empty()) return claim;
    return refuse("the backup lacks {}: {}{}", claim.claim, claim.error, hint(claim));
  }
  return refuse("the backup has no files of {}; it has {}{}", wanted,
                saved.empty() ? "none" : join(saved, ", "), hint({std::string(wanted)}));
}

std::string RepositoryBackup::best_backup_of(const Claim& claim) const {
  const auto best = best_snapshot(snapshots, siblings, claim);
  return best ? best->backup : "";
}

bool RepositoryBackup::is_apart(const Claim& saved) const {
  const auto own = std::ranges::find(siblings, name, &StoredBackup::name);
  return own != siblings.end() && std::ranges::contains(own->apart_claims, saved.claim);
}

std::string RepositoryBackup::caveat(const Claim& saved) const {
  const RepositorySnapshots history =
      history_of(snapshots, siblings, saved.snapshot_path(), saved.volume);
  const auto files = std::ranges::find(history, name, &RepositorySnapshot::backup);
  const auto best = best_snapshot(snapshots, siblings, saved);
  if (files == history.end() || !best) return "";
  const bool is_of_other_volume =
      !best->volume.empty() && best->volume != saved.volume && best->size_bytes > files->size_bytes;
  const std::string better = best->quality > files->quality || is_of_other_volume
                                 ? "; there is a better one in " + best->backup
                                 : "";
  if (files->quality == SnapshotQuality::inconsistent && files->volume.empty())
    return "its snapshot may not be consistent, because release 0.3.0 did not check that" + better;
  if (files->quality == SnapshotQuality::inconsistent)
    return "its snapshot is not consistent, because its files changed while they were read" +
           better;
  if (!better.empty()) return "its snapshot is empty or nearly so" + better;
  if (!is_apart(saved)) return "";
  const std::string together = last_backup_together(snapshots, siblings, saved);
  return "its snapshot is not consistent with those of the other claims of its pod" +
         (together.empty() ? "" : "; they are of one moment in " + together);
}

std::string RepositoryBackup::snapshot_of(const Claim& saved) const {
  if (saved.is_excluded) return "";
  const RepositorySnapshot* files = find_snapshot(snapshots, name, saved.snapshot_path());
  CHECK(files != nullptr && saved.error.empty());
  return files->id;
}

Task<Result<>> RepositoryBackup::check_files(Context* context, const Restic* restic) const {
  for (const Claim& claim : index.claims) {
    if (claim.is_excluded) continue;
    CO_TRY(find(claim.claim));
    context->progress(std::format("{}: reading {}", claim.claim, human_size(claim.used_bytes)));
    std::int64_t done = 0;
    // `restic dump` passes over a folder that it cannot read.
    auto read = co_await restic->stream({"ls", snapshot_of(claim)}, [](BytesView) {});
    if (read)
      read = co_await restic->stream(
          {"dump", snapshot_of(claim), claim.snapshot_path()}, [&](BytesView data) {
            const std::int64_t before = std::exchange(done, done + std::ssize(data));
            if (before / check_progress_bytes != done / check_progress_bytes)
              context->progress(std::format("{}: {}", claim.claim, human_size(done)));
          });
    if (!read) co_return wrap(claim.claim, read.error());
  }
  co_return Result<>{};
}

}  // namespace tripod::operations
