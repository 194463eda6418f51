#pragma once
// Which kinds and objects an export takes. Pure.

#include <map>
#include <span>

#include "firmware/claims/objects/plan.h"

namespace tripod::operations::exporting {

/// The kinds that store objects, by "deployments.apps". `resource_lists` are discovery's, with the
/// preferred version of each group first. Custom kinds get their storage version if it is served,
/// because that needs no conversion webhook.
std::map<std::string, objects::ServedKind> select_kinds(std::span<const json::Value> resource_lists,
                                                        std::span<const json::Value> definitions);

/// Keeps the objects of those namespaces, and the cluster-wide ones that belong to them. Others
/// would do harm on their own, such as a webhook whose server is not saved.
void select_namespaces(std::vector<json::Value>& all, std::span<const std::string> namespaces);

/// Keeps also the left-out objects from which the replaced components and tripod's settings
/// are derived, but none of their Secrets.
void select_namespaces_with_components(std::vector<json::Value>& all,
                                       std::span<const std::string> namespaces);

/// A sentence that counts the user's own workloads and claims, and names their namespaces.
std::string describe_contents(std::span<const json::Value> saved);

/// What a claim's files take, from its entry in a kubelet's summary. Nothing if the entry is about
/// a file system that the claim shares with others.
std::optional<std::int64_t> used_bytes_of(const json::Value& stats, std::int64_t capacity_bytes);

}  // namespace tripod::operations::exporting
