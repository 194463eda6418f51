#pragma once
// What `tripod restore` does with the claims that are not replicated.

#include "firmware/backup/restore/restore_volumes.h"

namespace tripod::operations {

struct AsidePlan {
  Plan plan = {};
  std::vector<std::pair<Board, Claim>> folders = {};
};
/// The folders of `boards` that the backup was not read from, and has good files for. Pure.
AsidePlan plan_setting_aside(const RepositoryBackup& backup, const std::vector<Board>& boards);
/// For boards that were blank, before their pods start. A folder that the backup was not read from,
/// such as that of a rehearsal, is renamed after a question.
Task<Result<>> set_foreign_folders_aside(Context* context, const RepositoryBackup* backup,
                                         std::vector<Board> boards);
/// The same for a blank board that takes a place in the running cluster. It has its new name.
Task<Result<>> set_folders_aside_before_joining(Context* context, Cluster cluster, Board board);

/// Restores the folders that are gone, replaces none, and reports each claim.
Task<Result<>> restore_folders(VolumeRestore* restore);

}  // namespace tripod::operations
