#include "platform/snappy/snappy.h"

#include <snappy.h>

namespace tripod {

std::optional<Bytes> snappy_pack(BytesView text) {
  constexpr std::size_t bytes_min = 768;  // less shares a page or a packet with others anyway
  if (text.size() < bytes_min) return std::nullopt;
  Bytes packed;
  packed.resize_and_overwrite(snappy::MaxCompressedLength(text.size()),
                              [text](char* out, std::size_t size) {
                                snappy::RawCompress(text.data(), text.size(), out, &size);
                                return size;
                              });
  if (packed.size() > text.size() / 8 * 7) return std::nullopt;
  return Bytes(packed);  // without the room that it might have needed
}

Result<Bytes> snappy_unpack(BytesView packed, std::size_t bytes_max) {
  std::size_t size = 0;
  bool whole =
      snappy::GetUncompressedLength(packed.data(), packed.size(), &size) && size <= bytes_max;
  Bytes text;
  if (whole) {
    text.resize_and_overwrite(size, [&](char* out, std::size_t /*room*/) {
      whole = snappy::RawUncompress(packed.data(), packed.size(), out);
      return whole ? size : 0;
    });
  }
  if (!whole) return fail(ErrorCode::corrupt, "malformed Snappy data");
  return text;
}

std::size_t snappy_size(BytesView packed) {
  std::size_t size = 0;
  return snappy::GetUncompressedLength(packed.data(), packed.size(), &size) ? size : 0;
}

}  // namespace tripod
