#pragma once
// Continues a file whose writing was interrupted. Calls block.

#include "platform/os/storage.h"

namespace tripod::linux_os {

/// Like Storage::create_file(), but the file keeps its first bytes, and the writer appends to them.
Result<std::unique_ptr<os::FileWriter>> resume_file(const std::string& path,
                                                    std::uint64_t kept_bytes, unsigned mode);

}  // namespace tripod::linux_os
