#pragma once
// What the pages show of one pod: its containers, its events and the end of a log.

#include "firmware/admin/context.h"

namespace tripod::operations {

inline constexpr std::string_view pod_details_path = "/api/pods/";

/// After that prefix, `path` has NAMESPACE/POD, and for a log also /CONTAINER/current or
/// /CONTAINER/previous.
Task<Result<json::Value>> load_pod_details(Session session, std::string path);

}  // namespace tripod::operations
