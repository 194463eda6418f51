#pragma once
// Bytes that may be packed with gzip or zstd, or not at all; their beginning says which.

#include <functional>
#include <memory>
#include <variant>

#include "platform/archive/zstd.h"
#include "platform/http/gzip.h"

namespace tripod::archive {

class Unpacker {
 public:
  /// Gets what comes out, piece by piece; an error ends the unpacking. Outlived by nothing here.
  using Take = std::function<Result<>(BytesView)>;

  explicit Unpacker(Take take, std::size_t memory_bytes = ZstdReader::default_memory_bytes)
      : take_(std::move(take)), memory_bytes_(memory_bytes) {}

  /// Fails with `invalid` for what is broken, and with what `take` says.
  Result<> add(Bytes packed);
  /// No more comes. Fails if something is missing.
  Result<> finish();

 private:
  struct Plain {};
  using Gzip = std::unique_ptr<http::GzipReader>;
  using Zstd = std::unique_ptr<ZstdReader>;

  template <typename Reader>
  Result<> pass_on(Reader& reader, Bytes packed);
  void choose();

  Take take_;
  std::size_t memory_bytes_;  // of ZstdReader
  Bytes beginning_;           // until it is enough to choose
  std::variant<std::monostate, Plain, Gzip, Zstd> reader_;
};

}  // namespace tripod::archive
