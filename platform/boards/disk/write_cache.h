#pragma once
// Finds USB disks to which Linux sends no flushes. It assumes that a disk has no write cache unless
// the disk says so, and many USB bridges do not pass the question on (sd_read_cache_type in sd.c).

#include <string>

namespace tripod::boards {

/// "VENDOR:PRODUCT" if the file system of `path` is on such a disk, else empty. Blocks.
std::string unflushed_usb_disk_of(const std::string& path);
/// The same for the folder of a disk or partition in sysfs.
std::string unflushed_usb_disk_at(const std::string& device_folder);

}  // namespace tripod::boards
