#pragma once
// Who may come in at a kubelet's door, as the API server says it: by a certificate of the cluster
// or by a token (TokenReview), with the right to do so with this node (SubjectAccessReview).
// Answers count for a while. Loop thread only.

#include <map>

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

class DoorAccess {
 public:
  /// `api` and `clock` outlive it.
  DoorAccess(kube::Client& api, os::Clock& clock, std::string node_name)
      : api_(api), clock_(clock), node_name_(std::move(node_name)) {}
  explicit DoorAccess(Commons& commons)
      : DoorAccess(commons.api, commons.world.clock, commons.options.node_name) {}

  /// 200, or the status that refuses: 401 for nobody known, 403 for who has not the right.
  Task<int> judge(const http::Exchange* exchange);

 private:
  struct Answer {
    int status = 0;
    MonotonicTime until{};
  };
  /// The caller as the spec of a SubjectAccessReview has it; null when the token is not valid.
  Task<kube::ApiResult<json::Value>> identify(const os::PeerCertificate* certificate,
                                              std::string token);
  Task<kube::ApiResult<bool>> may(json::Value caller, std::string verb, std::string part);

  kube::Client& api_;
  os::Clock& clock_;
  std::string node_name_;
  std::map<Bytes, Answer> answers_;  // by a hash of the credentials and the request
};

/// The subresource of the Node that a request needs the right to, such as "metrics". Pure.
std::string_view part_of_node(std::string_view path);

}  // namespace tripod::kubelet
