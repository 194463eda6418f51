#pragma once
// Keeps claims and volumes together: binding, protection, and the claims of ephemeral volumes.

#include "firmware/controllers/shell/controller.h"
#include "firmware/controllers/storage/rancher_claims.h"
#include "firmware/kube/client/store.h"

namespace tripod::controllers {

class VolumeController final : public Controller {
 public:
  VolumeController(Hub& hub, bool has_local_provisioner);
  int workers() const override { return 1; }  // two claims must not choose the same volume

 private:
  Task<kube::ApiResult<>> sync(std::string key) override;
  Decision reconcile(const std::string& key, WallTime now) override;
  Decision look_at_claim(const std::string& key, WallTime now);
  Decision look_at_volume(const std::string& key);
  Decision look_at_pod(const std::string& key);
  Decision look_at_attributes(const std::string& key);
  void on_pod(const kube::Change& change);
  void retry_unbound();

  kube::Store& claims_;
  kube::Store& volumes_;
  kube::Store& classes_;
  kube::Store& attributes_;
  kube::Store& pods_;
  kube::Store& nodes_;
  std::optional<RancherClaims> rancher_claims_;  // if the built-in provisioner runs
  RancherClaims::Choice choice_;                 // for the claim that the only worker has
};

}  // namespace tripod::controllers
