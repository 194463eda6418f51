#include "platform/archive/zstd.h"

#include <zstd.h>

#include <format>

#include "platform/base/check.h"

namespace tripod::archive {
namespace {

constexpr std::size_t ready_bytes = 64 * 1024;
constexpr std::size_t state_bytes = 1024 * 1024;  // of the library, beside the window

/// By the first byte of the magic number. The library would also read the formats before version
/// 0.8, for which it ignores the limit on the window.
bool may_begin_frame(char first) {
  const auto byte = static_cast<unsigned char>(first);
  return byte == (ZSTD_MAGICNUMBER & 0xFFU) ||
         (byte & 0xF0U) == (ZSTD_MAGIC_SKIPPABLE_START & 0xFFU);
}

}  // namespace

ZstdReader::ZstdReader(std::size_t memory_bytes)
    : stream_(ZSTD_createDStream(), [](ZSTD_DCtx_s* stream) { ZSTD_freeDStream(stream); }),
      ready_(ready_bytes, '\0'),
      memory_bytes_(memory_bytes) {
  CHECK(stream_ != nullptr, "out of memory");
  ZSTD_DCtx_setParameter(stream_.get(), ZSTD_d_windowLogMax, window_bits_max);
}

ZstdReader::~ZstdReader() = default;

void ZstdReader::add(Bytes packed) {
  CHECK(taken_ == packed_.size());
  packed_ = std::move(packed);
  taken_ = 0;
}

Result<BytesView> ZstdReader::next() {
  if (taken_ == packed_.size() && !full_) return BytesView();
  ZSTD_outBuffer out{.dst = ready_.data(), .size = ready_.size(), .pos = 0};
  ZSTD_inBuffer in{.src = packed_.data(), .size = packed_.size(), .pos = taken_};
  while (out.pos < out.size) {
    if (!inside_ && in.pos < in.size && !may_begin_frame(packed_[in.pos]))
      return fail(ErrorCode::invalid, "broken zstd: no frame of RFC 8878");
    const std::size_t before = in.pos + out.pos;
    const std::size_t outcome = ZSTD_decompressStream(stream_.get(), &out, &in);
    if (ZSTD_isError(outcome) != 0) {
      return fail(ErrorCode::invalid, std::format("broken zstd: {}", ZSTD_getErrorName(outcome)));
    }
    inside_ = outcome != 0;
    if (in.pos == in.size && (out.pos < out.size || !inside_)) break;
    if (in.pos + out.pos == before) break;
  }
  unpacked_bytes_ += out.pos;
  if (unpacked_bytes_ > memory_bytes_ &&
      ZSTD_sizeof_DStream(stream_.get()) > memory_bytes_ + state_bytes) {
    return fail(ErrorCode::too_large,
                std::format("its zstd window is above the {} MiB that this machine can spare; "
                            "compress it without --long and --ultra",
                            memory_bytes_ >> 20));
  }
  taken_ = in.pos;
  full_ = out.pos == out.size && inside_;
  return BytesView(ready_).substr(0, out.pos);
}

}  // namespace tripod::archive
