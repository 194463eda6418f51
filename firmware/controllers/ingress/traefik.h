#pragma once
// Applies config/ingress/traefik.yaml and keeps it current, or removes what was applied. It uses
// server-side apply, so fields that an owner has added stay. Pure but for the controller.

#include <span>

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

/// Marks the objects that the boards have applied.
inline constexpr std::string_view traefik_revision_annotation = "tripod.dev/ingress-revision";
/// Raise it with each change of the manifest. During an update, a board of the earlier release
/// then leaves the newer objects alone.
inline constexpr int traefik_revision = 3;

/// The owner may change this value of the manifest to "false", and the read timeouts to anything.
inline constexpr std::string_view traefik_external_names_variable =
    "TRAEFIK_PROVIDERS_KUBERNETESINGRESS_ALLOWEXTERNALNAMESERVICES";
/// Of the container `traefik`. Empty if it is not set.
std::string_view traefik_variable(const json::Value& daemon_set, std::string_view name);

struct TraefikObject {
  kube::Resource resource;
  json::Value wanted;
  json::Value stored = nullptr;  // null: it does not exist
};

/// In the order of the manifest. `classes` are the cluster's IngressClasses.
std::vector<TraefikObject> traefik_objects(std::span<const json::Value> classes);
/// Fails if any of them belongs to another installation.
Result<std::vector<TraefikObject>> traefik_objects_to_apply(std::span<const TraefikObject> objects);
std::vector<Write> traefik_removals(std::span<const TraefikObject> objects);
/// Why Traefik does not serve, or is not current. Empty if all is well.
std::string traefik_problem(std::span<const TraefikObject> objects);

class TraefikController final : public Controller {
 public:
  enum class Goal : std::uint8_t { installed, removed };

  TraefikController(Hub& hub, Goal goal);
  ~TraefikController() override;
  int workers() const override { return 1; }

 private:
  Task<kube::ApiResult<>> sync(std::string key) override;
  /// Returns the problem that remains.
  Task<kube::ApiResult<std::string>> converge();
  Task<kube::ApiResult<std::vector<TraefikObject>>> read_objects();

  Goal goal_;
  std::optional<MonotonicTime> problem_since_;
};

}  // namespace tripod::controllers
