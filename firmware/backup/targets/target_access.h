#pragma once
// Where a target is and how it is opened, by the flags of a command and the cluster's settings.

#include "firmware/backup/restic/restic.h"
#include "firmware/backup/stores/stores.h"

namespace tripod::operations {

struct TargetAccess {
  std::string target;
  S3Access s3 = {.region = "us-east-1"};
  RepositoryAccess repository = {};
  std::optional<Profile> settings = {};  // of the first board that has a target
  std::string own_prefix = {};           // of the cluster's backups
  std::string smb_credentials = {};      // the text of the file, for a target smb://

  bool is_repository() const { return target.starts_with(node::restic_scheme); }
};

/// An empty `argument` means the target of `cluster`, which may otherwise be null.
Task<Result<TargetAccess>> find_target_access(Context* context, std::string argument,
                                              const Cluster* cluster,
                                              const protocol::TargetOptions* options);
/// Fails for a flag about a kind of target that `target` is not.
Result<> check_target_options(const protocol::TargetOptions& options, const std::string& target);
/// Fails unless the target in `profile` is a repository.
Result<RepositoryAccess> repository_access_of(const Profile& profile);

}  // namespace tripod::operations
