#include "firmware/apiserver/resources/router.h"

#include <algorithm>

#include "firmware/apiserver/resources/dispatch.h"
#include "platform/base/check.h"

namespace tripod::apiserver {

namespace {

using Verbs = std::span<const std::string_view>;

bool has(Verbs verbs, std::string_view verb) {
  return std::ranges::contains(verbs, verb);
}

/// A RoleBinding grants everything that is authorized in its namespace. So a path with a namespace
/// must not reach a cluster-scoped object, except for that Namespace itself.
bool has_scope_of(const Resource& row, const ParsedRequest& request) {
  if (row.namespaced) return !request.info.name_space.empty() || !request.name_in_path;
  return !request.below_namespace && (row.is_scope || request.info.name_space.empty());
}

bool spans_namespaces(const Resource& row, const RequestInfo& info) {
  return row.namespaced && info.name_space.empty();
}

/// Whether any method is served at the path.
bool serves_path(const Resource& row, Verbs verbs, const ParsedRequest& request) {
  const RequestInfo& info = request.info;
  if (verbs.empty() || request.has_empty_segment || !has_scope_of(row, request)) return false;
  if (request.has_extra_segments && info.subresource != "proxy") return false;
  if (request.verb_in_path) return info.verb == "watch" && has(verbs, "watch");
  if (spans_namespaces(row, info)) {
    const bool is_custom = row.schema != nullptr && row.schema->structure;
    return has(verbs, "list") && !(is_custom && info.is_mutating());
  }
  return !request.name_in_path || !info.subresource.empty() || has(verbs, "get");
}

bool serves_method(const Resource& row, Verbs verbs, const ParsedRequest& request) {
  const RequestInfo& info = request.info;
  if (request.verb_in_path) return request.method == "GET";
  if (request.method == "OPTIONS") return info.subresource == "proxy";
  if (!has(verbs, info.verb)) return false;
  if (spans_namespaces(row, info)) return info.verb == "list" || info.verb == "watch";
  if (info.verb == "create") return !request.name_in_path || !info.subresource.empty();
  return request.name_in_path || (info.verb != "update" && info.verb != "patch");
}

}  // namespace

kube::Outcome<const Resource*> find_route(const Catalog& catalog, const ParsedRequest& request) {
  const RequestInfo& info = request.info;
  CHECK(info.is_resource);
  const Resource* row = catalog.find(info.group, info.version, info.resource);
  if (row == nullptr) return std::unexpected(kube::errors::unknown_path());
  const std::vector<std::string_view> verbs = verbs_of(*row, info.subresource);
  if (!serves_path(*row, verbs, request)) return std::unexpected(kube::errors::unknown_path());
  if (!serves_method(*row, verbs, request))
    return std::unexpected(kube::errors::method_not_allowed());
  return row;
}

}  // namespace tripod::apiserver
