#pragma once
// Moves the data of a volume between a board and a backup, one piece at a time.

#include "firmware/operations/backup/backup_file.h"
#include "firmware/operations/volumes/volume_api.h"

namespace tripod::operations {

/// Adds a snapshot of the volume to the backup, or the reason why it cannot be read. Fails only if
/// the backup cannot be written.
Task<Result<>> save_volume(Context* context, const Cluster* cluster, Volume volume,
                           BackupWriter* writer);

/// Replaces all copies of `volume` by `saved`, and returns the board that took the data. Commits
/// only after all data matched their checksum.
Task<Result<std::string>> import_volume(Context* context, const VolumeListing* listing,
                                        Volume volume, BackupReader* reader, SavedVolume saved);

}  // namespace tripod::operations
