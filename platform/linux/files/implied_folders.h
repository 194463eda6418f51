#pragma once
// Folders that a layer has only because it has entries in them. They keep the mode and the owner
// that they have in the layers below: "tmp/x" leaves /tmp writable for all. Images share layers, so
// this is settled in each overlay and not in the layer. Calls block.

#include <set>

#include "platform/os/file_trees.h"

namespace tripod::linux_os {

class ImpliedFolders {
 public:
  /// Paths are relative to the tree. Of very many, the longest are forgotten.
  void add(const std::string& path);
  void remove(const std::string& path) { paths_.erase({path.size(), path}); }
  /// As an extended attribute of the tree's root, which takes the rights of root.
  void save(int root) const;

 private:
  std::set<std::pair<std::size_t, std::string>> paths_;  // the shortest first
};

/// In an overlay that has just been mounted.
void restore_implied_folders(const os::Overlay& overlay);

}  // namespace tripod::linux_os
