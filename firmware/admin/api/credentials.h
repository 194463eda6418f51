#pragma once
// Whose cluster a command is about: an administrator's kubeconfig.

#include "firmware/admin/console.h"
#include "firmware/kube/client/config/kubeconfig.h"
#include "firmware/protocol/requests/options.h"
#include "platform/os/board.h"

namespace tripod::operations {

/// The file of --kubeconfig; without it the files that KUBECONFIG lists, merged; else admin.conf,
/// here. --context chooses the context. The result has a client certificate with its key or a
/// token, and an authority unless it says insecure-skip-tls-verify.
Result<kube::Kubeconfig> read_admin(os::World world, const protocol::CommonOptions& options,
                                    Console& console);

}  // namespace tripod::operations
