#pragma once
// What restic prints while it works (its manual, "Scripting"). Pure.

#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::operations {

/// The progress that a line of its standard output shows, without the time that has passed. So it
/// is the same for a restic that is stuck. Empty for other lines.
std::string progress_in_line(std::string_view line);

/// Collects the lines of its standard error.
class ResticErrors {
 public:
  void add(std::string_view line);
  /// How often it has said that it repeats a request.
  int retries() const { return retries_; }
  const std::string& last_retry() const { return last_retry_; }
  /// What it has complained of. It may end with success all the same.
  std::string complaints() const;
  /// `corrupt`: a check has found damage. `conflict`: the repository is locked. The other codes are
  /// those of restic.h.
  Result<> result(int exit_code) const;

 private:
  std::vector<std::string> messages_;  // the first few
  std::string last_retry_;
  int retries_ = 0;
  bool is_damaged_ = false;
  bool has_vanished_files_ = false;
  bool has_unread_files_ = false;
};

}  // namespace tripod::operations
