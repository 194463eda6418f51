#include "firmware/apiserver/auth/impersonation.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/auth/authorizer.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"

namespace tripod::apiserver {
namespace {

/// Empty unless the user is a node.
std::string_view node_named_by(std::string_view user) {
  constexpr std::string_view prefix = "system:node:";
  if (!user.starts_with(prefix)) return {};
  user.remove_prefix(prefix.size());
  return kube::check_dns1123_subdomain(user).empty() ? user : std::string_view();
}

/// The requester is a service account whose token is bound to that node, or to a pod on it.
bool runs_on(const Caller& requester, std::string_view node) {
  return parse_service_account_user(requester.user) &&
         std::ranges::any_of(requester.extra, [&](const auto& entry) {
           return entry.first == "authentication.kubernetes.io/node-name" &&
                  entry.second.size() == 1 && entry.second.front() == node;
         });
}

bool is_domain_prefixed_path(std::string_view key) {
  const std::size_t slash = key.find('/');
  if (slash == std::string_view::npos || slash + 1 == key.size()) return false;
  constexpr std::string_view path_characters =
      "abcdefghijklmnopqrstuvwxyz0123456789/-._~%!$&'()*+,;=:";
  return kube::check_dns1123_subdomain(key.substr(0, slash)).empty() &&
         key.find_first_not_of(path_characters, slash) == std::string_view::npos;
}

/// No constrained mode gives the rights of an administrator.
bool allows_constraint(const Caller& wanted) {
  return !wanted.in_group(masters_group) && !wanted.in_group("") &&
         std::ranges::all_of(wanted.extra, [](const auto& entry) {
           return is_domain_prefixed_path(entry.first) && !std::ranges::contains(entry.second, "");
         });
}

/// `unconstrained` has the checks of the identity, which a constrained mode asks with its own verb.
ImpersonationMode constrained(std::string_view name, ImpersonationMode unconstrained,
                              RequestInfo request) {
  ImpersonationMode mode = std::move(unconstrained);
  mode.constraint = std::format("impersonate:{}", name);
  for (RequestInfo& check : mode.checks) {
    check.verb = mode.constraint;
    check.group = "authentication.k8s.io";
  }
  request.verb = std::format("impersonate-on:{}:{}", name, request.verb);
  mode.checks.insert(mode.checks.begin(), std::move(request));
  return mode;
}

ImpersonationMode node_mode(std::string_view name, const ImpersonationMode& unconstrained,
                            const RequestInfo& request, std::string_view checked_name) {
  ImpersonationMode mode = constrained(name, unconstrained, request);
  mode.checks.back().resource = "nodes";
  mode.checks.back().name = checked_name;
  mode.result.groups = {"system:nodes"};
  mode.result.join_everybody();
  return mode;
}

/// The authorizer sees the same requester on every node.
ImpersonationMode associated_node_mode(const ImpersonationMode& unconstrained,
                                       const RequestInfo& request) {
  ImpersonationMode mode = node_mode("associated-node", unconstrained, request, "*");
  std::vector<std::string> keys;
  keys.reserve(mode.requester.extra.size());
  for (const auto& [key, values] : mode.requester.extra) keys.push_back(key);
  std::ranges::sort(keys);
  mode.requester.extra = {{"authentication.kubernetes.io/associated-node-keys", std::move(keys)}};
  return mode;
}

}  // namespace

std::vector<ImpersonationMode> impersonation_modes(const Caller& requester, const Caller& wanted,
                                                   const http::Headers& headers,
                                                   const RequestInfo& request) {
  ImpersonationMode unconstrained{.constraint = {},
                                  .requester = requester,
                                  .checks = needed_to_be(wanted, headers),
                                  .result = wanted};
  const bool names_only_user = unconstrained.checks.size() == 1;
  const std::string_view node = node_named_by(wanted.user);
  std::vector<ImpersonationMode> modes;
  if (!node.empty()) {
    if (names_only_user && runs_on(requester, node))
      modes.push_back(associated_node_mode(unconstrained, request));
    if (names_only_user) modes.push_back(node_mode("arbitrary-node", unconstrained, request, node));
  } else if (parse_service_account_user(wanted.user)) {
    if (names_only_user) modes.push_back(constrained("serviceaccount", unconstrained, request));
  } else if (allows_constraint(wanted)) {
    modes.push_back(constrained("user-info", unconstrained, request));
  }
  modes.push_back(std::move(unconstrained));
  return modes;
}

}  // namespace tripod::apiserver
