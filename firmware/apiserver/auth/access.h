#pragma once
// Who asks, and whether they may: everything that the API server knows of callers, kept current by
// the caches of pods, roles and bindings. Certificates and tokens become a Caller by a table of
// authenticators; the authorizers' table (authorizer.h) judges it.
//
// Loop thread only. Outlives the caches that it observes.

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firmware/apiserver/auth/authorizer.h"
#include "firmware/apiserver/auth/node_pods.h"
#include "firmware/apiserver/auth/outside/oidc.h"
#include "firmware/apiserver/auth/outside/reviews.h"
#include "firmware/apiserver/auth/rbac/observers.h"
#include "firmware/apiserver/auth/sources.h"
#include "firmware/apiserver/auth/tokens/static_tokens.h"
#include "firmware/apiserver/auth/tokens/tokens.h"
#include "platform/async/sync.h"
#include "platform/quota/rare_lines.h"

namespace tripod::apiserver {

class Access final : public Judge {
 public:
  struct Options {
    tokens::Options tokens = {};
    tokens::StaticTokens static_tokens = {};
    ProxyOptions proxies = {};
    bool proxies_have_authority = false;  // of their own: certificates of users are no proxies'
    std::vector<Mode> modes = {std::begin(default_modes), std::end(default_modes)};
    OidcOptions oidc = {};
    TokenWebhookOptions token_webhook = {};
    AccessWebhookOptions access_webhook = {};
  };

  /// The caches of `sources` are not fed yet.
  Access(Options options, etcd::Client& etcd, https::Client& outward, os::World world,
         const Sources& sources);
  ~Access() override;

  /// Keeps what it knows of an issuer elsewhere current, until its scope is cancelled.
  Task<void> run();

  /// Of the connection, its headers and its token. 401 for whoever proves to be nobody.
  Task<kube::Outcome<Caller>> authenticate(const http::Exchange* exchange);
  /// The caller, or the one that the request's headers ask for, if the caller may be that. `owner`:
  /// as for authorize(). `constraint` gets that of the ImpersonationMode that allowed it.
  Task<kube::Outcome<Caller>> act_as(Caller peer, const http::Headers* headers,
                                     const RequestInfo* info, quota::Owner owner,
                                     std::string* constraint);
  /// Nothing, or the refusal. `owner` is whose share a wait counts in; `reason` says why it may.
  Task<std::optional<kube::StatusError>> authorize(const Caller* caller, const RequestInfo* info,
                                                   quota::Owner owner,
                                                   std::string* reason = nullptr);
  /// Whether somebody may write that role or binding (rbac/escalation.h).
  kube::Outcome<> check_grant(const Caller& caller, const kube::GroupResource& resource,
                              const json::Value& object, const json::Value* old) const;

  Task<Opinion> may(Caller caller, RequestInfo asked) override;
  json::Value rules_in(const Caller& caller, std::string_view name_space) const override;
  Task<kube::Outcome<Proof>> who(std::string token, std::vector<std::string> audiences) override;

  tokens::Tokens& tokens() { return tokens_; }
  const Sources& sources() const { return sources_; }
  const rbac::Grants& grants() const { return grants_; }
  /// The default roles are there: before that, a refusal is no answer.
  void settle();
  /// Wakes who waits when roles or bindings have changed.
  async::Signal& roles_changed() { return roles_changed_; }

 private:
  struct Shown {
    std::string token;
    std::vector<std::string> audiences;  // none: the API's own
    quota::Owner owner;                  // in whose share slow work counts
  };
  using Found = Task<kube::Outcome<std::optional<Proof>>>;
  using ByToken = Found (Access::*)(const Shown* shown);

  kube::Outcome<Caller> by_connection(const http::Exchange& exchange) const;
  Task<kube::Outcome<Proof>> prove(Shown shown);
  /// Nothing for tokens that it does not know, which another one may.
  Found by_file(const Shown* shown);
  Found by_bootstrap_token(const Shown* shown);
  Found by_service_account(const Shown* shown);
  Found by_issuer(const Shown* shown);
  Found by_webhook(const Shown* shown);
  /// Of a token that is for this API alone.
  std::optional<Proof> for_api(Caller caller, const Shown& shown) const;
  void note_refusal(const Error& why);
  Task<Opinion> judge(const Caller* caller, const RequestInfo* info);
  Task<void> wait_for_roles();

  Options options_;
  os::World world_;
  const Sources& sources_;
  tokens::Tokens tokens_;
  NodePods node_pods_;
  rbac::Grants grants_;
  std::vector<std::unique_ptr<rbac::GrantsObserver>> observers_;
  async::Signal now_settled_;
  async::Signal roles_changed_;
  bool settled_ = false;

  // Who is asked elsewhere; null where nobody is.
  std::unique_ptr<Oidc> oidc_;
  Remembered<Caller> of_issuer_;  // his tokens that were verified a moment ago
  std::unique_ptr<TokenReviews> token_reviews_;
  std::unique_ptr<AccessReviews> access_reviews_;
  quota::RareLines lines_;
};

}  // namespace tripod::apiserver
