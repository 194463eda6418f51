#pragma once
// Each API server has a Lease in kube-system by which clients can count the servers and see their
// restarts (KEP-1965). Loop thread only.

#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

/// "apiserver-" and a hash of the host's name, as kube-apiserver computes it.
std::string identity_lease_name(std::string_view hostname);

/// Renews this server's Lease and deletes the expired ones of others, until its scope is cancelled.
Task<void> run_identity_lease(const Backend* backend);

}  // namespace tripod::apiserver
