#pragma once
// The release of Kubernetes that tripod implements. Clients decide by it which features to expect.

#include <string_view>

namespace tripod::kube {

inline constexpr int minor_version = 37;
inline constexpr std::string_view git_version = "v1.37.0+tripod";

}  // namespace tripod::kube
