#pragma once
// Memory for the few documents of one short piece of work: taken from one block, so that they lie
// side by side and cost nothing to give back. What does not fit takes memory of its own, so unlike
// an Arena it stays small however often they change. Copies of a document lie where it lies: it
// outlives all of them. One thread at a time.

#include <functional>
#include <memory>

#include "platform/json/json.h"

namespace tripod::json {

class Workspace final : public boost::json::memory_resource {
 public:
  static constexpr std::size_t block_bytes = 48 * 1024;

 private:
  void* do_allocate(std::size_t bytes, std::size_t alignment) override {
    const std::size_t begin = (used_ + alignment - 1) & ~(alignment - 1);
    if (begin >= block_bytes || bytes > block_bytes - begin) return ::operator new(bytes);
    used_ = begin + bytes;
    return &block_[begin];
  }
  void do_deallocate(void* memory, std::size_t /*bytes*/, std::size_t /*alignment*/) override {
    const std::less<const void*> before;
    if (before(memory, block_.get()) || !before(memory, block_.get() + block_bytes))
      ::operator delete(memory);
  }
  bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }

  std::unique_ptr<char[]> block_ = std::make_unique_for_overwrite<char[]>(block_bytes);
  std::size_t used_ = 0;
};

}  // namespace tripod::json
