#pragma once
// What the server knows of callers and their rights, for kinds that answer questions about them
// (kinds/reviews.cpp). May wait: for a signature to be checked, or for news from other servers.

#include <string>
#include <string_view>
#include <vector>

#include "firmware/apiserver/request/identity.h"
#include "firmware/apiserver/request/request_info.h"
#include "platform/async/task.h"

namespace tripod::apiserver {

class Judge {
 public:
  struct Opinion {
    bool allowed = false;
    bool denied = false;  // whatever others would say
    std::string reason = {};
    std::string error = {};  // why a webhook gave no answer, unless the request is allowed
  };
  struct Proof {
    Caller caller = {};
    std::vector<std::string> audiences = {};  // those asked for that the token is for
  };

  virtual ~Judge() = default;
  virtual Task<Opinion> may(Caller caller, RequestInfo asked) = 0;
  /// A SubjectRulesReviewStatus.
  virtual json::Value rules_in(const Caller& caller, std::string_view name_space) const = 0;
  /// Whose token that is; without audiences, the API's own. Errors are 401.
  virtual Task<kube::Outcome<Proof>> who(std::string token, std::vector<std::string> audiences) = 0;
};

}  // namespace tripod::apiserver
