#pragma once
// Writes a new file from a stream, and leaves a hole for each block of zeros. Calls block.

#include <functional>

#include "platform/boards/system/files.h"

namespace tripod::boards {

class SparseWriter {
 public:
  static constexpr std::size_t block_bytes = 4096;

  static Result<SparseWriter> create(const std::string& path);
  void append(BytesView data);
  /// Returns the bytes that the file takes on the disk, or the first error.
  Result<std::uint64_t> finish();

 private:
  explicit SparseWriter(Descriptor file) : file_(std::move(file)) {}

  Descriptor file_;
  std::uint64_t size_bytes_ = 0;
  Result<> written_;
};

/// Makes a hole of each block of zeros in the largest files below `folder`, until `bytes` are
/// freed. Nothing else may use the folder. The files keep their content, times and attributes.
Result<> dig_holes(const std::string& folder, std::int64_t bytes,
                   const std::function<void()>& on_progress);

}  // namespace tripod::boards
