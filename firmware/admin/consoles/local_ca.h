#pragma once
// Brings the local CA to the boards and to the owner's folder. Only an operation with the lock
// makes one, so a cluster gets exactly one. If copies differ, the newest that is whole counts.

#include <span>

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/changes/changes.h"
#include "platform/pki/local_authority.h"

namespace tripod::operations {

using LocalCa = std::optional<pki::Authority>;

/// The newest of the boards that answer.
Task<Result<LocalCa>> fetch_local_ca(Context* context, const Cluster* cluster);
/// That of the context's home, if the home is this cluster's.
LocalCa local_ca_at_home(const Context& context);
/// The same, unless `other` is at least as new.
LocalCa newer_local_ca_at_home(const Context& context, const LocalCa& other);
/// A new one for the context's cluster.
Result<pki::Authority> make_local_ca(const Context& context, const LocalCa& replaced);
/// Writes PREFIXlocal-ca.key and PREFIXlocal-ca.crt.
Result<> write_local_ca(os::World world, const std::string& prefix, const pki::Authority& local);
/// Does nothing unless the context's home is this cluster's. What it replaces stays as NAME.old.
Result<> keep_local_ca_at_home(const Context& context, const pki::Authority& local);
/// To the boards that answer and should hold it. Goes on after a failure, and returns the first.
Task<Result<>> send_local_ca(Context* context, const Cluster* cluster, pki::Authority local);

/// Before changes are applied: the boards on which they turn on [ingress] local-names get the CA.
Task<Result<>> provide_local_ca(Context* context, const std::vector<Change>* changes);
/// Gives the home and the profiles of a backup the newest CA that any of them has.
/// `must_exist`: it makes one if there is none.
Result<> restore_local_ca(const Context& context, std::span<Profile> profiles, bool must_exist);
/// For a supervisor's monitor: the first board that signs brings the others up to date.
Task<Result<>> sync_local_ca(Context context, const Cluster* cluster, management::Layout layout,
                             std::string own_name);

}  // namespace tripod::operations
