#pragma once
// What a webhook is asked about callers, and how long its answers count: whose token that is
// (TokenReview), and whether somebody may do something (SubjectAccessReview).
//
// Loop thread only.

#include <optional>
#include <string>
#include <vector>

#include "firmware/apiserver/auth/outside/remembered.h"
#include "firmware/apiserver/auth/outside/webhook.h"
#include "firmware/apiserver/request/judge.h"

namespace tripod::apiserver {

class TokenReviews {
 public:
  /// `own_audiences` are those that a token is for when the service does not say.
  TokenReviews(TokenWebhookOptions options, std::vector<std::string> own_audiences,
               https::Client& client, os::World world)
      : options_(std::move(options)),
        own_audiences_(std::move(own_audiences)),
        webhook_(options_.server, client, world),
        clock_(world.clock) {}

  /// Nothing for a token that the service does not know.
  Task<Result<std::optional<Judge::Proof>>> who(std::string token,
                                                std::vector<std::string> audiences);

 private:
  TokenWebhookOptions options_;
  std::vector<std::string> own_audiences_;
  Webhook webhook_;
  os::Clock& clock_;
  Remembered<Judge::Proof> known_;
};

class AccessReviews {
 public:
  enum class Verdict : std::uint8_t { no_opinion, allowed, denied };
  struct Answer {
    Verdict verdict = Verdict::no_opinion;
    std::string reason = {};
    std::string error = {};  // why the service did not answer
  };

  AccessReviews(AccessWebhookOptions options, https::Client& client, os::World world)
      : options_(std::move(options)),
        webhook_(options_.server, client, world),
        clock_(world.clock),
        log_(world.log, "apiserver.webhook") {}

  /// A service that does not answer has no opinion, as upstream.
  Task<Answer> may(const Caller* caller, const RequestInfo* asked);

 private:
  AccessWebhookOptions options_;
  Webhook webhook_;
  os::Clock& clock_;
  Logger log_;
  Remembered<Answer> known_{4000};
};

}  // namespace tripod::apiserver
