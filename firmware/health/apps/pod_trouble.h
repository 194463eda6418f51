#pragma once
// Why a pod does not serve. Pure.

#include <optional>

#include "firmware/protocol/app_report.h"
#include "platform/base/time.h"

namespace tripod::health {

struct PodTrouble {
  protocol::AppTrouble trouble = {};
  std::string cause = {};
};

/// Nothing for a pod that is ready. It does not know whether the pod's node is up.
std::optional<PodTrouble> trouble_of_pod(const json::Value& pod);
/// For a pod that seems to be well: a container has been restarted after `since`.
std::optional<PodTrouble> recent_crash_of_pod(const json::Value& pod, WallTime since);

}  // namespace tripod::health
