#pragma once
// A release on a web server, as `tripod update URL` takes it.

#include "firmware/admin/boards/inventory.h"
#include "firmware/management/releases/channel.h"
#include "firmware/operations/updates/release.h"
#include "firmware/protocol/requests/updates.h"
#include "firmware/update/rollout.h"

namespace tripod::operations {

inline constexpr const char* update_source_field = "FILE|FOLDER|URL";

class SignedRelease {
 public:
  /// Fails unless its index is current, and signed by --key or by the keys of all boards that vote.
  /// For `targets` that are several minor versions behind, it is the next one that the index lists.
  static Task<Result<SignedRelease>> open(Context* context, const Cluster* cluster,
                                          const protocol::Update* request,
                                          std::vector<os::Address> targets);

  const std::string& version() const { return release_.version; }
  /// The channel's own version, if this release is only a step towards it. Otherwise it is empty.
  const std::string& later_version() const { return later_version_; }
  /// Their paths are URLs.
  std::vector<ReleaseImage> images() const;
  /// Whether any of these lacks it. Fails if it is older than one of them, or too far ahead.
  Result<bool> is_needed_by(const std::vector<update::BoardStatus>& cards) const;
  /// Unpacks only what matches the index.
  Task<Result<Bytes>> download_boot_slot(Context* context, const ReleaseImage* image) const;

 private:
  management::Channel channel_;
  boards::IndexedRelease release_;
  std::string later_version_;
};

}  // namespace tripod::operations
