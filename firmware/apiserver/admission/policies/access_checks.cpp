#include "firmware/apiserver/admission/policies/access_checks.h"

#include <format>
#include <utility>

#include "firmware/kube/cel/authorizer.h"

namespace tripod::apiserver::admission {

namespace {

using kube::cel::AccessCheck;

constexpr std::size_t checks_max = 512;
constexpr std::size_t key_bytes_max = std::size_t{512} * 1024;  // of all checks together
constexpr int rounds_max = 64;  // a check that depends on another one takes one more

std::string key_of(const AccessCheck& check) {
  std::string key;
  for (const std::string_view part :
       {check.account_namespace, check.account_name, check.verb, check.path, check.group,
        check.resource, check.subresource, check.name_space, check.name, check.field_selector,
        check.label_selector})
    key += std::format("{}:{}", part.size(), part);
  return key;
}

std::optional<Caller> account_of(const AccessCheck& check) {
  if (check.account_name.empty()) return std::nullopt;
  // As in kube-apiserver, it is not in the group system:authenticated.
  return Caller{.user = service_account_user(check.account_namespace, check.account_name),
                .groups = service_account_groups(check.account_namespace),
                .authenticated = true};
}

RequestInfo info_of(const AccessCheck& check) {
  RequestInfo info;
  info.verb = check.verb;
  info.path = check.path;
  info.is_resource = check.path.empty();
  if (!info.is_resource) return info;
  info.group = check.group;
  info.version = "*";
  info.resource = check.resource;
  info.subresource = check.subresource;
  info.name_space = check.name_space;
  info.name = check.name;
  auto query = Query::parse(std::format("fieldSelector={}&labelSelector={}",
                                        http::percent_encode(check.field_selector),
                                        http::percent_encode(check.label_selector)));
  if (query) info.query = std::move(*query);
  return info;
}

}  // namespace

std::expected<const AccessChecks::Opinion*, std::string_view> AccessChecks::find(
    const AccessCheck& check) {
  std::string key = key_of(check);
  auto known = decisions_.find(key);
  if (known == decisions_.end()) {
    if (decisions_.size() >= checks_max || key_bytes_ + key.size() > key_bytes_max ||
        rounds_ >= rounds_max)
      return std::unexpected("the request needs too many or too long authorization checks");
    key_bytes_ += key.size();
    known = decisions_.emplace(std::move(key), std::nullopt).first;
    pending_.push_back({account_of(check), info_of(check), &known->second});
  }
  const std::optional<Opinion>& decision = known->second;
  if (!decision) return std::unexpected("the authorization check is pending");
  return &*decision;
}

Task<void> AccessChecks::resolve(apiserver::Judge* authorizers, const Caller* user) {
  std::vector<Pending> pending = std::exchange(pending_, {});
  if (!pending.empty()) ++rounds_;
  for (Pending& one : pending)
    *one.decision = co_await authorizers->may(one.account.value_or(*user), std::move(one.info));
}

}  // namespace tripod::apiserver::admission
