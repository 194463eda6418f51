#pragma once
// The objects of a cluster that is to be moved, written in short.

#include <string>
#include <vector>

#include "firmware/migration/check.h"

namespace tripod::migration {

struct OldCluster {
  /// `name` is "KIND[.GROUP] [NAMESPACE/]NAME", and also the uid. The others are YAML maps without
  /// their braces.
  void add(std::string_view name, std::string_view fields = {}, std::string_view metadata = {});
  /// Its pods have the label app=NAME.
  void deploy(std::string_view key, std::string_view image, std::string_view pod_spec = {},
              std::string_view metadata = {});
  /// A claim of 1Gi in the namespace shop, bound to a volume of its name.
  void claim(std::string_view name, std::string_view volume_spec, std::string_view claim_spec = {});
  /// Adds Helm's Secret, and returns the metadata of the release's objects.
  std::string release(std::string_view key, std::string_view chart_metadata);

  /// The names of the user's own objects.
  std::vector<std::string> kept() const;

  std::vector<json::Value> objects;
};

/// "SUBJECT: DETAIL" or "SUBJECT" for each use.
std::vector<std::string> uses(const Report& report, std::string_view id);
std::vector<std::string> needed_changes(const Report& report);
/// "NAME=VALUE" for each argument.
std::vector<std::string> setup_of(const Report& report);

}  // namespace tripod::migration
