#pragma once
// The batches of an undo file, whose layout is in scratch_wal.h. Pure.

#include <sqlite3.h>

#include <array>
#include <bit>
#include <cstdint>
#include <optional>

#include "platform/base/bytes.h"

namespace tripod::sqlite::undo_format {

inline constexpr std::uint64_t magic = 0x316f646e75647074;  // "tpdundo1"
inline constexpr std::size_t batch_header_bytes = 48;

struct Batch {
  std::uint32_t page_bytes = 0;
  std::uint32_t place = 0;
  std::uint32_t pages = 0;
  std::uint64_t generation = 0;
  std::uint64_t file_pages = 0;
  std::uint64_t sum = 0;

  sqlite3_int64 numbers_at() const { return batch_header_bytes; }
  sqlite3_int64 content_at() const { return numbers_at() + sqlite3_int64{4} * pages; }
  sqlite3_int64 size() const { return content_at() + sqlite3_int64{page_bytes} * pages; }
};

template <typename Integer>
void put(char* out, Integer value) {
  for (std::size_t i = 0; i < sizeof value; ++i) {
    out[i] = static_cast<char>(value >> (8 * i));
  }
}

template <typename Integer>
Integer get(const char* in) {
  Integer value = 0;
  for (std::size_t i = 0; i < sizeof value; ++i) {
    value |= static_cast<Integer>(Integer{static_cast<unsigned char>(in[i])} << (8 * i));
  }
  return value;
}

inline std::uint64_t add_to_sum(std::uint64_t sum, BytesView bytes) {
  return std::rotl(sum, 17) * 0x9e3779b97f4a7c15ULL ^ fnv1a(bytes);
}

/// Everything of the header but the sum itself.
inline std::uint64_t sum_of_header(const Batch& batch) {
  std::array<char, 28> bytes{};
  put(bytes.data(), batch.page_bytes);
  put(bytes.data() + 4, batch.place);
  put(bytes.data() + 8, batch.pages);
  put(bytes.data() + 12, batch.generation);
  put(bytes.data() + 20, batch.file_pages);
  return add_to_sum(magic, {bytes.data(), bytes.size()});
}

inline std::array<char, batch_header_bytes> encode(const Batch& batch) {
  std::array<char, batch_header_bytes> out{};
  put(out.data(), magic);
  put(out.data() + 8, batch.page_bytes);
  put(out.data() + 12, batch.place);
  put(out.data() + 16, batch.pages);
  put(out.data() + 24, batch.generation);
  put(out.data() + 32, batch.file_pages);
  put(out.data() + 40, batch.sum);
  return out;
}

inline std::optional<Batch> decode(const std::array<char, batch_header_bytes>& in) {
  if (get<std::uint64_t>(in.data()) != magic) return std::nullopt;
  Batch batch{.page_bytes = get<std::uint32_t>(in.data() + 8),
              .place = get<std::uint32_t>(in.data() + 12),
              .pages = get<std::uint32_t>(in.data() + 16),
              .generation = get<std::uint64_t>(in.data() + 24),
              .file_pages = get<std::uint64_t>(in.data() + 32),
              .sum = get<std::uint64_t>(in.data() + 40)};
  const bool sane = std::has_single_bit(batch.page_bytes) && batch.page_bytes >= 512 &&
                    batch.page_bytes <= 65536 && batch.pages <= batch.file_pages;
  return sane ? std::optional(batch) : std::nullopt;
}

}  // namespace tripod::sqlite::undo_format
