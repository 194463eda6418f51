#pragma once
// A folder that one process works in at a time. The lock ends with the process. Calls block.

#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/linux/descriptor.h"

namespace tripod::linux_os {

class LockedFolder {
 public:
  /// Fails with `conflict` if another process has it.
  static Result<LockedFolder> open(const std::string& path);

  /// Whether its mode admits only its owner.
  bool is_private() const;
  /// False if it is another user's, or if its file system does not keep modes.
  bool make_private() const;
  /// All but the folders below `subfolder`, sorted, with paths that begin with `subfolder`.
  Result<std::vector<std::string>> list_files(const std::string& subfolder) const;
  /// It follows no symbolic link. The subfolder may be missing.
  Result<> remove_tree(const std::string& subfolder) const;
  /// All that was written to its file system survives a power cut on return.
  Result<> sync() const;

 private:
  LockedFolder(std::string path, Descriptor folder)
      : path_(std::move(path)), folder_(std::move(folder)) {}

  std::string path_;
  Descriptor folder_;
};

}  // namespace tripod::linux_os
