#include "platform/base/hash/sha1.h"

#include <nettle/sha1.h>

namespace tripod {

std::array<std::uint8_t, 20> sha1(BytesView data) {
  sha1_ctx state;
  sha1_init(&state);
  if (!data.empty())
    sha1_update(&state, data.size(), reinterpret_cast<const std::uint8_t*>(data.data()));
  std::array<std::uint8_t, 20> digest{};
  sha1_digest(&state, digest.size(), digest.data());
  return digest;
}

std::uint64_t sha1_id(BytesView data) {
  std::uint64_t id = 0;
  const auto digest = sha1(data);
  for (std::size_t i = 0; i < 8; ++i) id = (id << 8U) | digest[i];
  return id;
}

}  // namespace tripod
