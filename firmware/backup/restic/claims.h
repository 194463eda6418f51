#pragma once
// The index of a backup in a repository.

#include "firmware/claims/volumes/inventory.h"

namespace tripod::operations {

struct RepositoryIndex {
  std::vector<Claim> claims = {};
  std::vector<std::string> verified_packs = {};  // that were read back after they were stored
  std::int64_t checks = 0;                       // how often a part of all data was read
  std::vector<std::string> last_good = {};  // the backups with the best snapshots of its claims

  static void fields(auto& self, auto visit) {
    visit("claims", self.claims);
    visit("verifiedPacks", self.verified_packs);
    visit("checks", self.checks);
    visit("lastGood", self.last_good);
  }
};

}  // namespace tripod::operations
