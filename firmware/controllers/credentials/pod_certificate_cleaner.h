#pragma once
// Deletes PodCertificateRequests after a quarter of an hour, whether or not they were answered.

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

inline constexpr kube::Resource pod_certificate_requests{
    "certificates.k8s.io", "v1", "podcertificaterequests", "PodCertificateRequest"};

Decision reconcile_pod_certificate_request(const json::Value& request, WallTime now);

class PodCertificateRequestCleaner final : public Controller {
 public:
  explicit PodCertificateRequestCleaner(Hub& hub);
  int workers() const override { return 1; }

 private:
  Decision reconcile(const std::string& key, WallTime now) override;

  kube::Store& requests_;
};

}  // namespace tripod::controllers
