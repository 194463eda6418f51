#pragma once
// The Pod Security Standards, check by check and version by version:
// https://kubernetes.io/docs/concepts/security/pod-security-standards/
// Pure.

#include <string>

#include "firmware/kube/version.h"
#include "platform/json/json.h"

namespace tripod::apiserver::admission {

enum class Level : std::uint8_t { privileged, baseline, restricted };

/// The newest version of the standards that is known, as the N of v1.N.
inline constexpr int newest_standards = kube::minor_version;

struct Violations {
  std::string reasons;  // "host namespaces, hostPort"
  std::string details;  // "host namespaces (hostNetwork=true), hostPort (container "a" uses ...)"

  bool empty() const { return reasons.empty(); }
};

/// What a pod (or a template of pods) with that metadata and spec does that the level of that
/// version forbids.
Violations judge(Level level, int version, const json::Value& pod);

}  // namespace tripod::apiserver::admission
