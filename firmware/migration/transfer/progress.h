#pragma once
// Reports how far a transfer is, in whole lines: often to a person, and seldom to a log.

#include "firmware/admin/context.h"

namespace tripod::operations {

/// "1.2 GB of 2.0 GB (60%), 40 MB/s, 20 s left". A total that is too small is left out.
std::string describe_transfer(std::uint64_t done_bytes, std::uint64_t total_bytes,
                              std::uint64_t bytes_per_second);

class TransferProgress {
 public:
  /// `resumed_bytes` count as done, but not for the rate.
  TransferProgress(const Context& context, std::string title, std::uint64_t total_bytes,
                   std::uint64_t resumed_bytes = 0);
  void add(std::size_t bytes);

 private:
  const Context& context_;
  std::string title_;
  std::uint64_t total_bytes_;
  std::uint64_t resumed_bytes_;
  std::uint64_t moved_bytes_ = 0;
  MonotonicTime begun_;  // when the first byte moved
  MonotonicTime next_report_;
};

}  // namespace tripod::operations
