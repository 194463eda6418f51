#pragma once
// Moves the data of a volume between a board and a backup.

#include "firmware/backup/backup_file.h"
#include "firmware/claims/volumes/volume_api.h"

namespace tripod::operations {

/// A snapshot or an import that is open on a board.
struct Transfer {
  Board board;
  std::unique_ptr<VolumeApi> api;
  std::string path;
  std::string claim;
  std::int64_t size_bytes = 0;
  MonotonicTime reported;

  std::string path_at(std::int64_t offset) const { return std::format("{}/{}", path, offset); }
  /// A request without an effect, which keeps it open. Of a snapshot, it fails if that is
  /// unreadable.
  Task<Result<>> touch(bool is_import) const;
  /// Removes the snapshot, or an import that was not committed, also after an interruption.
  Task<void> discard() const;
};

/// Follows a primary that moves. Without a value, the volume was deleted meanwhile.
Task<Result<std::optional<Transfer>>> start_snapshot(Context* context, const Cluster* cluster,
                                                     Volume volume);

/// How an import gets its data. It may be tried on several boards.
struct ImportSource {
  std::int64_t size_bytes = 0;
  std::function<Result<>()> prepare;  // for what takes longer than an unused import lasts
  std::function<Task<Result<>>(Transfer*)> fill;
};
/// Replaces all copies of `volume`, and returns the board that took the data. Commits only after
/// `fill` has succeeded.
Task<Result<std::string>> import_from(Context* context, const VolumeListing* listing, Volume volume,
                                      ImportSource source);

/// The data in a backup file. They must all match their checksum.
ImportSource import_of_file(Context* context, BackupReader* reader, const SavedVolume& saved);

/// Adds the snapshot to the backup, or the reason why it cannot be read. Fails only if the backup
/// cannot be written.
Task<Result<>> save_snapshot(Context* context, Transfer* snapshot, SavedVolume saved,
                             BackupWriter* writer);

}  // namespace tripod::operations
