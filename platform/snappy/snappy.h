#pragma once
// Snappy's raw format (format_description.txt of google/snappy): no frame, no checksum. Objects of
// Kubernetes become about half as long alone, and much shorter beside their like. Any thread.

#include <optional>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod {

/// Nothing when that is not worth it: the text is short, or would lose less than an eighth.
std::optional<Bytes> snappy_pack(BytesView text);
/// Any bytes may be given: `corrupt` when they are not what snappy_pack() makes of a text of at
/// most `bytes_max`.
Result<Bytes> snappy_unpack(BytesView packed, std::size_t bytes_max);
/// What `packed` says of the length of its text, without a look at the rest; 0: it says nothing.
std::size_t snappy_size(BytesView packed);

}  // namespace tripod
