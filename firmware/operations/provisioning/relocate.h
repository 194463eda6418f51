#pragma once
// Gives the profiles of a whole cluster other addresses.

#include "firmware/admin/changes/profiles.h"

namespace tripod::operations {

/// Applies --address, --virtual-ip and the like, lists the members anew, and issues certificates.
Result<> relocate(const Context& context, Site& site, const Authorities& authorities,
                  std::string_view state, const std::optional<std::string>& address,
                  const protocol::NetworkOptions& options);

}  // namespace tripod::operations
