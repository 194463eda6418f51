#include "platform/base/hash/crc32c.h"

#include <array>
#include <bit>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#endif

namespace tripod {
namespace {

using Table = std::array<std::uint32_t, 256>;
constexpr std::uint32_t polynomial = 0x82F63B78U;  // reversed

/// tables[n][b]: what byte b does to the sum when n more bytes follow it. Eight bytes take eight
/// independent look-ups.
constexpr std::array<Table, 8> make_tables() {
  std::array<Table, 8> tables{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t value = byte;
    for (int bit = 0; bit < 8; ++bit) value = (value >> 1U) ^ ((value & 1U) != 0 ? polynomial : 0U);
    tables[0][byte] = value;
  }
  for (std::size_t n = 1; n < tables.size(); ++n) {
    for (std::size_t byte = 0; byte < 256; ++byte) {
      const std::uint32_t before = tables[n - 1][byte];
      tables[n][byte] = (before >> 8U) ^ tables[0][before & 0xFFU];
    }
  }
  return tables;
}
constexpr std::array<Table, 8> tables = make_tables();

static_assert(std::endian::native == std::endian::little, "the first byte is the lowest of a word");

#if defined(__x86_64__)
#define TRIPOD_CRC32C_TARGET "sse4.2"
bool processor_has_it() {
  return __builtin_cpu_supports("sse4.2") != 0;
}
#elif defined(__aarch64__)
#define TRIPOD_CRC32C_TARGET "crc"
bool processor_has_it() {
  return true;  // each 64-bit board's; from ARMv8.1 on it must
}
#endif

#ifdef TRIPOD_CRC32C_TARGET
constexpr std::size_t stripe_bytes = 680;  // six of them nearly fill a page of 4 KiB

/// [n][b]: what byte n of a state becomes after a stripe of zeros, if its value is b.
constexpr std::array<Table, 4> make_stripe_tables() {
  std::array<Table, 4> result{};
  for (unsigned bit = 0; bit < 32; ++bit) {
    std::uint32_t state = 1U << bit;
    for (std::size_t i = 0; i < stripe_bytes; ++i) state = tables[0][state & 0xFFU] ^ (state >> 8U);
    Table& table = result[bit / 8];
    const unsigned value = 1U << (bit % 8);
    for (unsigned lower = 0; lower < value; ++lower) table[value | lower] = state ^ table[lower];
  }
  return result;
}
constexpr std::array<Table, 4> stripe_tables = make_stripe_tables();

std::uint32_t add_zero_stripe(std::uint32_t state) {
  return stripe_tables[0][state & 0xFFU] ^ stripe_tables[1][(state >> 8U) & 0xFFU] ^
         stripe_tables[2][(state >> 16U) & 0xFFU] ^ stripe_tables[3][state >> 24U];
}

__attribute__((target(TRIPOD_CRC32C_TARGET))) std::uint32_t add_word(std::uint32_t state,
                                                                     const char* bytes) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, 8);
#if defined(__x86_64__)
  return static_cast<std::uint32_t>(_mm_crc32_u64(state, word));
#else
  return __crc32cd(state, word);
#endif
}

/// The instruction takes up to three cycles, but one can start in each. So three stripes are summed
/// side by side. The sum is linear, which lets them be combined afterwards.
__attribute__((target(TRIPOD_CRC32C_TARGET))) std::uint32_t add_by_instruction(std::uint32_t state,
                                                                               BytesView bytes) {
  static_assert(stripe_bytes % 8 == 0);
  for (; bytes.size() >= 3 * stripe_bytes; bytes.remove_prefix(3 * stripe_bytes)) {
    std::uint32_t second = 0;
    std::uint32_t third = 0;
    for (std::size_t at = 0; at < stripe_bytes; at += 8) {
      state = add_word(state, bytes.data() + at);
      second = add_word(second, bytes.data() + stripe_bytes + at);
      third = add_word(third, bytes.data() + 2 * stripe_bytes + at);
    }
    state = add_zero_stripe(add_zero_stripe(state) ^ second) ^ third;
  }
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) state = add_word(state, &bytes.front());
  for (const char byte : bytes) {
#if defined(__x86_64__)
    state = _mm_crc32_u8(state, static_cast<std::uint8_t>(byte));
#else
    state = __crc32cb(state, static_cast<std::uint8_t>(byte));
#endif
  }
  return state;
}
#endif

std::uint32_t add_by_tables(std::uint32_t state, BytesView bytes) {
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    std::uint32_t low = 0;
    std::uint32_t high = 0;
    std::memcpy(&low, bytes.data(), 4);
    std::memcpy(&high, bytes.data() + 4, 4);
    low ^= state;
    state = tables[7][low & 0xFFU] ^ tables[6][(low >> 8U) & 0xFFU] ^
            tables[5][(low >> 16U) & 0xFFU] ^ tables[4][low >> 24U] ^ tables[3][high & 0xFFU] ^
            tables[2][(high >> 8U) & 0xFFU] ^ tables[1][(high >> 16U) & 0xFFU] ^
            tables[0][high >> 24U];
  }
  for (const char byte : bytes) {
    state = tables[0][(state ^ static_cast<std::uint8_t>(byte)) & 0xFFU] ^ (state >> 8U);
  }
  return state;
}

}  // namespace

void Crc32c::add(BytesView bytes) {
#ifdef TRIPOD_CRC32C_TARGET
  static const bool fast = processor_has_it();
  if (fast) {
    state_ = add_by_instruction(state_, bytes);
    return;
  }
#endif
  state_ = add_by_tables(state_, bytes);
}

}  // namespace tripod
