#include "firmware/kube/structural/api_approval.h"

#include <format>

#include "firmware/kube/names.h"
#include "firmware/kube/object.h"

namespace tripod::kube {

bool is_protected_group(std::string_view group) {
  return group == "k8s.io" || group.ends_with(".k8s.io") || group == "kubernetes.io" ||
         group.ends_with(".kubernetes.io");
}

Approval approval_of(const json::Value& definition) {
  using State = Approval::State;
  const std::string_view found = annotation(definition, approval_annotation);
  if (found.starts_with("unapproved"))
    return {State::unapproved, std::format("not approved: {}", go_quote(found))};
  if (found.contains("://") && !found.starts_with(':') && !found.ends_with("://"))
    return {State::approved, std::format("approved in {}", found)};
  return {found.empty() ? State::missing : State::invalid,
          std::format(
              "protected groups must have approval annotation {}{}, see "
              "https://github.com/kubernetes/enhancements/pull/1111",
              go_quote(approval_annotation),
              found.empty() ? "" : " with either a URL or a reason starting with \"unapproved\"")};
}

}  // namespace tripod::kube
