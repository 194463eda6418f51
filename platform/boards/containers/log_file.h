#pragma once
// The file of a container's log, and the few before it that were full. What the disk does not take
// is lost; the container goes on.

#include <string>

#include "platform/base/time.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

class LogFile {
 public:
  static constexpr std::uint64_t bytes_max = 10 * 1024 * 1024;
  static constexpr std::size_t files_max = 5;

  /// Goes on with the file if it is there.
  static Result<LogFile> open(std::string path);

  void append(BytesView lines, WallTime now);
  const std::string& path() const { return path_; }

 private:
  LogFile(std::string path, Descriptor file, std::uint64_t size)
      : path_(std::move(path)), file_(std::move(file)), size_(size) {}
  void begin_next(WallTime now);

  std::string path_;
  Descriptor file_;
  std::uint64_t size_;
  WallTime rotated_at_{};  // in the name of the newest full file
};

}  // namespace tripod::boards
