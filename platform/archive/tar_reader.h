#pragma once
// A tar archive that comes in pieces, cut anywhere: ustar and pax (POSIX.1-2001), with GNU's long
// names and large numbers. Pure. Names are as they stand in the archive: they may be absolute or
// lead upwards.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "platform/archive/sparse_map.h"
#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::archive {

struct Member {
  enum class Kind : std::uint8_t {
    file,
    hard_link,
    symbolic_link,
    device,
    directory,
    pipe,
    other,  // of a type that is not known
  };
  Kind kind = Kind::file;
  std::string path;
  std::string target;  // of links
  std::uint64_t size_bytes = 0;
  bool is_sparse = false;  // the size includes its holes
  unsigned mode = 0;       // permissions
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  std::int64_t changed_s = 0;  // since 1970
  std::int32_t changed_ns = 0;
  std::vector<std::pair<std::string, std::string>> attributes;  // extended ones, by name
};

class TarReader {
 public:
  static constexpr std::size_t extension_bytes_max = 1024 * 1024;  // of one member's long fields
  static constexpr std::size_t path_bytes_max = 4096;              // Linux' PATH_MAX
  /// Stands for a user or group id that does not fit into 32 bits.
  static constexpr std::uint32_t invalid_id = UINT32_MAX;

  /// An error ends the reading.
  class Visitor {
   public:
    virtual ~Visitor() = default;
    /// Its content follows, if it has one.
    virtual Result<> on_member(Member member) = 0;
    virtual Result<> on_content(BytesView piece) = 0;
    /// The content of a sparse file goes on with so many zeros. By default that is `unsupported`.
    virtual Result<> on_hole(std::uint64_t bytes);
  };

  struct Options {
    /// Refuses what implementations of tar read differently. It is for checking an archive that
    /// another program will unpack.
    bool is_strict = false;
    std::size_t extended_header_bytes_max = extension_bytes_max;
    std::size_t sparse_extents_max = SparseMap::extents_max;
  };

  /// `visitor` outlives the reader.
  explicit TarReader(Visitor& visitor) : visitor_(visitor) {}
  TarReader(Visitor& visitor, Options options) : visitor_(visitor), options_(options) {}

  /// Fails with `invalid` for what is no tar, `unsupported` for sparse files in GNU's old format.
  Result<> add(BytesView piece);
  /// Whether the archive may end here. What follows its end does not count, and as in Go's
  /// archive/tar the padding of the last member may be missing.
  bool complete() const { return ended_ || (left_ == 0 && block_.empty()); }
  /// Whether the block of zeros that marks the end has come.
  bool has_ended() const { return ended_; }

 private:
  enum class Content : std::uint8_t { skipped, visited, sparse, pax, long_path, long_target };

  Result<> read_header(BytesView header);
  Result<> check_header_order(char type);
  Result<> begin_member(Member member);
  Result<> read_sparse(BytesView piece);
  Result<> begin_extents(std::uint64_t data_bytes);
  Result<> visit_holes();
  Result<> read_extension();
  Result<> take_pax(std::string_view key, std::string_view value);

  Visitor& visitor_;
  Options options_;
  Bytes block_;      // a header that is not whole yet
  Bytes extension_;  // the content of a member that says something of the next one
  Content content_ = Content::skipped;
  std::uint64_t left_ = 0;  // of the content
  std::size_t padding_ = 0;
  bool ended_ = false;
  std::vector<SparseMap::Extent> extents_;  // the rest of a sparse file, the next one last
  // What was said of the next member:
  Member next_;
  std::string extension_types_;      // of its extended headers, if the reader is strict
  std::optional<SparseMap> sparse_;  // until its data begins
  std::size_t attribute_bytes_ = 0;  // over all of its extended headers
  bool has_size_ = false;
  bool has_user_ = false;
  bool has_group_ = false;
  bool has_changed_ = false;
};

}  // namespace tripod::archive
