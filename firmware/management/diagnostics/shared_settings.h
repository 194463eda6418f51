#pragma once
// The settings that all boards of a cluster should have alike. Pure.

#include "firmware/management/profile.h"

namespace tripod::management {

/// `name`: "section.key".
bool is_shared_setting(std::string_view name);
/// Those that are not at their defaults.
std::vector<protocol::SettingDigest> shared_settings(const Profile& profile,
                                                     const node::Config& config);

}  // namespace tripod::management
