#pragma once
// zstd (RFC 8878), read piece by piece; as http::GzipReader.

#include <memory>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

struct ZSTD_DCtx_s;

namespace tripod::archive {

class ZstdReader {
 public:
  /// The largest window that a frame may declare, as with `zstd --long`.
  static constexpr int window_bits_max = 27;
  /// Four times what levels up to 19 use.
  static constexpr std::size_t default_memory_bytes = 32 * 1024 * 1024;

  /// A window becomes resident as it fills. Reading fails when that exceeds `memory_bytes`.
  explicit ZstdReader(std::size_t memory_bytes = default_memory_bytes);
  ~ZstdReader();

  /// Needs that next() has returned an empty piece, or was never called.
  void add(Bytes packed);
  /// Empty: there is no more without further packed bytes. Borrowed until the next call.
  Result<BytesView> next();
  /// Whether it may end here: nothing has come at all, or whole frames.
  bool complete() const { return !inside_; }

 private:
  std::unique_ptr<ZSTD_DCtx_s, void (*)(ZSTD_DCtx_s*)> stream_;
  Bytes packed_;
  std::size_t taken_ = 0;  // of `packed_`
  Bytes ready_;
  std::size_t memory_bytes_;
  std::uint64_t unpacked_bytes_ = 0;
  bool inside_ = false;  // a frame has begun and not ended
  bool full_ = false;    // the last piece took all the room; there may be more
};

}  // namespace tripod::archive
