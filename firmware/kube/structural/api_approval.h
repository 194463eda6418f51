#pragma once
// A CustomResourceDefinition in a group of the Kubernetes project needs an annotation that says who
// has approved it. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "platform/json/json.h"

namespace tripod::kube {

inline constexpr std::string_view approval_annotation = "api-approved.kubernetes.io";

bool is_protected_group(std::string_view group);

struct Approval {
  enum class State : std::uint8_t { missing, invalid, unapproved, approved };
  State state = State::missing;
  std::string message;
};
Approval approval_of(const json::Value& definition);

}  // namespace tripod::kube
