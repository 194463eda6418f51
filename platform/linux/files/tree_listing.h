#pragma once
// Lists a tree for a caller that must not miss a file. Blocks.

#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::linux_os {

/// All but the folders below `root`/`subfolder`, sorted, with paths that begin with `subfolder`.
/// Links below it are not followed, and a missing subfolder is empty. A folder that cannot be read
/// to its end is an error; fts(3) and Storage::list() return the part before the error instead.
Result<std::vector<std::string>> list_tree(const std::string& root, const std::string& subfolder);

}  // namespace tripod::linux_os
