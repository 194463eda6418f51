#pragma once
// Snappy's raw format (format_description.txt of google/snappy): no frame, no checksum. Objects of
// Kubernetes become half as long alone, and much shorter beside their like. Any thread.

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod {

Bytes snappy_pack(BytesView text);
/// Any bytes may be given: `corrupt` when they are not what snappy_pack() makes.
Result<Bytes> snappy_unpack(BytesView packed);

}  // namespace tripod
