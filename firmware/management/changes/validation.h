#pragma once
// Checks a profile as `tripod check-config` would once it is installed. Writes nothing. Blocks.

#include "firmware/management/profile.h"
#include "platform/ini/problems.h"
#include "platform/os/board.h"

namespace tripod::management {

struct ChangeScope {
  bool keeps_data = true;
  bool on_trial = true;
};

/// `next` has the files that change.
Result<node::Config> validate(os::World world, const Layout& layout, const Profile& next,
                              ChangeScope scope);

/// What validate() finds on a board that has `base`, as far as another machine can tell. Both
/// profiles have all their files.
ini::Problems find_change_problems(os::World world, const Profile& base, const Profile& next,
                                   ChangeScope scope);

/// Whether the server would accept these settings, with these files in place of the stored ones.
Result<> check_profile(os::World world, const Profile& profile);

/// The names of the keys and files that differ, without their values.
std::vector<std::string> changed_names(BytesView old_settings, const Profile& next);

}  // namespace tripod::management
