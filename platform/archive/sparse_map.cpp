#include "platform/archive/sparse_map.h"

#include <format>
#include <ranges>

#include "platform/base/text.h"

namespace tripod::archive {
namespace {

std::unexpected<Error> broken_map() {
  return fail(ErrorCode::invalid, "broken tar archive: the map of a sparse file is invalid");
}

/// Below 2^63, so that the sum of two cannot overflow.
Result<std::uint64_t> map_number(std::string_view digits) {
  const auto number = to_number<std::uint64_t>(digits);
  if (!number || *number > INT64_MAX) return broken_map();
  return *number;
}

}  // namespace

Result<> SparseMap::add_number(std::string_view digits) {
  if (numbers_.size() == 2 * extents_max_) {
    return fail(ErrorCode::too_large,
                std::format("a sparse file has more than {} parts", extents_max_));
  }
  numbers_.push_back(TRY(map_number(digits)));
  return {};
}

Result<> SparseMap::add_record(std::string_view key, std::string_view value) {
  if (key == "name") {
    if (value.contains('\0')) return broken_map();
    path_ = value;
  } else if (key == "size" || key == "realsize") {
    file_bytes_ = TRY(map_number(value));
  } else if (key == "numblocks") {
    count_ = TRY(map_number(value));
  } else if (key == "major") {
    if (value != "0" && value != "1") return broken_map();
    is_in_content_ = value == "1";
  } else if (key == "offset" || key == "numbytes") {
    if ((key == "offset") != (numbers_.size() % 2 == 0)) return broken_map();
    TRY(add_number(value));
  } else if (key == "map") {
    for (const auto digits : std::views::split(value, ','))
      TRY(add_number(std::string_view(digits)));
  }
  return {};
}

bool SparseMap::needs_block() const {
  return is_in_content_ && (!count_ || numbers_.size() < 2 * *count_);
}

Result<> SparseMap::add_block(BytesView block) {
  constexpr std::size_t digits_max = 20;
  for (std::size_t at = 0; at < block.size() && needs_block(); ++at) {
    if (block[at] != '\n') {
      if (line_.size() == digits_max) return broken_map();
      line_ += block[at];
    } else if (count_) {
      TRY(add_number(std::exchange(line_, {})));
    } else {
      count_ = TRY(map_number(std::exchange(line_, {})));
    }
  }
  return {};
}

Result<std::vector<SparseMap::Extent>> SparseMap::extents(std::uint64_t data_bytes) const {
  if (!count_ || numbers_.size() != 2 * *count_) return broken_map();
  std::vector<Extent> out;
  std::uint64_t end = 0;
  for (std::size_t at = 0; at < numbers_.size(); at += 2) {
    const std::uint64_t offset = numbers_[at];
    const std::uint64_t length = numbers_[at + 1];
    if (offset < end || offset + length > file_bytes_ || length > data_bytes) return broken_map();
    out.push_back({.hole_bytes = offset - end, .data_bytes = length});
    end = offset + length;
    data_bytes -= length;
  }
  if (data_bytes > 0) return broken_map();
  out.push_back({.hole_bytes = file_bytes_ - end});
  return out;
}

}  // namespace tripod::archive
