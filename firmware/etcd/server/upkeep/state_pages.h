#pragma once
// Checks the pages of a running member's state.db on the disk against their checksums in memory.
// It bypasses SQLite, which loses its open transaction when it reads a damaged page.
//
// Lives on the loop thread.

#include "firmware/etcd/server/ground.h"
#include "firmware/etcd/server/upkeep/housekeeper.h"

namespace tripod::etcd {

class StatePages {
 public:
  StatePages(Ground& ground, const Housekeeper& housekeeper)
      : ground_(ground), housekeeper_(housekeeper) {}

  struct Pace {
    Duration pause = {};    // before each 128 KiB
    bool rewrites = false;  // a damaged page, if the kernel still has a good copy
  };
  /// Returns how many pages it has rewritten. Fails with `corrupt` at any other damaged page.
  Task<Result<std::size_t>> check(Pace pace);

 private:
  Ground& ground_;
  const Housekeeper& housekeeper_;
  std::unique_ptr<os::UncachedFile> file_;    // kept open for the sake of SQLite's locks
  std::weak_ptr<sqlite::ScratchWal> opened_;  // expires when a snapshot replaces the file
};

}  // namespace tripod::etcd
