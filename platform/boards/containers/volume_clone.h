#pragma once
// Copies and compares the folder of a persistent volume. No link in it is followed. Calls block.

#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// Makes the folder `target`, and syncs it. Fails with `conflict` if the source changes meanwhile.
Result<> copy_unchanged(const std::string& source, const std::string& target);

/// Fails with `corrupt` at the first difference in names, types, contents, owners, modes, times of
/// modification, links or extended attributes.
Result<> compare_trees(const std::string& source, const std::string& copy);

}  // namespace tripod::boards
