#include "platform/zlib/compressible_text.h"

#include <zlib.h>

#include "platform/base/check.h"

namespace tripod {
namespace {

constexpr std::size_t compressed_bytes_min = 768;
// It leaves 25 % of a CRD. The default level leaves 23 %, and takes twice as long.
constexpr int compression_level = 4;

}  // namespace

void CompressibleText::compress() {
  if (is_compressed() || bytes_.size() < compressed_bytes_min) return;
  uLongf size = bytes_.size() / 8 * 7;  // a longer result is not worth it
  const auto buffer = std::make_unique_for_overwrite<char[]>(size);
  const int status =
      compress2(reinterpret_cast<Bytef*>(buffer.get()), &size,
                reinterpret_cast<const Bytef*>(bytes_.data()), bytes_.size(), compression_level);
  if (status != Z_OK) return;
  plain_size_ = bytes_.size();
  Bytes(buffer.get(), size).swap(bytes_);
}

Bytes CompressibleText::decompressed() const {
  Bytes text;
  text.resize_and_overwrite(plain_size_, [this](char* out, std::size_t /*capacity*/) {
    uLongf size = plain_size_;
    const int status = uncompress(reinterpret_cast<Bytef*>(out), &size,
                                  reinterpret_cast<const Bytef*>(bytes_.data()), bytes_.size());
    CHECK(status == Z_OK && size == plain_size_);
    return size;
  });
  return text;
}

}  // namespace tripod
