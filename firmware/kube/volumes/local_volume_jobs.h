#pragma once
// How the controller of local volumes has a node create or delete a volume's directory: by a pod in
// kube-system with one hostPath volume and one of these annotations, whose value is the key of the
// claim. A node of ours starts no container for it, and answers with the pod's status.reason.

#include <string_view>

namespace tripod::kube::local_volume_jobs {

inline constexpr std::string_view provisioner = "tripod.dev/local";
inline constexpr std::string_view name_space = "kube-system";
inline constexpr std::string_view create_annotation = "tripod.dev/claim";
inline constexpr std::string_view delete_annotation = "tripod.dev/deleted-claim";
/// Beside create_annotation: the directory on that node which the new one is a copy of.
inline constexpr std::string_view source_annotation = "tripod.dev/clone-of";
inline constexpr std::string_view cloned_reason = "VolumeCloned";
inline constexpr std::string_view created_reason = "VolumeCreated";
inline constexpr std::string_view deleted_reason = "VolumeDeleted";

}  // namespace tripod::kube::local_volume_jobs
