#include "platform/archive/xz.h"

#include <lzma.h>

#include <memory>

namespace tripod::archive {

Result<> unpack_xz(const std::function<Result<Bytes>()>& read,
                   const std::function<Result<>(BytesView)>& take) {
  constexpr std::uint64_t memory_bytes_max = 256 << 20;  // `xz -9` needs 65 MiB
  lzma_stream stream = LZMA_STREAM_INIT;
  if (lzma_stream_decoder(&stream, memory_bytes_max, LZMA_CONCATENATED) != LZMA_OK)
    return fail(ErrorCode::exhausted, "no memory to unpack it");
  const std::unique_ptr<lzma_stream, void (*)(lzma_stream*)> owner(&stream, lzma_end);
  Bytes packed;
  Bytes unpacked(1 << 20, '\0');
  lzma_action action = LZMA_RUN;
  while (true) {
    if (stream.avail_in == 0 && action == LZMA_RUN) {
      packed = TRY(read());
      if (packed.empty()) action = LZMA_FINISH;
      stream.next_in = reinterpret_cast<const std::uint8_t*>(packed.data());
      stream.avail_in = packed.size();
    }
    stream.next_out = reinterpret_cast<std::uint8_t*>(unpacked.data());
    stream.avail_out = unpacked.size();
    const lzma_ret outcome = lzma_code(&stream, action);
    if (outcome == LZMA_FORMAT_ERROR) return fail(ErrorCode::corrupt, "it is no .xz file");
    if (outcome == LZMA_BUF_ERROR) return fail(ErrorCode::corrupt, "it is cut short");
    if (outcome != LZMA_OK && outcome != LZMA_STREAM_END)
      return fail(ErrorCode::corrupt, "it is damaged");
    TRY(take(BytesView(unpacked).substr(0, unpacked.size() - stream.avail_out)));
    if (outcome == LZMA_STREAM_END) return {};
  }
}

}  // namespace tripod::archive
