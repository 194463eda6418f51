#pragma once
// Carries out a plan of objects. Each step can be repeated after an interruption.

#include "firmware/claims/objects/object_api.h"

namespace tripod::operations::objects {

/// Every cluster has this namespace, and it rarely has quotas or policies of its own.
inline constexpr std::string_view dry_run_namespace = "kube-public";

/// A write to the result leaves the object marked as unfinished.
std::string as_unfinished(const std::string& path);

enum class NotedWarnings : std::uint8_t { of_extensions, all };

/// Tries each new object by a dry run, and marks those that the cluster refuses. An object whose
/// namespace does not exist yet is tried in kube-public.
Task<Result<>> try_objects(ObjectApi* api, const Destination* destination,
                           std::vector<PlannedObject>* plan,
                           NotedWarnings noted = NotedWarnings::of_extensions);
/// Returns the object as it is stored. If somebody else has made it meanwhile, it is left alone,
/// and its action becomes `keep`.
Task<Result<json::Value>> create_object(ObjectApi* api, PlannedObject* planned);
/// Gives it those of its owners that exist, and its saved field managers.
Task<Result<>> finish_object(ObjectApi* api, PlannedObject* planned);

}  // namespace tripod::operations::objects
