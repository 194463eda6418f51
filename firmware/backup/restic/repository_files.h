#pragma once
// The files of a repository of restic, without the program and without the key. Their names are
// those of restic's references, sections "Repository Layout" and "REST Backend".

#include "firmware/backup/restic/restic.h"
#include "firmware/backup/stores/stores.h"

namespace tripod::operations {

/// For all targets but a REST server. Restic::open() must have mounted a share.
Task<Result<std::unique_ptr<BackupStore>>> open_repository_store(Context* context,
                                                                 node::BackupTarget target,
                                                                 S3Access access);
/// `repository` is the path of its URL.
std::string rest_file_path(std::string_view repository, std::string_view path);
/// The value of that header, from the text of a rest-credentials-file.
Result<std::string> rest_authorization(std::string_view credentials);

class RepositoryReader {
 public:
  /// Restic::open() must have mounted a share.
  static Task<Result<std::unique_ptr<RepositoryReader>>> open(Context* context,
                                                              RepositoryAccess access,
                                                              https::Outgoing outgoing);
  virtual ~RepositoryReader() = default;
  /// `path` is relative to the repository. Fails with `not_found` if there is no such file. For a
  /// folder or a share, it blocks the loop thread.
  virtual Task<Result<>> read(std::string path, Sink* sink) = 0;
  virtual std::string pack_path(std::string_view id) const = 0;
  /// To be awaited before it dies.
  virtual Task<void> close() = 0;
};

}  // namespace tripod::operations
