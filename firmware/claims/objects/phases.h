#pragma once
// The plan by which saved objects come back, whatever their source. README.md has the reasons for
// its order. Pure.

#include <map>
#include <set>

#include "firmware/claims/objects/plan.h"

namespace tripod::operations::objects {

enum class Phase : std::uint8_t {
  definitions,
  configuration,
  claims,
  extensions,
  injector_servers,
  injectors,
  owned_workloads,
  workloads,
  webhooks,
  converted,
  restrictions,
};

/// It points into itself, so it must not be copied.
struct ObjectPlan {
  std::vector<PlannedObject> objects;
  std::map<Phase, std::vector<PlannedObject*>> phases;  // the objects to create
  std::set<std::string> converted_kinds;                // they have a conversion webhook
  /// The claims of each custom object whose operator may be running.
  std::map<PlannedObject*, std::vector<PlannedObject*>> handovers;
  std::vector<std::string> warnings;
  std::vector<std::string> obstacles;  // besides the refused objects
  bool is_copy = false;                // the saved objects may still exist, in another namespace

  /// Null if it has no such object. `key` is "namespace/name", or a name.
  PlannedObject* find(std::string_view kind, std::string_view key);
  /// With any, nothing may be changed. `title_of` names an object.
  std::vector<std::string> all_obstacles(std::string (*title_of)(const json::Value&)) const;
};

/// Fills in `phases`, `converted_kinds` and `handovers`, and the status of custom objects. It
/// begins anew at each call.
void assign_phases(ObjectPlan& plan, const Destination& destination);

}  // namespace tripod::operations::objects
