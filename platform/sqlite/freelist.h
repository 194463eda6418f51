#pragma once
// Reads the freelist of a database (sqlite.org/fileformat2.html, "The Freelist"). It is a chain of
// trunk pages, which list the leaf pages. The content of a leaf page has no meaning.

#include <cstdint>
#include <functional>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::sqlite {

using Page = std::uint32_t;  // from 1
using ReadPage = std::function<Result<Bytes>(Page)>;

/// The leaves of the first `trunks_max` trunks, sorted. Fails with `corrupt`, or as `read` does.
Result<std::vector<Page>> read_free_pages(const ReadPage& read, std::size_t trunks_max);

}  // namespace tripod::sqlite
