#pragma once
// The folder of a volume, as a backup reads it and a restore replaces it. Calls block.

#include <functional>
#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// Shows `folder` at `point`, read-only. Links are not followed there: a pod could replace a folder
/// with a link to the host's files while root reads it.
Result<> bind_for_reading(const std::string& folder, const std::string& point);

/// Whether a folder with the name that `path` ends in is mounted anywhere, as the parent process
/// sees it.
Result<bool> is_bound_anywhere(const std::string& path);

/// Writes all of the file system that has that folder to the disk.
Result<> sync_file_system(const std::string& folder);

/// Puts the folder `staged` in the place of `path`, in one step that survives a power cut. If there
/// was a folder, it is at `staged` afterwards. `last_check` runs between the sync, which may take
/// long, and that step.
Result<> swap_in_folder(const std::string& staged, const std::string& path,
                        const std::function<Result<>()>& last_check = {});

}  // namespace tripod::boards
