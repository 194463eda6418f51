#pragma once
// operator new and delete of programs that link this folder. A burst of requests takes and frees
// hundreds of blocks of each size, most of them for coroutines; glibc keeps seven of a size for a
// thread and merges and splits the others. This keeps more, in lists by size. Blocks are malloc's
// own, so any thread may give them back. With sanitizers it is left out.

#include <cstddef>

namespace tripod::linux_os {

/// This thread keeps freed blocks for its next ones, up to so much; without this call, none.
void keep_freed_blocks(std::size_t bytes_max);
/// Gives what this thread keeps back to malloc.
void return_kept_blocks();

}  // namespace tripod::linux_os
