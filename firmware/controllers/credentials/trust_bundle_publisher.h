#pragma once
// Publishes the CAs by which pods verify the API server as the ClusterTrustBundle of the signer
// kubernetes.io/kube-apiserver-serving. Its name ends with a hash of them.

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

/// `published`: all bundles of that signer. The others go only after the right one is there.
Decision reconcile_serving_bundle(const std::vector<kube::ObjectPtr>& published,
                                  std::string_view root_ca_pem);

class TrustBundlePublisher final : public Controller {
 public:
  TrustBundlePublisher(Hub& hub, std::string root_ca_pem);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;

  std::string root_ca_pem_;
  kube::Store& bundles_;
};

}  // namespace tripod::controllers
