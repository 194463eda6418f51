#include "platform/snappy/snappy.h"

#include <snappy.h>

namespace tripod {

Bytes snappy_pack(BytesView text) {
  Bytes packed;
  packed.resize_and_overwrite(snappy::MaxCompressedLength(text.size()),
                              [text](char* out, std::size_t size) {
                                snappy::RawCompress(text.data(), text.size(), out, &size);
                                return size;
                              });
  return packed;
}

Result<Bytes> snappy_unpack(BytesView packed) {
  constexpr std::size_t ratio_max = 22;  // three bytes stand for 64 at most
  std::size_t size = 0;
  Bytes text;
  if (!snappy::GetUncompressedLength(packed.data(), packed.size(), &size) ||
      size / ratio_max > packed.size() ||
      !snappy::Uncompress(packed.data(), packed.size(), &text)) {
    return fail(ErrorCode::corrupt, "malformed Snappy data");
  }
  return text;
}

}  // namespace tripod
