#pragma once
// Tar archives (ustar) and gzip files that fit into memory. Pure.

#include <map>
#include <string>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/base/time.h"

namespace tripod::archive {

using Files = std::map<std::string, Bytes>;  // by path

/// Only their owner may read the files. Fails for a path of more than 100 bytes.
Result<Bytes> write_tar(const Files& files, WallTime changed);

Bytes gzip(BytesView plain);
Result<Bytes> gunzip(Bytes packed, std::size_t bytes_max);

}  // namespace tripod::archive
