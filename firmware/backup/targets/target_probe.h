#pragma once
// Tries a backup target: connects, logs in, and writes, reads and deletes a small file. It makes no
// repository, because that would settle the passphrase.

#include "firmware/admin/boards/board.h"

namespace tripod::operations {

struct TargetFindings {
  TextList warnings = {};  // about what backups can do without, such as deleting
  bool lacks_repository = false;

  static void fields(auto& self, auto visit) {
    visit("warnings", self.warnings);
    visit("lacksRepository", self.lacks_repository);
  }
};

/// An error is explained at its SECTION.KEY. It may mount a share for this thread.
Task<Result<>> probe_target(Context* context, const Profile* profile, TargetFindings* found);

}  // namespace tripod::operations
