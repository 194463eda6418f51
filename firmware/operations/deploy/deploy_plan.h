#pragma once
// What a deployment or its removal does to each object of a manifest. Pure.

#include "firmware/admin/plan.h"
#include "firmware/claims/objects/plan.h"

namespace tripod::operations {

enum class DeployAction : std::uint8_t { keep, create, change, remove, absent };

struct DeployedObject {
  json::Value object;
  objects::ServedKind kind = {};
  json::Value stored = nullptr;
  json::Value applied = nullptr;  // what the server's dry run has made of it
  DeployAction action = DeployAction::keep;

  /// "Deployment shop/web".
  std::string label() const;
  std::string identity() const { return objects::identity_of(object); }
  std::string_view action_name() const;
  bool is_written() const { return action != DeployAction::keep && action != DeployAction::absent; }
  bool is_a(std::string_view name) const { return objects::kind_name(object) == name; }
};

DeployAction choose_for_apply(const DeployedObject& each);
/// Keeps an object that holds data, and refuses one with which one of `claims` would go.
Result<DeployAction> choose_for_removal(const DeployedObject& each,
                                        std::span<const json::Value> claims);
Plan plan_deployment(std::span<const DeployedObject> manifest);

}  // namespace tripod::operations
