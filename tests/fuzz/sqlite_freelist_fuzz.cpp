// The freelist of a database with pages of 512 bytes, such as a snapshot may bring: the reader
// ends, and never takes the first page for a free one.

#include <algorithm>

#include "platform/base/check.h"
#include "platform/sqlite/freelist.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod;
  constexpr std::size_t page_bytes = 512;
  const BytesView file(reinterpret_cast<const char*>(data), size);
  const auto read = [file](std::uint32_t page) {
    if (page > file.size() / page_bytes) return Bytes();
    return Bytes(file.substr((page - 1) * page_bytes, page_bytes));
  };
  const auto pages = sqlite::read_free_pages(read);
  if (!pages) return 0;
  CHECK(std::ranges::is_sorted(*pages, {}, &sqlite::FreePage::number));
  for (const sqlite::FreePage& page : *pages)
    CHECK(page.number > 1 && page.used_bytes <= page_bytes);
  return 0;
}
