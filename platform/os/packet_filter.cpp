#include "platform/os/packet_filter.h"

#include <algorithm>
#include <cstring>

namespace tripod::os::filter {
namespace {

constexpr std::size_t padded(std::size_t size) {
  return (size + 3) / 4 * 4;
}

}  // namespace

std::size_t size_bytes(Field field, Family family) {
  if (field == Field::protocol) return 1;
  if (field == Field::port) return 2;
  return field == Field::choice || family == Family::ipv4 ? 4 : 16;
}

std::size_t size_bytes(const Key& key, Family family) {
  std::size_t size = 0;
  for (const Field field : key) size += padded(size_bytes(field, family));
  return size;
}

void append_field(Bytes& key, BytesView value) {
  key += value;
  key.resize(padded(key.size()), '\0');
}

Bytes port_bytes(std::uint16_t port) {
  return {static_cast<char>(port >> 8U), static_cast<char>(port)};
}

Bytes choice_bytes(std::uint32_t choice) {
  Bytes bytes(sizeof choice, '\0');
  std::memcpy(bytes.data(), &choice, sizeof choice);
  return bytes;
}

Bytes masked(BytesView address, unsigned bits, bool fill) {
  Bytes out(address);
  for (char& octet : out) {
    const unsigned kept = std::min(bits, 8U);
    const unsigned host_bits = 0xffU >> kept;
    const auto value = static_cast<unsigned char>(octet);
    octet = static_cast<char>(fill ? value | host_bits : value & ~host_bits);
    bits -= kept;
  }
  return out;
}

bool Change::empty() const {
  return !anew && new_chains.empty() && rewritten_chains.empty() && removed_chains.empty() &&
         new_sets.empty() && added_elements.empty() && removed_elements.empty() &&
         removed_sets.empty();
}

}  // namespace tripod::os::filter
