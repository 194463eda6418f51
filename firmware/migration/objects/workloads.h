#pragma once
// Reads what objects are, and what workloads run and refer to. An object may have any shape,
// because no server has validated a manifest. Pure.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firmware/claims/objects/workloads.h"
#include "platform/json/json.h"

namespace tripod::migration {

using operations::objects::defined_kind;
using operations::objects::is_made_by_workload;
using operations::objects::ordinal_of_claim;
using operations::objects::pod_of;

/// What stands before and after the first separator. Without one, the second part is empty.
std::pair<std::string_view, std::string_view> cut(std::string_view text, char separator);

/// "Deployment.apps", or "Secret".
std::string group_kind_of(const json::Value& object);
/// "Deployment.apps/shop/web", or "Namespace//shop".
std::string object_id(std::string_view group_kind, std::string_view name_space,
                      std::string_view name);
std::string object_id(const json::Value& object);

/// Whether the workload's pods have all these labels. No labels select nothing.
bool selects(const json::Object* labels, const json::Value& workload);
/// The image's name without tag and digest.
std::string_view repository_of(std::string_view image);
/// The repositories of a workload's containers, without the init containers.
std::vector<std::string_view> images_of(const json::Value& workload);
/// The ids of the objects that a workload, a binding or an Ingress cannot do without.
std::vector<std::string> required_ids(const json::Value& object);

}  // namespace tripod::migration
