#pragma once
// Finds a cluster's address ranges and its domain. The API has no field for most of them. Pure.

#include <span>
#include <string>
#include <vector>

#include "firmware/kube/values/cidr.h"
#include "firmware/migration/check.h"
#include "firmware/migration/objects/inventory.h"

namespace tripod::migration {

inline constexpr std::string_view pod_range_argument = "controller-manager.cluster-cidr";
inline constexpr std::string_view default_pod_range = "10.244.0.0/16";
inline constexpr std::string_view service_range_argument = "--service-cidr";
inline constexpr std::string_view default_service_range = "10.96.0.0/16";

/// Each is empty if it is not known, or if tripod's default is the same.
struct ClusterRanges {
  std::vector<kube::Cidr> pods = {};
  std::vector<kube::Cidr> services = {};
  std::string domain = {};
};

ClusterRanges ranges_of_cluster(const Inventory& objects);
/// k3s's ranges, unless a file names others.
ClusterRanges ranges_of_manifests(std::span<const ManifestFile> files);

std::string range_text(const kube::Cidr& range);
/// The runs of letters, digits and the characters of `joining`.
std::vector<std::string_view> words_of(std::string_view text, std::string_view joining);

}  // namespace tripod::migration
