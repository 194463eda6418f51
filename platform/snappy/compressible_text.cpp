#include "platform/snappy/compressible_text.h"

#include "platform/base/check.h"
#include "platform/snappy/snappy.h"

namespace tripod {

void CompressibleText::compress() {
  if (is_compressed()) return;
  std::optional<Bytes> packed = snappy_pack(bytes_);
  if (!packed) return;
  plain_size_ = bytes_.size();
  bytes_.swap(*packed);
}

Bytes CompressibleText::decompressed() const {
  Result<Bytes> text = snappy_unpack(bytes_, plain_size_);
  CHECK(text.has_value() && text->size() == plain_size_);
  return std::move(*text);
}

}  // namespace tripod
