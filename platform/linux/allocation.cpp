#include "platform/linux/allocation.h"

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)

namespace tripod::linux_os {
void keep_freed_blocks(std::size_t /*bytes_max*/) {}
void return_kept_blocks() {}
}  // namespace tripod::linux_os

#else

#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

namespace tripod::linux_os {
namespace {

// Blocks of malloc hold one size_t and a half unit less than their distance.
constexpr std::size_t unit_bytes = 2 * sizeof(std::size_t);
constexpr std::size_t least_bytes = 3 * sizeof(std::size_t);
constexpr std::size_t classes = 128;  // 2 KiB: a coroutine with a request and its answer

struct Block {
  Block* next;
};

struct Kept {
  std::array<Block*, classes> lists{};
  std::size_t bytes = 0;
  std::size_t bytes_max = 0;
};

constinit thread_local Kept kept;

/// The smallest class whose blocks hold so much.
constexpr std::size_t class_for(std::size_t bytes) {
  return bytes <= least_bytes ? 0 : (bytes - least_bytes + unit_bytes - 1) / unit_bytes;
}

/// The largest class whose blocks fit into so much; at least the least.
constexpr std::size_t class_of(std::size_t bytes) {
  return (bytes - least_bytes) / unit_bytes;
}

constexpr std::size_t bytes_of(std::size_t size_class) {
  return least_bytes + size_class * unit_bytes;
}

/// As malloc_usable_size(), which also reads the next block's head: a miss of the cache each time.
/// (Of a block with a mapping of its own it says a word too much; those are beyond all classes.)
std::size_t room_of(const void* memory) {
  constexpr std::size_t flags = 7;
  std::size_t head = 0;
  std::memcpy(&head, static_cast<const char*>(memory) - sizeof head, sizeof head);
  return (head & ~flags) - sizeof head;
}

void* take(std::size_t bytes) {
  const std::size_t size_class = class_for(bytes);
  if (size_class < classes) {
    if (Block* block = kept.lists[size_class]; block != nullptr) {
      kept.lists[size_class] = block->next;
      __builtin_prefetch(block->next, 1);
      kept.bytes -= bytes_of(size_class);
      return block;
    }
    bytes = bytes_of(size_class);
  }
  void* fresh = std::malloc(bytes);
  if (fresh == nullptr) {
    std::fputs("out of memory\n", stderr);
    std::abort();
  }
  return fresh;
}

void give_back(void* memory, std::size_t size_class) {
  if (size_class >= classes || kept.bytes >= kept.bytes_max) {
    std::free(memory);
    return;
  }
  kept.lists[size_class] = new (memory) Block{kept.lists[size_class]};
  kept.bytes += bytes_of(size_class);
}

}  // namespace

void keep_freed_blocks(std::size_t bytes_max) {
  kept.bytes_max = bytes_max;
}

void return_kept_blocks() {
  for (Block*& list : kept.lists) {
    while (list != nullptr) std::free(std::exchange(list, list->next));
  }
  kept.bytes = 0;
}

}  // namespace tripod::linux_os

void* operator new(std::size_t bytes) {
  return tripod::linux_os::take(bytes);
}

void operator delete(void* memory) noexcept {
  if (memory != nullptr) {
    tripod::linux_os::give_back(memory,
                                tripod::linux_os::class_of(tripod::linux_os::room_of(memory)));
  }
}

void operator delete(void* memory, std::size_t bytes) noexcept {
  if (memory != nullptr) tripod::linux_os::give_back(memory, tripod::linux_os::class_for(bytes));
}

#endif
