// Kubernetes' authz library: each function adds one part to an access check, and check() asks.

#include <algorithm>

#include "firmware/kube/cel/authorizer.h"
#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

using Arguments = std::span<const Value>;

/// What the values of the authorizer and of the three kinds of checks hold.
struct Draft {
  Authorizer* authorizer;
  AccessCheck check;
};

template <std::string_view AccessCheck::* part, Kind result = Kind::resource_check>
Value with(Run& run, Arguments a) {
  Draft draft = a[0].as<Draft>();
  draft.check.*part = a[1].text();
  return run.opaque(result, draft);
}

Value with_path(Run& run, Arguments a) {
  if (trim(a[1].text()).empty()) return run.fail("path must not be empty");
  return with<&AccessCheck::path, Kind::path_check>(run, a);
}

Value with_resource(Run& run, Arguments a) {
  if (trim(a[1].text()).empty()) return run.fail("resource must not be empty");
  return with<&AccessCheck::resource>(run, a);
}

Value with_account(Run& run, Arguments a) {
  if (!check_dns1123_subdomain(a[2].text()).empty())
    return run.fail("Invalid service account name");
  if (!check_dns1123_label(a[1].text()).empty())
    return run.fail("Invalid service account namespace");
  Draft draft = a[0].as<Draft>();
  draft.check.account_namespace = a[1].text();
  draft.check.account_name = a[2].text();
  return run.opaque(Kind::authorizer, draft);
}

Value check(Run& run, Arguments a) {
  Draft draft = a[0].as<Draft>();
  draft.check.verb = a[1].text();
  const auto decision = draft.authorizer->check(draft.check);
  return decision ? run.opaque(Kind::decision, *decision) : run.fail(decision.error());
}

Value is_allowed(Run& /*run*/, Arguments a) {
  return of_bool(a[0].as<AccessDecision>().allowed);
}
Value has_errored(Run& /*run*/, Arguments a) {
  return of_bool(!a[0].as<AccessDecision>().error.empty());
}
template <std::string_view AccessDecision::* part>
Value part_of_decision(Run& /*run*/, Arguments a) {
  return of_text(a[0].as<AccessDecision>().*part);
}

constexpr Function table[] = {
    {"path", ".Zs:P", with_path},
    {"group", ".Zs:G", with<&AccessCheck::group, Kind::group_check>},
    {"serviceAccount", ".Zss:Z", with_account},
    {"resource", ".Gs:R", with_resource},
    {"subresource", ".Rs:R", with<&AccessCheck::subresource>},
    {"namespace", ".Rs:R", with<&AccessCheck::name_space>},
    {"name", ".Rs:R", with<&AccessCheck::name>},
    {"fieldSelector", ".Rs:R", with<&AccessCheck::field_selector>, Cost::selector},
    {"labelSelector", ".Rs:R", with<&AccessCheck::label_selector>, Cost::selector},
    {"check", ".Ps:E .Rs:E", check, Cost::check},
    {"allowed", ".E:b", is_allowed},
    {"reason", ".E:s", part_of_decision<&AccessDecision::reason>},
    {"errored", ".E:b", has_errored},
    {"error", ".E:s", part_of_decision<&AccessDecision::error>},
};

}  // namespace

Value of_authorizer(Run& run, Authorizer& authorizer) {
  return run.opaque(Kind::authorizer, Draft{&authorizer, {}});
}

Value of_resource_check(Run& run, Authorizer& authorizer, const AccessCheck& resource) {
  return run.opaque(Kind::resource_check, Draft{&authorizer, resource});
}

std::uint64_t selector_cost(std::uint64_t characters) {
  // A list, the reading, and a requirement with a list of values for every two characters.
  constexpr std::uint64_t list_cost = 10, requirement_cost = 50;
  characters = std::min<std::uint64_t>(characters, UINT64_MAX / requirement_cost);
  return list_cost + (characters + 9) / 10 + (characters + 1) / 2 * requirement_cost;
}

std::span<const Function> authorization() {
  return table;
}

}  // namespace tripod::kube::cel
