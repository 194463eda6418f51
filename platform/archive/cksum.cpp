#include "platform/archive/cksum.h"

#include <array>

namespace tripod::archive {
namespace {

constexpr std::uint32_t cksum_polynomial = 0x04C11DB7;
constexpr std::size_t cksum_slices = 16;

/// Table n has the CRC of each byte when n zeros follow it.
constexpr auto cksum_tables = [] {
  std::array<std::array<std::uint32_t, 256>, cksum_slices> tables{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t crc = byte << 24;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc >> 31) * cksum_polynomial);
      table[byte] = crc;
    }
  }
  return tables;
}();

std::uint32_t cksum_step(std::uint32_t crc, std::uint8_t byte) {
  return (crc << 8) ^ cksum_tables[0][(crc >> 24) ^ byte];
}

}  // namespace

void Cksum::add(BytesView bytes) {
  size_bytes_ += bytes.size();
  std::uint32_t crc = state_;
  for (; bytes.size() >= cksum_slices; bytes.remove_prefix(cksum_slices)) {
    std::uint32_t next = 0;
#pragma unroll
    for (std::size_t at = 0; at < cksum_slices; ++at) {
      const std::uint32_t carried = at < sizeof(crc) ? (crc >> (24 - 8 * at)) & 255 : 0;
      next ^= cksum_tables[cksum_slices - 1 - at][static_cast<std::uint8_t>(bytes[at]) ^ carried];
    }
    crc = next;
  }
  for (const char byte : bytes) crc = cksum_step(crc, static_cast<std::uint8_t>(byte));
  state_ = crc;
}

std::uint32_t Cksum::value() const {
  std::uint32_t crc = state_;
  for (std::uint64_t size = size_bytes_; size > 0; size >>= 8)
    crc = cksum_step(crc, static_cast<std::uint8_t>(size));
  return ~crc;
}

}  // namespace tripod::archive
