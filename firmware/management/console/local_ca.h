#pragma once
// The local CA (platform/pki/local_authority.h) among a board's files. It is a part of the profile,
// so backups, new members and the second copies get it.

#include "firmware/management/profile.h"
#include "firmware/protocol/status_report.h"
#include "platform/pki/local_authority.h"

namespace tripod::management {

/// A file that the profile lacks is empty.
pki::KeyPair local_ca_in(const Profile& profile);
void set_local_ca(Profile& profile, const pki::KeyPair& pair);
/// LocalCaStatus::id, which is no secret.
std::string local_ca_id(const pki::KeyPair& pair);
/// Without a value for a worker.
std::optional<protocol::LocalCaStatus> local_ca_status(const Profile& profile,
                                                       const node::Config& config);
/// A worker refuses it. Blocks.
Result<> store_local_ca(os::World world, const Layout& layout, const pki::KeyPair& pair);

}  // namespace tripod::management
