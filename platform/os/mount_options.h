#pragma once
// Options of os::FileSystem that PodGround::mount() acts on itself.

#include <string_view>

namespace tripod::os {

/// Makes an ext2, ext3 or ext4 file system first, if the device begins and ends with zeros.
inline constexpr std::string_view format_if_blank = "x-tripod.makefs";

}  // namespace tripod::os
