#pragma once
// The console has no owner's folder. It makes what operations need from its own board's keys.

#include "firmware/console/local_board.h"
#include "firmware/operations/status/dashboard/cluster_poller.h"
#include "platform/archive/small_tar.h"

namespace tripod::console {

/// With the last good settings, if the present ones are broken. Blocks.
management::Profile own_profile(const LocalBoard& board);
/// Gives `context` an administrator's certificate and the cluster's address. It needs no quorum.
/// With a `poller`, it does not wait for dead boards.
Task<Result<operations::Cluster>> log_in_on_board(Context* context, const LocalBoard* board,
                                                  operations::ClusterPoller* poller = nullptr);
/// Changes with all that outdates such a login: the password, the CAs and the addresses. Blocks.
std::string login_id_of(const LocalBoard& board);
/// A new one for `user`, with the server of `context`.
Result<std::string> admin_kubeconfig(Context context, const LocalBoard& board,
                                     const std::string& user);

/// A recovery kit has the folders of all boards that answer; a job only that of its own board.
enum class OwnerFiles : std::uint8_t { for_job, recovery_kit };
/// The files of a folder that commands take as --dir.
Task<Result<archive::Files>> owner_files(Context* context, const LocalBoard* board,
                                         const operations::Cluster* cluster, OwnerFiles purpose);

}  // namespace tripod::console
