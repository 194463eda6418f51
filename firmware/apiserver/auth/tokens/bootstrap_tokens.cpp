#include "firmware/apiserver/auth/tokens/bootstrap_tokens.h"

#include <format>

#include "firmware/kube/bootstrap/token.h"
#include "platform/base/hash/sha256.h"

namespace tripod::apiserver::tokens {
namespace {

std::unexpected<kube::StatusError> refused() {
  return std::unexpected(kube::errors::unauthorized());
}

}  // namespace

kube::Outcome<std::optional<Caller>> identify_bootstrap(std::string_view text, const Cache& secrets,
                                                        WallTime now) {
  const auto token = kube::parse_token(text);
  if (!token) return std::nullopt;
  if (!secrets.ready()) {
    return std::unexpected(kube::errors::service_unavailable("the server is starting"));
  }
  const ObjectRef stored =
      secrets.find("kube-system", std::format("{}{}", kube::token_secret_prefix, token->id));
  if (!stored) return refused();
  const auto document = json::parse(*stored->json.read());
  if (!document || json::find(*document, "metadata", "deletionTimestamp") != nullptr) {
    return refused();
  }
  const auto facts = kube::read_token_secret(*document);
  if (!facts || !facts->usage_authentication || facts->expired(now) ||
      !equal_in_constant_time(facts->token.secret, token->secret)) {
    return refused();
  }
  Caller caller{.user = std::format("system:bootstrap:{}", token->id),
                .groups = facts->groups,
                .authenticated = true};
  caller.groups.emplace_back(kube::bootstrappers_group);
  caller.join_everybody();
  return caller;
}

}  // namespace tripod::apiserver::tokens
