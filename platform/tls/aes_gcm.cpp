// AES-GCM (NIST SP 800-38D) in groups of eight blocks. The library goes block by block and needs
// 500 instructions for each, which was a quarter of all that a small request costs and more of a
// large one. So the linker puts these two functions in front of the library's (CMakeLists.txt): on
// a processor with instructions for AES they do the work, otherwise the library does. The round
// keys are the library's, so only how blocks are worked through is ours.
//
// The authentication code is a polynomial whose lowest coefficient is the highest bit of the first
// byte (section 6.3). Here the bits of each byte are turned round first, which makes it an ordinary
// little-endian number.

#include <mbedtls/aes.h>
#include <mbedtls/gcm.h>

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#if defined(__x86_64__)
#include <immintrin.h>
#define TRIPOD_HAS_AES __attribute__((target("aes,pclmul,ssse3")))
#define TRIPOD_HAS_PAIRS __attribute__((target("aes,pclmul,avx2,vaes,vpclmulqdq")))
#elif defined(__aarch64__)
#include <arm_neon.h>
#include <sys/auxv.h>
#define TRIPOD_HAS_AES __attribute__((target("aes")))
#endif

extern "C" {

/// The library's own.
int __real_mbedtls_gcm_crypt_and_tag(mbedtls_gcm_context* context, int mode, std::size_t length,
                                     const unsigned char* iv, std::size_t iv_length,
                                     const unsigned char* extra, std::size_t extra_length,
                                     const unsigned char* input, unsigned char* output,
                                     std::size_t tag_length, unsigned char* tag);
int __real_mbedtls_gcm_auth_decrypt(mbedtls_gcm_context* context, std::size_t length,
                                    const unsigned char* iv, std::size_t iv_length,
                                    const unsigned char* extra, std::size_t extra_length,
                                    const unsigned char* tag, std::size_t tag_length,
                                    const unsigned char* input, unsigned char* output);
/// What everybody who calls these functions of the library gets.
int __wrap_mbedtls_gcm_crypt_and_tag(mbedtls_gcm_context* context, int mode, std::size_t length,
                                     const unsigned char* iv, std::size_t iv_length,
                                     const unsigned char* extra, std::size_t extra_length,
                                     const unsigned char* input, unsigned char* output,
                                     std::size_t tag_length, unsigned char* tag);
int __wrap_mbedtls_gcm_auth_decrypt(mbedtls_gcm_context* context, std::size_t length,
                                    const unsigned char* iv, std::size_t iv_length,
                                    const unsigned char* extra, std::size_t extra_length,
                                    const unsigned char* tag, std::size_t tag_length,
                                    const unsigned char* input, unsigned char* output);
}

#ifdef TRIPOD_HAS_AES
namespace {

constexpr std::size_t block_bytes = 16;
constexpr std::size_t group = 8;
constexpr std::size_t group_bytes = group * block_bytes;
constexpr std::size_t iv_bytes = 12;

using Block = std::uint64_t __attribute__((vector_size(block_bytes)));
using Bytes16 = unsigned char __attribute__((vector_size(block_bytes)));

struct Keys {
  const unsigned char* bytes;  // of the first round
  std::size_t rounds;
};

inline Block load(const unsigned char* from) {
  Block block;
  std::memcpy(&block, from, sizeof block);
  return block;
}

inline void store(unsigned char* to, Block block) {
  std::memcpy(to, &block, sizeof block);
}

#if defined(__x86_64__)

bool processor_has_it() {
  return __builtin_cpu_supports("aes") != 0 && __builtin_cpu_supports("pclmul") != 0 &&
         __builtin_cpu_supports("ssse3") != 0;
}

template <std::size_t N>
TRIPOD_HAS_AES inline void encrypt(Keys keys, Block (&blocks)[N]) {
  const Block first = load(keys.bytes);
  for (Block& block : blocks) block ^= first;
  for (std::size_t round = 1; round < keys.rounds; ++round) {
    const auto key = reinterpret_cast<__m128i>(load(keys.bytes + round * block_bytes));
    for (Block& block : blocks) {
      block = reinterpret_cast<Block>(_mm_aesenc_si128(reinterpret_cast<__m128i>(block), key));
    }
  }
  const auto last = reinterpret_cast<__m128i>(load(keys.bytes + keys.rounds * block_bytes));
  for (Block& block : blocks) {
    block = reinterpret_cast<Block>(_mm_aesenclast_si128(reinterpret_cast<__m128i>(block), last));
  }
}

/// Carry-less product of half A of `a` and half B of `b`.
template <int A, int B>
TRIPOD_HAS_AES inline Block times(Block a, Block b) {
  return reinterpret_cast<Block>(_mm_clmulepi64_si128(reinterpret_cast<__m128i>(a),
                                                      reinterpret_cast<__m128i>(b), A | (B << 4)));
}

constexpr Bytes16 turned_halves = {0, 8, 4, 12, 2, 10, 6, 14, 1, 9, 5, 13, 3, 11, 7, 15};

/// The bits of each byte in the other order: by halves of bytes, through that table.
TRIPOD_HAS_AES inline Block turn_bits(Block block) {
  constexpr std::uint64_t half = 0x0F0F0F0F0F0F0F0F;
  const auto low = reinterpret_cast<__m128i>(block & half);
  const auto high = reinterpret_cast<__m128i>((block >> 4) & half);
  const auto upper = reinterpret_cast<__m128i>(turned_halves << 4);
  return reinterpret_cast<Block>(_mm_shuffle_epi8(upper, low)) |
         reinterpret_cast<Block>(_mm_shuffle_epi8(reinterpret_cast<__m128i>(turned_halves), high));
}

#else

bool processor_has_it() {
  constexpr unsigned long aes_and_products = (1UL << 3) | (1UL << 4);  // HWCAP_AES, HWCAP_PMULL
  return (getauxval(AT_HWCAP) & aes_and_products) == aes_and_products;
}

template <std::size_t N>
TRIPOD_HAS_AES inline void encrypt(Keys keys, Block (&blocks)[N]) {
  for (std::size_t round = 0; round < keys.rounds; ++round) {
    const auto key = reinterpret_cast<uint8x16_t>(load(keys.bytes + round * block_bytes));
    for (Block& block : blocks) {
      uint8x16_t state = vaeseq_u8(reinterpret_cast<uint8x16_t>(block), key);
      if (round + 1 < keys.rounds) state = vaesmcq_u8(state);
      block = reinterpret_cast<Block>(state);
    }
  }
  const Block last = load(keys.bytes + keys.rounds * block_bytes);
  for (Block& block : blocks) block ^= last;
}

/// Carry-less product of half A of `a` and half B of `b`.
template <int A, int B>
TRIPOD_HAS_AES inline Block times(Block a, Block b) {
  return reinterpret_cast<Block>(vmull_p64(a[A], b[B]));
}

/// The bits of each byte in the other order.
TRIPOD_HAS_AES inline Block turn_bits(Block block) {
  return reinterpret_cast<Block>(vrbitq_u8(reinterpret_cast<uint8x16_t>(block)));
}

#endif

/// A sum of products of 128 bits each, not reduced yet.
struct Products {
  Block low{};
  Block middle{};  // 64 bits higher
  Block high{};    // 128 bits higher
};

TRIPOD_HAS_AES inline void add(Products& sum, Block a, Block b) {
  sum.low ^= times<0, 0>(a, b);
  sum.middle ^= times<0, 1>(a, b) ^ times<1, 0>(a, b);
  sum.high ^= times<1, 1>(a, b);
}

inline Block up(Block block) {
  return Block{0, block[0]};
}

inline Block down(Block block) {
  return Block{block[1], 0};
}

/// Modulo x^128 + x^7 + x^2 + x + 1: what lies above 128 bits comes back times the rest.
TRIPOD_HAS_AES inline Block reduce(Products sum) {
  constexpr Block rest = {0x87, 0};
  sum.low ^= up(sum.middle);
  sum.high ^= down(sum.middle);
  const Block top = times<1, 0>(sum.high, rest);
  sum.low ^= up(top);
  sum.high ^= down(top);
  return sum.low ^ times<0, 0>(sum.high, rest);
}

TRIPOD_HAS_AES inline Block multiply(Block a, Block b) {
  Products sum;
  add(sum, a, b);
  return reduce(sum);
}

/// One message under way.
struct Message {
  Keys keys;
  Block iv;
  std::uint32_t counter = 2;  // 1 is the tag's
  Block tag_mask{};
  Block hash{};
  Block powers[group]{};  // of the hash key, from the first; as many as the message needs
};

TRIPOD_HAS_AES inline void begin(Message& message, std::size_t length) {
  Block blocks[2] = {Block{}, message.iv};
  blocks[1][1] |= std::uint64_t{std::byteswap(std::uint32_t{1})} << 32;
  encrypt(message.keys, blocks);
  message.tag_mask = blocks[1];
  message.powers[0] = turn_bits(blocks[0]);
  for (std::size_t n = 1; n < group && n * block_bytes < length; ++n) {
    message.powers[n] = multiply(message.powers[n - 1], message.powers[0]);
  }
}

/// Takes `count` blocks of what is authenticated, at most a group.
TRIPOD_HAS_AES inline void authenticate(Message& message, const Block* blocks, std::size_t count) {
  Products sum;
  for (std::size_t n = 0; n < count; ++n) {
    Block block = turn_bits(blocks[n]);
    if (n == 0) block ^= message.hash;
    add(sum, block, message.powers[count - 1 - n]);
  }
  message.hash = reduce(sum);
}

/// Replaces a group by itself under the key stream.
TRIPOD_HAS_AES inline void mask(Message& message, Block (&blocks)[group]) {
  Block stream[group];
  for (Block& block : stream) {
    block = message.iv;
    block[1] |= std::uint64_t{std::byteswap(message.counter++)} << 32;
  }
  encrypt(message.keys, stream);
  for (std::size_t n = 0; n < group; ++n) blocks[n] ^= stream[n];
}

TRIPOD_HAS_AES void take_extra(Message& message, const unsigned char* bytes, std::size_t length) {
  while (length > 0) {
    const std::size_t taken = length < block_bytes ? length : block_bytes;
    Block block{};
    std::memcpy(&block, bytes, taken);
    authenticate(message, &block, 1);
    bytes += taken;
    length -= taken;
  }
}

template <bool encrypts>
TRIPOD_HAS_AES void crypt(Message& message, const unsigned char* input, unsigned char* output,
                          std::size_t length) {
  Block blocks[group];
  for (; length >= group_bytes; length -= group_bytes) {
    std::memcpy(blocks, input, group_bytes);
    if (!encrypts) authenticate(message, blocks, group);
    mask(message, blocks);
    if (encrypts) authenticate(message, blocks, group);
    std::memcpy(output, blocks, group_bytes);
    input += group_bytes;
    output += group_bytes;
  }
  if (length == 0) return;
  const std::size_t count = (length + block_bytes - 1) / block_bytes;
  std::memset(blocks, 0, group_bytes);
  std::memcpy(blocks, input, length);
  if (!encrypts) authenticate(message, blocks, count);
  mask(message, blocks);
  std::memcpy(output, blocks, length);
  std::memset(reinterpret_cast<unsigned char*>(blocks) + length, 0, group_bytes - length);
  if (encrypts) authenticate(message, blocks, count);
}

#ifdef TRIPOD_HAS_PAIRS

// The same with two blocks in each register, which is twice as fast.

constexpr std::size_t pairs = group / 2;

bool processor_has_pairs() {
  return __builtin_cpu_supports("avx2") != 0 && __builtin_cpu_supports("vaes") != 0 &&
         __builtin_cpu_supports("vpclmulqdq") != 0;
}

TRIPOD_HAS_PAIRS inline __m256i pair_of(Block first, Block second) {
  return _mm256_set_m128i(reinterpret_cast<__m128i>(second), reinterpret_cast<__m128i>(first));
}

TRIPOD_HAS_PAIRS inline Block sum_of(__m256i pair) {
  return reinterpret_cast<Block>(_mm256_castsi256_si128(pair) ^ _mm256_extracti128_si256(pair, 1));
}

TRIPOD_HAS_PAIRS inline void authenticate(Message& message, const __m256i (&blocks)[pairs]) {
  const auto table = reinterpret_cast<Block>(turned_halves);
  const __m256i lower = pair_of(table, table);
  const __m256i half = _mm256_set1_epi8(0x0F);
  __m256i low{};
  __m256i middle{};
  __m256i high{};
#pragma unroll
  for (std::size_t n = 0; n < pairs; ++n) {
    __m256i pair = _mm256_shuffle_epi8(_mm256_slli_epi16(lower, 4), blocks[n] & half) |
                   _mm256_shuffle_epi8(lower, _mm256_srli_epi16(blocks[n], 4) & half);
    if (n == 0) pair ^= pair_of(message.hash, Block{});
    const __m256i powers =
        pair_of(message.powers[group - 1 - 2 * n], message.powers[group - 2 - 2 * n]);
    low ^= _mm256_clmulepi64_epi128(pair, powers, 0x00);
    middle ^=
        _mm256_clmulepi64_epi128(pair, powers, 0x01) ^ _mm256_clmulepi64_epi128(pair, powers, 0x10);
    high ^= _mm256_clmulepi64_epi128(pair, powers, 0x11);
  }
  message.hash = reduce({sum_of(low), sum_of(middle), sum_of(high)});
}

/// `counters`: the next two blocks to encrypt, with their counters little-endian.
TRIPOD_HAS_PAIRS inline void mask(Keys keys, __m256i& counters, __m256i (&blocks)[pairs]) {
  constexpr Bytes16 big_endian = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 15, 14, 13, 12};
  const auto order = reinterpret_cast<Block>(big_endian);
  __m256i stream[pairs];
  for (__m256i& pair : stream) {
    pair = _mm256_shuffle_epi8(counters, pair_of(order, order)) ^
           pair_of(load(keys.bytes), load(keys.bytes));
    counters = _mm256_add_epi32(counters, _mm256_set_epi32(2, 0, 0, 0, 2, 0, 0, 0));
  }
  for (std::size_t round = 1; round < keys.rounds; ++round) {
    const Block key = load(keys.bytes + round * block_bytes);
    for (__m256i& pair : stream) pair = _mm256_aesenc_epi128(pair, pair_of(key, key));
  }
  const Block last = load(keys.bytes + keys.rounds * block_bytes);
  for (std::size_t n = 0; n < pairs; ++n)
    blocks[n] ^= _mm256_aesenclast_epi128(stream[n], pair_of(last, last));
}

/// `length` is of whole groups.
template <bool encrypts>
TRIPOD_HAS_PAIRS void crypt_pairs(Message& shared, const unsigned char* input,
                                  unsigned char* output, std::size_t length) {
  Message message = shared;  // no write to `output` can change this one: it stays in registers
  const std::uint64_t first = std::uint64_t{message.counter} << 32;
  __m256i counters = pair_of(message.iv | Block{0, first},
                             message.iv | Block{0, first + (std::uint64_t{1} << 32)});
  for (std::size_t at = 0; at < length; at += group_bytes) {
    __m256i blocks[pairs];
    std::memcpy(blocks, input + at, group_bytes);
    if (!encrypts) authenticate(message, blocks);
    mask(message.keys, counters, blocks);
    if (encrypts) authenticate(message, blocks);
    std::memcpy(output + at, blocks, group_bytes);
  }
  shared.hash = message.hash;
  shared.counter += static_cast<std::uint32_t>(length / block_bytes);
}

#endif

TRIPOD_HAS_AES Block end(Message& message, std::size_t extra_length, std::size_t length) {
  const Block bits = {std::byteswap(std::uint64_t{extra_length} * 8),
                      std::byteswap(std::uint64_t{length} * 8)};
  authenticate(message, &bits, 1);
  return turn_bits(message.hash) ^ message.tag_mask;
}

/// The round keys, if it is AES with the usual length of an initialization vector.
bool find_keys(const mbedtls_gcm_context* context, std::size_t iv_length, Keys& keys) {
  static const bool fast = processor_has_it();
  const mbedtls_cipher_context_t& cipher = context->private_cipher_ctx;
  const mbedtls_cipher_type_t type = mbedtls_cipher_get_type(&cipher);
  const bool is_aes = type == MBEDTLS_CIPHER_AES_128_ECB || type == MBEDTLS_CIPHER_AES_192_ECB ||
                      type == MBEDTLS_CIPHER_AES_256_ECB;
  if (!fast || !is_aes || iv_length != iv_bytes) return false;
  const auto* aes = static_cast<const mbedtls_aes_context*>(cipher.private_cipher_ctx);
  keys = {reinterpret_cast<const unsigned char*>(aes->private_buf + aes->private_rk_offset),
          static_cast<std::size_t>(aes->private_nr)};
  return true;
}

template <bool encrypts>
Block run(Keys keys, const unsigned char* iv, const unsigned char* extra, std::size_t extra_length,
          const unsigned char* input, unsigned char* output, std::size_t length) {
  Message message{.keys = keys, .iv = {}};
  std::memcpy(&message.iv, iv, iv_bytes);
  begin(message, length);
  take_extra(message, extra, extra_length);
  std::size_t done = 0;
#ifdef TRIPOD_HAS_PAIRS
  static const bool by_pairs = processor_has_pairs();
  if (by_pairs && length >= 4 * group_bytes) {
    done = length - length % group_bytes;
    crypt_pairs<encrypts>(message, input, output, done);
  }
#endif
  crypt<encrypts>(message, input + done, output + done, length - done);
  return end(message, extra_length, length);
}

}  // namespace
#endif

extern "C" {

int __wrap_mbedtls_gcm_crypt_and_tag(mbedtls_gcm_context* context, int mode, std::size_t length,
                                     const unsigned char* iv, std::size_t iv_length,
                                     const unsigned char* extra, std::size_t extra_length,
                                     const unsigned char* input, unsigned char* output,
                                     std::size_t tag_length, unsigned char* tag) {
#ifdef TRIPOD_HAS_AES
  Keys keys{};
  if (mode == MBEDTLS_GCM_ENCRYPT && tag_length == block_bytes &&
      find_keys(context, iv_length, keys)) {
    store(tag, run<true>(keys, iv, extra, extra_length, input, output, length));
    return 0;
  }
#endif
  return __real_mbedtls_gcm_crypt_and_tag(context, mode, length, iv, iv_length, extra, extra_length,
                                          input, output, tag_length, tag);
}

int __wrap_mbedtls_gcm_auth_decrypt(mbedtls_gcm_context* context, std::size_t length,
                                    const unsigned char* iv, std::size_t iv_length,
                                    const unsigned char* extra, std::size_t extra_length,
                                    const unsigned char* tag, std::size_t tag_length,
                                    const unsigned char* input, unsigned char* output) {
#ifdef TRIPOD_HAS_AES
  Keys keys{};
  if (tag_length == block_bytes && find_keys(context, iv_length, keys)) {
    const Block wrong =
        load(tag) ^ run<false>(keys, iv, extra, extra_length, input, output, length);
    if ((wrong[0] | wrong[1]) == 0) return 0;
    std::memset(output, 0, length);
    return MBEDTLS_ERR_GCM_AUTH_FAILED;
  }
#endif
  return __real_mbedtls_gcm_auth_decrypt(context, length, iv, iv_length, extra, extra_length, tag,
                                         tag_length, input, output);
}
}
