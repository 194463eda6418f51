#pragma once
// The content coding gzip (RFC 1952), made and read piece by piece: for long answers. Quick rather
// than small.

#include <memory>
#include <string_view>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

struct z_stream_s;

namespace tripod::http {

/// Whether a client takes gzip, by its header accept-encoding.
bool accepts_gzip(std::string_view accept_encoding);

/// What a GzipWriter has made, as it was.
Bytes unpack_gzip(BytesView packed);

/// Text that was packed once and stands in many answers.
struct PackedText {
  Bytes blocks;                // RFC 1951; they refer to nothing before them
  std::uint32_t checksum = 0;  // of the text
  std::size_t size = 0;
  std::uint32_t shift = 0;  // what so many bytes do to the checksum of those before them
};

class GzipWriter {
 public:
  GzipWriter();
  ~GzipWriter();

  static PackedText pack(BytesView text);

  /// Appends to `out` what is ready; the rest comes with later pieces, at the latest with finish().
  void write(BytesView data, Bytes& out);
  /// As if its text were written, without the work.
  void add(const PackedText& text, Bytes& out);
  void finish(Bytes& out);

 private:
  void run(BytesView data, int flush, Bytes& out);

  std::unique_ptr<z_stream_s> stream_;
  std::uint32_t checksum_ = 0;
  std::size_t size_ = 0;
  bool begun_ = false;
  bool pending_ = false;  // some of what was written is not out yet
};

/// Unpacks what others have packed, in pieces that are cut anywhere. A few packed bytes may stand
/// for very many, so it is the caller who asks for one piece after the other.
class GzipReader {
 public:
  GzipReader();
  ~GzipReader();

  /// Needs that next() has returned an empty piece, or was never called.
  void add(Bytes packed);
  /// At most 16 KiB; empty: there is no more without further packed bytes.
  Result<Bytes> next();
  /// Whether it may end here: nothing has come at all, or whole members (RFC 1952, 2.2).
  bool complete() const { return !inside_; }

 private:
  std::unique_ptr<z_stream_s> stream_;
  Bytes packed_;
  bool inside_ = false;  // a member has begun and not ended
};

}  // namespace tripod::http
