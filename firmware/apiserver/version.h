#pragma once
// How the server reports its version.

#include "firmware/kube/version.h"
#include "platform/base/metrics.h"
#include "platform/json/json.h"

namespace tripod::apiserver {

/// The commit that last changed the sources of this program, in hex.
extern const std::string_view git_commit;

/// The body of /version.
json::Value version_info();

/// The same as labels of kubernetes_build_info.
void show_version(metrics::Registry& registry);

}  // namespace tripod::apiserver
