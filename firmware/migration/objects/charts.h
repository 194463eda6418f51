#pragma once
// Reads which Helm chart an object comes from, or installs. Pure.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::migration {

struct ChartReference {
  std::string name;
  std::string name_space = {};
  bool is_local = false;  // the user's own, whatever its name

  /// As Dependency::charts names it. Empty for a local chart.
  std::string sign() const;
};

/// Of a URL, a file or a label: "https://example.org/traefik-crd-25.0.2.tgz" is "traefik-crd".
std::string chart_name(std::string_view reference);
/// What a HelmRelease of Flux, an Application of Argo CD or a HelmChart of k3s installs.
std::vector<ChartReference> installed_charts(const json::Value& object);

/// Whether Helm stores a revision of a release in this Secret.
bool is_release_secret(const json::Value& object);
/// "namespace/name" of the release that the object is a part or a revision of, or empty.
std::string release_of(const json::Value& object);
/// Nothing if the Secret cannot be read. A chart that wraps another of its name counts as local.
std::optional<ChartReference> stored_chart(const json::Value& release_secret);

}  // namespace tripod::migration
