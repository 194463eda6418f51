#pragma once
// The ways in which a caller may act as somebody else, and the permissions that each needs. Pure.

#include <vector>

#include "firmware/apiserver/request/identity.h"
#include "firmware/apiserver/request/request_info.h"

namespace tripod::apiserver {

struct ImpersonationMode {
  /// The verb of a constrained mode, for the audit log. Empty for the verb `impersonate`.
  std::string constraint;
  /// The authorizer has to allow `requester` each of `checks`.
  Caller requester;
  std::vector<RequestInfo> checks;
  Caller result;
};

/// Those that apply to this request, the most constrained first. The last one is unconstrained.
/// `wanted` is who the Impersonate-* headers name.
std::vector<ImpersonationMode> impersonation_modes(const Caller& requester, const Caller& wanted,
                                                   const http::Headers& headers,
                                                   const RequestInfo& request);

}  // namespace tripod::apiserver
