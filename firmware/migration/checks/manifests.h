#pragma once
// Reads a repository's files without rendering anything. Pure.

#include "firmware/migration/checks/findings.h"
#include "firmware/migration/objects/charts.h"

namespace tripod::migration {

struct Manifests {
  std::vector<json::Value> objects;
  std::vector<std::string> files;  // of each object
  /// Documents that are no objects, such as a chart's values, and the plain lines of templates.
  std::vector<std::pair<Subject, json::Value>> values;
  /// Those that a Chart.yaml, a kustomization or a helmfile names.
  std::vector<std::pair<Subject, ChartReference>> charts;
};

/// Records in `findings` what cannot be checked, and what scripts install on the hosts.
Manifests read_manifests(std::span<const ManifestFile> files, Findings& findings);

}  // namespace tripod::migration
