#include "platform/http/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <array>

#include "platform/base/check.h"
#include "platform/base/shrink.h"

namespace tripod::http {

namespace {

constexpr int level = 1;
// 96 KiB for each answer under way; objects of one list are much alike, and follow each other.
constexpr int window_bits = 13;
constexpr int memory_level = 7;
constexpr int with_gzip_header = 16;
constexpr int window_bits_max = 15;

using namespace std::string_view_literals;
/// RFC 1952, 2.3.1: deflate, no name and time, packed quickly, on Unix.
constexpr std::string_view beginning = "\x1f\x8b\x08\0\0\0\0\0\x04\x03"sv;
constexpr std::string_view last_block = "\x03\0"sv;  // an empty one
/// So little is not packed, unless it follows what is: an answer of packed texts needs no packer.
constexpr std::size_t stored_bytes_max = 256;

std::unique_ptr<z_stream> begin_packing(int bits) {
  auto stream = std::make_unique<z_stream>();
  CHECK(deflateInit2(stream.get(), level, Z_DEFLATED, -bits, memory_level, Z_DEFAULT_STRATEGY) ==
        Z_OK);
  return stream;
}

void append_number(Bytes& out, std::uint32_t number) {
  for (int shift = 0; shift < 32; shift += 8) out += static_cast<char>(number >> shift & 0xff);
}

}  // namespace

bool accepts_gzip(std::string_view accept_encoding) {
  while (!accept_encoding.empty()) {
    const std::size_t end = std::min(accept_encoding.find(','), accept_encoding.size());
    std::string_view coding = accept_encoding.substr(0, end);
    accept_encoding.remove_prefix(std::min(end + 1, accept_encoding.size()));
    while (coding.starts_with(' ')) coding.remove_prefix(1);
    while (coding.ends_with(' ')) coding.remove_suffix(1);
    if (coding == "gzip") return true;
  }
  return false;
}

Bytes unpack_gzip(BytesView packed) {
  Bytes out;
  z_stream stream{};
  CHECK(inflateInit2(&stream, window_bits_max + with_gzip_header) == Z_OK);
  stream.next_in = reinterpret_cast<const Bytef*>(packed.data());
  stream.avail_in = static_cast<uInt>(packed.size());
  std::array<Bytef, 16 * 1024> ready;
  int outcome = Z_OK;
  while (outcome == Z_OK) {
    stream.next_out = ready.data();
    stream.avail_out = ready.size();
    outcome = inflate(&stream, Z_NO_FLUSH);
    out.append(reinterpret_cast<const char*>(ready.data()), ready.size() - stream.avail_out);
  }
  inflateEnd(&stream);
  CHECK(outcome == Z_STREAM_END);
  return out;
}

GzipWriter::GzipWriter() = default;

GzipWriter::~GzipWriter() {
  if (stream_) deflateEnd(stream_.get());
}

PackedText GzipWriter::pack(BytesView text) {
  GzipWriter writer;
  writer.begun_ = true;
  // Its memory is gone on return. A pod of 10 kB finds its neighbour only in a window that wide.
  writer.stream_ = begin_packing(window_bits_max);
  Bytes blocks;
  writer.write(text, blocks);
  if (writer.pending_) writer.run({}, Z_FULL_FLUSH, blocks);
  shrink(blocks);
  return {
      .blocks = std::move(blocks),
      .checksum = writer.checksum_,
      .size = writer.size_,
      .shift = static_cast<std::uint32_t>(crc32_combine_gen(static_cast<z_off_t>(writer.size_)))};
}

void GzipWriter::write(BytesView data, Bytes& out) {
  if (data.empty()) return;
  if (!std::exchange(begun_, true)) out += beginning;
  checksum_ = static_cast<std::uint32_t>(
      crc32_z(checksum_, reinterpret_cast<const Bytef*>(data.data()), data.size()));
  size_ += data.size();
  if (!pending_ && data.size() <= stored_bytes_max) {  // RFC 1951, 3.2.4
    const auto size = static_cast<std::uint32_t>(data.size());
    out += '\0';
    append_number(out, size | ~size << 16U);
    out += data;
    return;
  }
  pending_ = true;
  run(data, Z_NO_FLUSH, out);
}

void GzipWriter::add(const PackedText& text, Bytes& out) {
  if (!std::exchange(begun_, true)) out += beginning;
  if (std::exchange(pending_, false)) run({}, Z_FULL_FLUSH, out);
  out += text.blocks;
  checksum_ = static_cast<std::uint32_t>(crc32_combine_op(checksum_, text.checksum, text.shift));
  size_ += text.size;
}

void GzipWriter::finish(Bytes& out) {
  if (!std::exchange(begun_, true)) out += beginning;
  if (pending_) {
    run({}, Z_FINISH, out);
  } else {
    out += last_block;
  }
  append_number(out, checksum_);
  append_number(out, static_cast<std::uint32_t>(size_));  // modulo 2^32
}

void GzipWriter::run(BytesView data, int flush, Bytes& out) {
  if (!stream_) stream_ = begin_packing(window_bits);
  std::array<Bytef, 16 * 1024> ready;
  stream_->next_in = reinterpret_cast<const Bytef*>(data.data());
  stream_->avail_in = static_cast<uInt>(data.size());
  do {
    stream_->next_out = ready.data();
    stream_->avail_out = ready.size();
    deflate(stream_.get(), flush);
    out.append(reinterpret_cast<const char*>(ready.data()), ready.size() - stream_->avail_out);
  } while (stream_->avail_out == 0);
  CHECK(stream_->avail_in == 0);
}

GzipReader::GzipReader() : stream_(std::make_unique<z_stream>()) {
  CHECK(inflateInit2(stream_.get(), window_bits_max + with_gzip_header) == Z_OK);
}

GzipReader::~GzipReader() {
  inflateEnd(stream_.get());
}

void GzipReader::add(Bytes packed) {
  CHECK(stream_->avail_in == 0);
  packed_ = std::move(packed);
  stream_->next_in = reinterpret_cast<const Bytef*>(packed_.data());
  stream_->avail_in = static_cast<uInt>(packed_.size());
}

Result<Bytes> GzipReader::next() {
  std::array<Bytef, 16 * 1024> ready;
  stream_->next_out = ready.data();
  stream_->avail_out = ready.size();
  while (stream_->avail_out > 0) {
    if (!inside_ && stream_->avail_in == 0) break;
    inside_ = true;
    const int outcome = inflate(stream_.get(), Z_NO_FLUSH);
    if (outcome == Z_BUF_ERROR) break;  // it wants more packed bytes
    if (outcome == Z_STREAM_END) {
      inside_ = false;
      CHECK(inflateReset(stream_.get()) == Z_OK);
    } else if (outcome != Z_OK) {
      return fail(ErrorCode::invalid, "broken gzip");
    }
  }
  return Bytes(reinterpret_cast<const char*>(ready.data()), ready.size() - stream_->avail_out);
}

}  // namespace tripod::http
