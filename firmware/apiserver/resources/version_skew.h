#pragma once
// Keeps objects out of a cluster as long as it has a board whose release would ignore or damage
// them. That concerns the kinds with `since` in the schema tables, and what Resource::minor_needed
// names. Boards are found by their Nodes, also while they are off, and by the records of the API
// servers that run. Loop thread only.

#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

/// Each API server keeps a record below this key while it runs.
inline constexpr std::string_view server_records_prefix = "/registry/masterleases/";
/// In that record, the server's kube::git_version. Releases up to 0.4.0 do not write it.
inline constexpr std::string_view server_version_annotation = "tripod.dev/kubernetes-version";

/// The minor version of Kubernetes that every board needs before this write; 0 if the write brings
/// nothing new. `old` is null for a new object.
int minor_needed_for(const Resource& row, const json::Value& object, const json::Value* old);

/// Fails with 409 if a board has an older version than `minor`.
Task<kube::Outcome<>> check_version_skew(const Backend* backend, const Resource* row,
                                         std::string name, int minor);

}  // namespace tripod::apiserver
