#pragma once
// The part of a status that follows from the board's settings and keys. Idle boards ask each other
// for their status, and parsing these files is most of the work.

#include "firmware/management/profile.h"

namespace tripod::management {

struct ProfileSummary {
  Profile profile = {};
  /// The last good settings if the current ones have a problem. Empty on a blank board.
  std::optional<node::Config> config = {};
  std::string settings_problem = {};
  std::vector<protocol::CertificateStatus> certificates = {};
  std::optional<protocol::LocalCaStatus> local_ca = {};
  bool is_rotating = false;
  std::optional<std::vector<protocol::SettingDigest>> shared_settings = {};
};

class ProfileCache {
 public:
  /// Reads all files each time, and parses them only if they have changed. The result is valid
  /// until the next call. Blocks.
  const ProfileSummary& read(os::Storage& storage, const Layout& layout);

 private:
  bool is_current(os::Storage& storage) const;

  ProfileSummary summary_;
};

}  // namespace tripod::management
