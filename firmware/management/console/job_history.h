#pragma once
// The records of the last jobs that the console has run on this board. The console adds them, and
// the supervisor serves them. Each is a file, numbered in order because the clock may jump.
// A damaged file is skipped. Calls block.

#include "firmware/management/console/console_state.h"

namespace tripod::management {

class JobHistory {
 public:
  static constexpr std::size_t jobs_max = 30;
  static constexpr std::size_t record_bytes_max = 64 << 10;

  JobHistory(os::Storage& storage, const ConsolePaths& paths)
      : storage_(storage), folder_(paths.folder() + "/history") {}

  /// Shortens a record that is too large. Adding the newest job again changes nothing.
  Result<> add(json::Value record);
  /// Newest first, without their logs and results.
  Result<json::Array> list() const;
  Result<json::Value> find(std::string_view id) const;

 private:
  /// Newest first.
  Result<std::vector<std::uint64_t>> numbers() const;
  std::string path_of(std::uint64_t number) const;
  /// Null if it is damaged.
  json::Value read(std::uint64_t number) const;

  os::Storage& storage_;
  std::string folder_;
};

}  // namespace tripod::management
