#pragma once
// `tripod export --check`: what a move to tripod means for a cluster or for its manifests. Pure.

#include <map>
#include <span>
#include <string>

#include "firmware/migration/report.h"

namespace tripod::migration {

/// The bytes that the files of claims take, by "namespace/name", as far as they are known.
using ClaimUsage = std::map<std::string, std::int64_t, std::less<>>;

/// `objects` are all of a cluster, as the API gave them and with apiVersion and kind.
Report check_cluster(std::span<const json::Value> objects, const ClaimUsage& usage = {});

struct ManifestFile {
  std::string path;  // with slashes, as the report shows it
  std::string text;
};

/// Whether check_manifests() reads a file of that name.
bool is_checked_file(std::string_view path);
Report check_manifests(std::span<const ManifestFile> files);

}  // namespace tripod::migration
