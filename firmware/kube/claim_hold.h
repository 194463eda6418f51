#pragma once
// While a claim has this annotation, the scheduler places no pod that uses it. The value is the
// time at which the volume controller removes it, so that pods start again if its holder has died.

#include <string_view>

namespace tripod::kube {

inline constexpr std::string_view held_until_annotation = "tripod.dev/held-until";

}  // namespace tripod::kube
