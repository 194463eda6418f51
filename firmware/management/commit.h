#pragma once
// Which source this binary was built from.

#include <string_view>

namespace tripod::management {

/// Twelve digits of the Git commit, with "-dirty" if tracked files differed from it. "unknown" if
/// the source was no Git checkout.
std::string_view source_commit();

}  // namespace tripod::management
