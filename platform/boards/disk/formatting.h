#pragma once
// Making and repairing a file system, by the image's mke2fs and e2fsck, and telling whether making
// one would destroy anything.
// Calls block.

#include <string>

#include "platform/base/result.h"

namespace tripod::boards {

/// Whether the first and the last 8 MiB are zero. Partition tables, file systems, RAID members and
/// encrypted volumes all leave something there.
Result<bool> is_blank(const std::string& node);
/// Overwrites what is_blank() looks at.
Result<> make_blank(const std::string& node);

/// Destroys what is on the device. With a `source`, the file system starts as a copy of that
/// folder.
Result<> make_ext4(const std::string& node, std::string_view label, const std::string& source = "");

enum class RepairDepth : std::uint8_t {
  safe,      // only what cannot cost a file that is still readable
  complete,  // it may clear files, or move them to lost+found
};
/// Checks all of a file system that is not mounted. Fails with `corrupt` if errors are left.
Result<> repair_ext4(const std::string& node, RepairDepth depth);

}  // namespace tripod::boards
