#pragma once
// Reads the freelist of a database (sqlite.org/fileformat2.html, "The Freelist"). It is a chain of
// trunk pages, which list the leaf pages. The content of a leaf page has no meaning.

#include <cstdint>
#include <functional>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::sqlite {

struct FreePage {
  std::uint32_t number = 0;      // from 1
  std::uint32_t used_bytes = 0;  // the list at the start of a trunk; the rest is old content
};

using ReadPage = std::function<Result<Bytes>(std::uint32_t number)>;

/// Trunks and leaves, sorted by number. Fails with `corrupt`, or as `read` does.
Result<std::vector<FreePage>> read_free_pages(const ReadPage& read);

}  // namespace tripod::sqlite
