#pragma once
// Brings the files of a claim back from a repository.

#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/restore/source.h"
#include "firmware/backup/volume_transfer.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/protocol/requests/backups.h"

namespace tripod::operations {

/// For the import of a replicated volume. `source` outlives it.
ImportSource import_of_files(Context* context, const Volume& volume, const RepositorySource* source,
                             const Claim& saved);

/// Runs the job `swap` to its end, also after an interruption. It begins only without one.
Task<Result<ClaimResult>> swap_claim_data(Context* context, Board board, ClaimRequest request);

enum class ExistingFolder : std::uint8_t { keep, replace };
/// Makes the folder of a local claim on `board`. False: it has kept one that was there. Otherwise
/// it fails with the error of `saved`, if that has one.
Task<Result<bool>> restore_claim_folder(Context* context, Board board, Claim claim,
                                        const RepositorySource* source, Claim saved,
                                        ExistingFolder existing);

/// Binds a local claim to another node. Its PersistentVolume is made anew, since its node affinity
/// cannot change. Its pods on other nodes are deleted, if a controller makes them again.
Task<Result<>> move_local_volume(Context* context, Session session, std::string volume,
                                 std::string node);

/// Renames the folder of that claim on `board`, which no pod may be using. Returns its new path.
Task<Result<std::string>> set_folder_aside(Context* context, Board board, Claim claim);

}  // namespace tripod::operations
