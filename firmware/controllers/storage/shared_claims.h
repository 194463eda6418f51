#pragma once
// Tells a Deployment by an event that its updates run two pods on one volume. The API server's
// warning (kube/volumes/shared_claims.h) does not reach the owner if a tool applies the manifest.

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

class SharedClaimController final : public Controller {
 public:
  explicit SharedClaimController(Hub& hub);

 private:
  /// Keys are Deployments.
  Decision reconcile(const std::string& key, WallTime now) override;

  kube::Store& deployments_;
  kube::Store& claims_;
  kube::Store& classes_;
};

}  // namespace tripod::controllers
