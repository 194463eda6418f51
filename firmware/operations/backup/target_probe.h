#pragma once
// Tries a backup target: connects, logs in, and writes, reads and deletes a small file. It makes no
// repository, because that would settle the passphrase.

#include "firmware/operations/client/board.h"

namespace tripod::operations {

/// An error is explained at its SECTION.KEY. What backups can
/// do without, such as deleting, is only a warning. It may mount a share for this thread.
Task<Result<>> probe_target(Context* context, const Profile* profile, TextList* warnings);

}  // namespace tripod::operations
