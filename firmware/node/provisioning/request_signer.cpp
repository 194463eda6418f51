#include "firmware/node/provisioning/request_signer.h"

namespace tripod::node {

Result<RequestSigner::Facts> RequestSigner::read(const std::string& request) {
  pki::RequestFacts facts = TRY(pki::describe_request(request));
  return Facts{std::move(facts.common_name), std::move(facts.organizations),
               std::move(facts.names)};
}

Result<std::string> RequestSigner::sign(const std::string& request, const Facts& facts, bool server,
                                        std::chrono::seconds lifetime, WallTime now) {
  if (facts.organizations.size() > 1) {
    return fail(ErrorCode::unsupported,
                "the request names several organizations: expected at most one");
  }
  return authority_.sign(
      request,
      {.common_name = facts.common_name,
       .organization = facts.organizations.empty() ? "" : facts.organizations.front(),
       .names = facts.names,
       .server = server,
       .client = !server,
       .lifetime = lifetime,
       .any_key = true,
       .backdating = std::chrono::minutes(5)},  // as kube-controller-manager
      now, entropy_);
}

}  // namespace tripod::node
