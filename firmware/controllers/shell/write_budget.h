#pragma once
// Limits the writes of one decision in number and in bytes. A decision holds all its writes in
// memory, and users choose both how many objects an owner wants and how large each is. What does
// not fit is left to the next decision. Pure.

#include <cstddef>
#include <vector>

#include "firmware/controllers/shell/decision.h"
#include "platform/json/memory.h"

namespace tripod::controllers {

class WriteBudget {
 public:
  static constexpr std::size_t writes_max = 500;
  /// Of the parsed bodies. The write that reaches this is the last, so every decision has one.
  static constexpr std::size_t bytes_max = std::size_t{2} << 20U;

  /// Ask before the next body is built.
  bool is_spent() const { return writes_ >= writes_max || bytes_ >= bytes_max; }

  /// Appends `write` to `writes` and charges it.
  void add(std::vector<Write>& writes, Write write) {
    ++writes_;
    bytes_ += json::memory_bytes(write.body);
    writes.push_back(std::move(write));
  }

 private:
  std::size_t writes_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace tripod::controllers
