#pragma once
// The access checks that expressions make about one write. An expression cannot wait, and an
// authorizer may be a webhook: a check that has no decision yet is noted and fails, resolve() asks
// the authorizers, and the expressions are evaluated again. Each check is asked once.
//
// Loop thread only.

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/apiserver/request/judge.h"

namespace tripod::kube::cel {
struct AccessCheck;
}

namespace tripod::apiserver::admission {

class AccessChecks {
 public:
  using Opinion = apiserver::Judge::Opinion;

  /// The decision lives as long as this. Fails while it is pending, and beyond the limits.
  std::expected<const Opinion*, std::string_view> find(const kube::cel::AccessCheck& check);
  bool has_pending() const { return !pending_.empty(); }
  /// `user` is that of the request.
  Task<void> resolve(apiserver::Judge* authorizers, const Caller* user);

 private:
  struct Pending {
    std::optional<Caller> account;  // none: the user of the request
    RequestInfo info;
    std::optional<Opinion>* decision;
  };

  std::map<std::string, std::optional<Opinion>> decisions_;  // by all parts of the check
  std::vector<Pending> pending_;
  std::size_t key_bytes_ = 0;
  int rounds_ = 0;
};

}  // namespace tripod::apiserver::admission
