#include "platform/linux/allocation.h"

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)

namespace tripod::linux_os {
void keep_freed_blocks(std::size_t /*bytes_max*/) {}
void return_kept_blocks() {}
}  // namespace tripod::linux_os

#else

#include <malloc.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <utility>

namespace tripod::linux_os {
namespace {

// Blocks of malloc hold one size_t and a half unit less than their distance.
constexpr std::size_t unit_bytes = 2 * sizeof(std::size_t);
constexpr std::size_t least_bytes = 3 * sizeof(std::size_t);
constexpr std::size_t fine_classes = 128;  // 2 KiB: a coroutine with a request and its answer
// Beyond that in wider steps, up to 16 KiB: the text of an object, which is copied at each
// station, and the largest coroutines.
constexpr std::size_t fine_bytes_max = least_bytes + (fine_classes - 1) * unit_bytes;
constexpr std::size_t wide_unit_bytes = 128;
constexpr std::size_t classes = fine_classes + 112;

struct Block {
  Block* next;
};

/// Blocks that were given back between two clearings: several rounds of many requests.
constexpr std::size_t clearing_interval = 100'000;

struct List {
  Block* first = nullptr;
  std::uint32_t count = 0;
  std::uint32_t unused = 0;  // the lowest count since the last clearing
};

struct Kept {
  std::array<List, classes> lists{};
  std::size_t given_back = 0;  // since the last clearing
  std::size_t bytes = 0;
  std::size_t bytes_max = 0;
};

constinit thread_local Kept kept;

/// The smallest class whose blocks hold so much.
constexpr std::size_t class_for(std::size_t bytes) {
  if (bytes > fine_bytes_max) return fine_classes + (bytes - fine_bytes_max - 1) / wide_unit_bytes;
  return bytes <= least_bytes ? 0 : (bytes - least_bytes + unit_bytes - 1) / unit_bytes;
}

/// The largest class whose blocks fit into so much; at least the least.
constexpr std::size_t class_of(std::size_t bytes) {
  if (bytes > fine_bytes_max) return fine_classes - 1 + (bytes - fine_bytes_max) / wide_unit_bytes;
  return (bytes - least_bytes) / unit_bytes;
}

constexpr std::size_t bytes_of(std::size_t size_class) {
  if (size_class >= fine_classes)
    return fine_bytes_max + (size_class + 1 - fine_classes) * wide_unit_bytes;
  return least_bytes + size_class * unit_bytes;
}

static_assert([] {
  for (std::size_t bytes = least_bytes; class_for(bytes) < classes; ++bytes) {
    if (bytes_of(class_for(bytes)) < bytes || bytes_of(class_of(bytes)) > bytes) return false;
    if (class_of(bytes_of(class_for(bytes))) != class_for(bytes)) return false;
  }
  return true;
}());

void* pop(std::size_t size_class) {
  List& list = kept.lists[size_class];
  Block* block = std::exchange(list.first, list.first->next);
  __builtin_prefetch(list.first, 1);
  list.unused = std::min(list.unused, --list.count);
  kept.bytes -= bytes_of(size_class);
  return block;
}

/// Else the sizes of an earlier burst would take the room of those that are wanted now.
[[gnu::noinline]] void clear_unused() {
  kept.given_back = 0;
  for (std::size_t size_class = 0; size_class < classes; ++size_class) {
    List& list = kept.lists[size_class];
    for (std::uint32_t left = list.unused; left > 0; --left) std::free(pop(size_class));
    list.unused = list.count;
  }
}

void* take(std::size_t bytes) {
  const std::size_t size_class = class_for(bytes);
  if (size_class < classes) {
    if (kept.lists[size_class].first != nullptr) return pop(size_class);
    bytes = bytes_of(size_class);
  }
  void* fresh = std::malloc(bytes);
  if (fresh == nullptr) {
    std::fputs("out of memory\n", stderr);
    std::abort();
  }
  return fresh;
}

/// Objects that all grow a little leave hundreds of texts behind whose size nobody wants again.
bool has_room(std::size_t size_class) {
  constexpr std::uint32_t wide_count_max = 48;
  if (size_class < fine_classes) return kept.bytes < kept.bytes_max;
  return size_class < classes && kept.bytes < kept.bytes_max / 2 &&
         kept.lists[size_class].count < wide_count_max;
}

void give_back(void* memory, std::size_t size_class) {
  if (++kept.given_back == clearing_interval) clear_unused();
  if (!has_room(size_class)) {
    std::free(memory);
    return;
  }
  List& list = kept.lists[size_class];
  list.first = new (memory) Block{list.first};
  ++list.count;
  kept.bytes += bytes_of(size_class);
}

}  // namespace

void keep_freed_blocks(std::size_t bytes_max) {
  kept.bytes_max = bytes_max;
}

void return_kept_blocks() {
  for (List& list : kept.lists) list.unused = list.count;
  clear_unused();
}

}  // namespace tripod::linux_os

void* operator new(std::size_t bytes) {
  return tripod::linux_os::take(bytes);
}

void operator delete(void* memory) noexcept {
  if (memory != nullptr) {
    tripod::linux_os::give_back(memory, tripod::linux_os::class_of(malloc_usable_size(memory)));
  }
}

void operator delete(void* memory, std::size_t bytes) noexcept {
  if (memory != nullptr) tripod::linux_os::give_back(memory, tripod::linux_os::class_for(bytes));
}

#endif
