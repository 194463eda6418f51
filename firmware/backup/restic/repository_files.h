#pragma once
// The files of a repository of restic, without the program and without the key. Their names are
// those of restic's references, sections "Repository Layout" and "REST Backend".

#include "firmware/backup/restic/restic.h"
#include "firmware/backup/sink.h"

namespace tripod::operations {

/// Restic::open() must have mounted a share. A file's name is its path in the repository. The
/// list() of a REST server fails with `unsupported`. A folder or a share blocks the loop thread.
Task<Result<std::unique_ptr<FileStore>>> open_repository_files(Context* context,
                                                               RepositoryAccess access,
                                                               https::Outgoing outgoing);
std::string pack_path(const RepositoryAccess& access, std::string_view id);

}  // namespace tripod::operations
