#include "platform/base/hash/md5.h"

#include <nettle/md5.h>

namespace tripod {

Bytes md5(BytesView data) {
  md5_ctx state;
  md5_init(&state);
  if (!data.empty())
    md5_update(&state, data.size(), reinterpret_cast<const std::uint8_t*>(data.data()));
  Bytes digest(MD5_DIGEST_SIZE, '\0');
  md5_digest(&state, digest.size(), reinterpret_cast<std::uint8_t*>(digest.data()));
  return digest;
}

}  // namespace tripod
