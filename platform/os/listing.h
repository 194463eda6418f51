#pragma once
// The names in a folder, and the two ways to go on without them. A folder that cannot be read is
// not an empty one, so no caller turns the error into an empty list by other means.

#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::os {

using Listing = Result<std::vector<std::string>>;

/// A folder that does not exist has no names. Every other error stays one.
inline Listing empty_if_missing(Listing listing) {
  if (!listing && listing.error() == ErrorCode::not_found) return {};
  return listing;
}

/// Only where the names inform (statistics, /sys), or where doing nothing is safe. Never for a
/// decision to erase, to forget, or to report a success.
inline std::vector<std::string> empty_on_error(Listing listing) {
  return std::move(listing).value_or(std::vector<std::string>());
}

}  // namespace tripod::os
