#pragma once
// Whether a claim can change from local-path to replicated, and what its owner has to know. Pure.

#include <map>

#include "firmware/admin/plan.h"
#include "firmware/apps/model/workloads.h"
#include "firmware/health/problem.h"
#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::operations {

struct ClassChangeFacts {
  json::Value claim = {};
  std::string board = {};  // that has its folder
  std::uint64_t used_bytes = 0;
  std::uint64_t files = 0;
  /// Of the boards that are ready and can hold copies: what volumes may still take.
  std::map<std::string, std::uint64_t> spare_bytes = {};
  json::Array pods = {};  // that use it
  json::Array nodes = {};
  bool has_spare_vote = true;
};

struct ClassChangePlan {
  std::uint64_t size_bytes = 0;
  Plan plan = {};
};

/// "5Gi".
std::string volume_size_text(std::uint64_t bytes);
/// Rounded up to a size that a volume can have.
Result<std::uint64_t> parse_volume_size(const std::string& text);
/// A volume of this size takes the files, and is then less than 90 % full.
std::uint64_t smallest_volume_for(std::uint64_t used_bytes, std::uint64_t files);

/// Fails with `unavailable` for what a board that has just started may mend.
Result<ClassChangePlan> plan_class_change(const ClassChangeFacts& facts,
                                          std::optional<std::uint64_t> size_bytes);

/// Fails if the controller of a running pod of the claim could not replace it.
Result<> check_successors(const std::vector<apps::Workload>& workloads, const json::Value& claim);
/// Fails if a controller has yet to make a pod that uses the claim.
Result<> check_no_pod_is_missing(const std::vector<apps::Workload>& workloads,
                                 const json::Value& claim);

struct ManifestAdvice {
  std::vector<std::string> sentences = {};
  std::vector<health::Remedy> remedies = {};
};
/// What to change in the chart or manifest of a claim, which is given as it is after the change.
/// `stateful_sets`: the list of its namespace. `classes`: the list of StorageClasses.
ManifestAdvice manifest_advice(const json::Value& claim, const json::Value& stateful_sets,
                               const json::Value& classes);

}  // namespace tripod::operations
