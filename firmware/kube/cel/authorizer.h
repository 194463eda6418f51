#pragma once
// The variables `authorizer` and `authorizer.requestResource`: expressions build an access check,
// and whoever evaluates them answers it.
//
//   authorizer.group('apps').resource('deployments').namespace('a').check('create').allowed()

#include <expected>
#include <string_view>

#include "firmware/kube/cel/value.h"

namespace tripod::kube::cel {

/// May the user of the request, or a service account, do that? Borrows from the Run.
struct AccessCheck {
  std::string_view account_namespace, account_name;  // empty: the user of the request
  std::string_view verb;
  std::string_view path;  // empty: it is about a resource
  std::string_view group, resource, subresource, name_space, name;
  std::string_view field_selector, label_selector;
};

struct AccessDecision {
  bool allowed = false;
  std::string_view reason;
  std::string_view error;  // why an authorizer could not be asked
};

class Authorizer {
 public:
  virtual ~Authorizer() = default;
  /// The texts outlive the Run. A failure becomes an error of the expression.
  virtual std::expected<AccessDecision, std::string_view> check(const AccessCheck& check) = 0;
};

/// The value of `authorizer`, which outlives the run.
Value of_authorizer(Run& run, Authorizer& authorizer);
/// The value of `authorizer.requestResource`: a check of `resource` that lacks only its verb.
Value of_resource_check(Run& run, Authorizer& authorizer, const AccessCheck& resource);

}  // namespace tripod::kube::cel
