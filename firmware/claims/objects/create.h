#pragma once
// Carries out a plan of objects. Each step can be repeated after an interruption.

#include "firmware/claims/objects/discovery.h"

namespace tripod::operations::objects {

/// Every cluster has this namespace, and it rarely has quotas or policies of its own.
inline constexpr std::string_view dry_run_namespace = "kube-public";

/// Its writes leave an object marked as unfinished.
kube::Client as_unfinished(const kube::Client& client);

/// modify_object() for the stored form of a planned object, with an edit that cannot fail.
Task<Result<json::Value>> modify_planned(kube::Client client, const PlannedObject* planned,
                                         std::function<void(json::Value&)> edit,
                                         std::string subresource = {});

enum class NotedWarnings : std::uint8_t { of_extensions, all };

/// Tries each new object by a dry run, and marks those that the cluster refuses. An object whose
/// namespace does not exist yet is tried in kube-public. `client` should not repeat its calls.
Task<Result<>> try_objects(kube::Client client, const Destination* destination,
                           std::vector<PlannedObject>* plan,
                           NotedWarnings noted = NotedWarnings::of_extensions);
/// Returns the object as it is stored. If somebody else has made it meanwhile, it is left alone,
/// and its action becomes `keep`.
Task<Result<json::Value>> create_object(kube::Client client, PlannedObject* planned);
bool has_written_status(const json::Value& stored);
/// Gives it its planned status. A custom object keeps one that its operator has written.
Task<Result<json::Value>> restore_status(kube::Client client, const PlannedObject* planned);
/// Gives the volume of a bound claim the reclaim policy Retain, if the saved one had it.
Task<Result<>> keep_reclaim_policy(kube::Client client, json::Value claim,
                                   json::Value saved_volume);
/// Gives it those of its owners that exist, and its saved field managers.
Task<Result<>> finish_object(kube::Client client, ServedKinds* kinds, PlannedObject* planned);

}  // namespace tripod::operations::objects
