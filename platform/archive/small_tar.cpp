#include "platform/archive/small_tar.h"

#include <format>

#include "platform/http/gzip.h"

namespace tripod::archive {
namespace {

constexpr std::size_t tar_block_bytes = 512;

Bytes ustar_header(const std::string& path, std::size_t size, WallTime changed) {
  Bytes header(tar_block_bytes, '\0');
  const auto put = [&](std::size_t at, std::string_view text) {
    header.replace(at, text.size(), text);
  };
  const auto seconds = std::chrono::floor<std::chrono::seconds>(changed.time_since_epoch());
  put(0, path);
  put(100, "0000600");
  put(108, "0000000");
  put(116, "0000000");
  put(124, std::format("{:011o}", size));
  put(136, std::format("{:011o}", seconds.count()));
  put(148, "        0");  // the checksum counts as blanks; then the type
  put(257, "ustar");
  put(263, "00");
  unsigned sum = 0;
  for (const char byte : header) sum += static_cast<unsigned char>(byte);
  put(148, std::format("{:06o}", sum) + '\0');
  return header;
}

}  // namespace

Result<Bytes> write_tar(const Files& files, WallTime changed) {
  Bytes archive;
  for (const auto& [path, content] : files) {
    if (path.size() > 100) return fail(ErrorCode::too_large, path + ": the name is too long");
    archive.reserve(archive.size() + content.size() + 4 * tar_block_bytes);
    archive.append(ustar_header(path, content.size(), changed)).append(content);
    archive.append(-archive.size() % tar_block_bytes, '\0');
  }
  archive.append(2 * tar_block_bytes, '\0');
  return archive;
}

Bytes gzip(BytesView plain) {
  Bytes packed;
  http::GzipWriter writer;
  writer.write(plain, packed);
  writer.finish(packed);
  return packed;
}

Result<Bytes> gunzip(Bytes packed, std::size_t bytes_max) {
  http::GzipReader reader;
  reader.add(std::move(packed));
  Bytes plain;
  while (plain.size() <= bytes_max) {
    const Bytes piece = TRY(reader.next());
    if (piece.empty() && reader.complete()) return plain;
    if (piece.empty()) return fail(ErrorCode::corrupt, "the compressed data are truncated");
    plain += piece;
  }
  return fail(ErrorCode::too_large, std::format("more than {} bytes", bytes_max));
}

}  // namespace tripod::archive
