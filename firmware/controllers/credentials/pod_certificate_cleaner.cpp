#include "firmware/controllers/credentials/pod_certificate_cleaner.h"

namespace tripod::controllers {

Decision reconcile_pod_certificate_request(const json::Value& request, WallTime now) {
  constexpr std::chrono::minutes lifetime{15};
  Decision decision;
  const Duration left = time_until(kube::created_at(request).value_or(now), now) + lifetime;
  if (left > Duration::zero()) {
    decision.look_again_in(left);
  } else if (!kube::is_deleting(request)) {
    decision.writes.push_back(remove(pod_certificate_requests, request));
  }
  return decision;
}

PodCertificateRequestCleaner::PodCertificateRequestCleaner(Hub& hub)
    : Controller(hub, "podcertificaterequestcleaner", "podcertificaterequest-cleaner"),
      requests_(hub.informer(pod_certificate_requests).store()) {
  requests_.add_handler([this](const kube::Change& change) {
    if (change.now) queue().add(kube::key_of(*change.now));
  });
}

Decision PodCertificateRequestCleaner::reconcile(const std::string& key, WallTime now) {
  const kube::ObjectPtr request = requests_.get(key);
  return request ? reconcile_pod_certificate_request(*request, now) : Decision();
}

}  // namespace tripod::controllers
