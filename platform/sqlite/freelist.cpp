#include "platform/sqlite/freelist.h"

#include <algorithm>
#include <set>

namespace tripod::sqlite {
namespace {

/// Of a page as an array of big-endian 32-bit integers.
std::uint32_t integer_at(BytesView page, std::size_t index) {
  std::uint32_t value = 0;
  for (const char byte : page.substr(4 * index, 4))
    value = value << 8U | static_cast<unsigned char>(byte);
  return value;
}

}  // namespace

Result<std::vector<FreePage>> read_free_pages(const ReadPage& read) {
  constexpr std::size_t page_bytes_min = 512;
  constexpr std::size_t page_count_at = 7, first_trunk_at = 8;                // in page 1
  constexpr std::size_t next_trunk_at = 0, leaf_count_at = 1, leaves_at = 2;  // in a trunk
  const auto malformed = [] { return fail(ErrorCode::corrupt, "the freelist is malformed"); };

  const Bytes first = TRY(read(1));
  if (first.size() < page_bytes_min) return malformed();
  std::set<std::uint32_t> trunks;
  std::vector<FreePage> pages;
  for (std::uint32_t next = integer_at(first, first_trunk_at); next != 0;) {
    const Bytes trunk = TRY(read(next));
    if (trunk.size() != first.size() || trunks.contains(next)) return malformed();
    trunks.insert(next);
    const std::size_t count = integer_at(trunk, leaf_count_at);
    if (count > trunk.size() / 4 - leaves_at) return malformed();
    pages.push_back({next, static_cast<std::uint32_t>(4 * (leaves_at + count))});
    for (std::size_t i = 0; i < count; ++i) pages.push_back({integer_at(trunk, leaves_at + i), 0});
    next = integer_at(trunk, next_trunk_at);
  }
  if (pages.empty()) return pages;
  std::ranges::sort(pages, {}, &FreePage::number);
  if (pages.front().number < 2 || pages.back().number > integer_at(first, page_count_at) ||
      std::ranges::adjacent_find(pages, {}, &FreePage::number) != pages.end())
    return malformed();
  return pages;
}

}  // namespace tripod::sqlite
