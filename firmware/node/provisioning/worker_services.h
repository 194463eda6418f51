#pragma once
// The routes about workers, beside those of kube/bootstrap/board_services.h. Administrators may
// use all of them. A worker may use `check` and `sign` for itself, while it is registered.

#include "firmware/kube/bootstrap/board_services.h"

namespace tripod::node::worker_services {

/// -> {"workers": [BoardRecord, ...]}
inline constexpr kube::BoardService list{"GET", "/tripod/v1/workers"};
/// {"address": IP} -> {}
inline constexpr kube::BoardService add{"PUT", "/tripod/v1/workers/*"};
/// -> {"clusterID": ..., "address": IP}, or 404 with the reason below
inline constexpr kube::BoardService check{"GET", "/tripod/v1/workers/*"};
/// As board_services::sign, for the use "worker" or "kubelet".
inline constexpr kube::BoardService sign{"POST", "/tripod/v1/workers/*/certificates"};

inline constexpr std::string_view not_registered_reason = "NotAWorker";

}  // namespace tripod::node::worker_services
