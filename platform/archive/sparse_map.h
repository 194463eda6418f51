#pragma once
// Where the data of a sparse file belongs, in GNU tar's three pax formats:
//
//   0.0  the records GNU.sparse.offset and GNU.sparse.numbytes, in turn
//   0.1  the record GNU.sparse.map = offset "," length *("," offset "," length)
//   1.0  in front of the data: count LF *(offset LF length LF), padded to whole blocks

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::archive {

class SparseMap {
 public:
  static constexpr std::size_t extents_max = 65'536;

  /// A hole, and the data that follows it. Either may be empty.
  struct Extent {
    std::uint64_t hole_bytes = 0;
    std::uint64_t data_bytes = 0;
  };

  explicit SparseMap(std::size_t limit = extents_max) : extents_max_(limit) {}

  /// `key` is without "GNU.sparse.".
  Result<> add_record(std::string_view key, std::string_view value);
  /// Whether the map goes on in the next block of the member's content.
  bool needs_block() const;
  Result<> add_block(BytesView block);
  /// The whole file in order. Fails unless the map has exactly `data_bytes` of data.
  Result<std::vector<Extent>> extents(std::uint64_t data_bytes) const;

  const std::string& path() const { return path_; }
  std::uint64_t file_bytes() const { return file_bytes_; }

 private:
  Result<> add_number(std::string_view digits);

  std::size_t extents_max_;
  std::string path_;
  std::uint64_t file_bytes_ = 0;
  bool is_in_content_ = false;
  std::optional<std::uint64_t> count_;
  std::vector<std::uint64_t> numbers_;  // offsets and lengths in turn
  std::string line_;                    // a number that goes on in the next block
};

}  // namespace tripod::archive
