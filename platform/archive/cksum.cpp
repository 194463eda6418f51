#include "platform/archive/cksum.h"

#include <lzma.h>

#include <array>

namespace tripod::archive {

// cksum has the polynomial of the usual CRC-32, but takes each byte's highest bit first. With the
// bits reversed, liblzma computes it with the processor's instructions. state_ is reversed, too.
void Cksum::add(BytesView bytes) {
  size_bytes_ += bytes.size();
  std::array<std::uint8_t, 4096> reversed{};
  while (!bytes.empty()) {
    const BytesView part = bytes.substr(0, reversed.size());
    std::uint8_t* out = reversed.data();
    for (const char byte : part) *out++ = __builtin_bitreverse8(static_cast<std::uint8_t>(byte));
    state_ = ~lzma_crc32(reversed.data(), part.size(), ~state_);
    bytes.remove_prefix(part.size());
  }
}

std::uint32_t Cksum::value() const {
  Bytes length;
  for (std::uint64_t size = size_bytes_; size > 0; size >>= 8) length += static_cast<char>(size);
  Cksum whole = *this;
  whole.add(length);
  return ~__builtin_bitreverse32(whole.state_);
}

}  // namespace tripod::archive
