#pragma once
// Reads an .xz file piece by piece, and verifies the checksums in it. Blocks.

#include <functional>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::archive {

/// `read` returns the next packed bytes, and none at the end. `take` gets what comes out. Fails
/// with `corrupt` if the file is damaged or cut short.
Result<> unpack_xz(const std::function<Result<Bytes>()>& read,
                   const std::function<Result<>(BytesView)>& take);

}  // namespace tripod::archive
