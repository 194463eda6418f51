#pragma once
// What one pass over the tar archive of a claim has found.

#include <cstdint>
#include <string>

#include "platform/os/storage.h"

namespace tripod::operations {

struct ArchiveSummary {
  std::string sha256;       // in hexadecimal
  std::uint32_t cksum = 0;  // as the POSIX utility prints it
  std::uint64_t size_bytes = 0;
  std::uint64_t unpacked_bytes = 0;  // in blocks of 4 KiB, without the holes of sparse files
  std::uint64_t files = 0;           // all members but folders
  std::uint64_t folders = 0;
  bool needs_gnu_tar = false;  // busybox would unpack wrong content or owners

  friend bool operator==(const ArchiveSummary&, const ArchiveSummary&) = default;
};

/// Reads the whole file, and blocks meanwhile. Fails with `invalid` if it is truncated, is no tar
/// archive, has a device, or could write outside the folder into which it is unpacked.
Result<ArchiveSummary> inspect_archive(os::Storage& storage, const std::string& path);

}  // namespace tripod::operations
