#pragma once
// Does for the Traefik of config/ingress/traefik.yaml what a static manifest cannot, whoever has
// applied it. It watches nothing more until that DaemonSet asks for it by an annotation.
//
// - Traefik's provider for its own kinds serves nothing, and keeps logging errors, unless all of
//   them are defined. So the provider is on only then, and an incomplete set is completed.
// - The manifest sends requests to cluster IPs. Services that have none, or that want sticky
//   cookies, get the annotation that makes Traefik use their endpoints.

#include <optional>
#include <set>

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

class TraefikAdapter final : public Controller {
 public:
  explicit TraefikAdapter(Hub& hub);
  Task<void> tick() override;
  int workers() const override { return 1; }

 private:
  Task<kube::ApiResult<>> sync(std::string key) override;
  void watch();
  Task<kube::ApiResult<>> sync_kinds(kube::ObjectPtr daemon_set);
  /// A poll reads only the routes of Gateway API, which are not watched.
  Task<kube::ApiResult<>> sync_backends(bool is_poll);
  /// Those of `direct_services_` that objects of this kind route to, and that lack `annotation`.
  Task<kube::ApiResult<std::set<std::string>>> unannotated_backends(kube::Resource routes,
                                                                    std::string annotation);

  kube::Store& daemon_sets_;
  kube::Store& services_;
  async::Signal is_wanted_;
  std::optional<kube::Informer> definitions_;  // only their metadata
  std::optional<kube::Informer> ingresses_;    // likewise
  MonotonicTime definitions_changed_at_;
  std::set<std::string> direct_services_;  // the keys of those that are headless or sticky
};

}  // namespace tripod::controllers
