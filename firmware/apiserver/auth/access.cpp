#include "firmware/apiserver/auth/access.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/auth/impersonation.h"
#include "firmware/apiserver/auth/node_authorizer.h"
#include "firmware/apiserver/auth/rbac/escalation.h"
#include "firmware/apiserver/auth/rbac/lost_roles.h"
#include "firmware/apiserver/auth/tokens/bootstrap_tokens.h"
#include "firmware/apiserver/request/texts.h"
#include "firmware/apiserver/request/websockets.h"

namespace tripod::apiserver {

namespace {

constexpr Duration roles_wait_max = std::chrono::seconds(5);
constexpr Duration issuer_ttl = std::chrono::seconds(10);  // as upstream keeps a verified token
constexpr std::string_view rbac_kinds[] = {"clusterroles", "clusterrolebindings", "roles",
                                           "rolebindings"};

std::unexpected<kube::StatusError> busy() {
  return std::unexpected(
      kube::errors::too_many_requests("Too many requests, please try again later.", 1));
}

}  // namespace

Access::Access(Options options, etcd::Client& etcd, https::Client& outward, os::World world,
               const Sources& sources)
    : options_(std::move(options)),
      world_(world),
      sources_(sources),
      tokens_(options_.tokens, etcd, world, sources),
      node_pods_(sources) {
  for (std::string_view plural : rbac_kinds) {
    Cache& cache = *sources.of({"rbac.authorization.k8s.io", plural});
    observers_.push_back(std::make_unique<rbac::GrantsObserver>(
        cache.resource(), grants_, [this] { roles_changed_.notify(); }));
    cache.set_observer(*observers_.back());
  }
  if (!options_.oidc.issuer_url.empty())
    oidc_ = std::make_unique<Oidc>(options_.oidc, outward, world);
  if (!options_.token_webhook.server.path.empty()) {
    token_reviews_ = std::make_unique<TokenReviews>(options_.token_webhook, tokens_.own_audiences(),
                                                    outward, world);
  }
  if (std::ranges::contains(options_.modes, Mode::webhook))
    access_reviews_ = std::make_unique<AccessReviews>(options_.access_webhook, outward, world);
}

Access::~Access() = default;

Task<void> Access::run() {
  if (oidc_) co_await oidc_->run();
}

/// By its certificate; or by what it says of somebody else, if it is a proxy that may.
kube::Outcome<Caller> Access::by_connection(const http::Exchange& exchange) const {
  Caller peer = TRY(identify(exchange.peer(), world_.clock.wall_now()));
  const std::vector<std::string>& allowed = options_.proxies.allowed_names;
  const bool of_proxies = !exchange.peer().in_process && peer.user.starts_with(proxy_prefix);
  const std::string_view name =
      std::string_view(peer.user).substr(of_proxies ? proxy_prefix.size() : 0);
  const bool vouched = of_proxies || !options_.proxies_have_authority;
  const bool may =
      (vouched && std::ranges::contains(allowed, name)) || (of_proxies && allowed.empty());
  auto told = may ? forwarded(exchange.request().headers, options_.proxies) : std::nullopt;
  if (told) return std::move(*told);
  // Such a certificate says nothing of its owner himself.
  if (of_proxies) return std::unexpected(kube::errors::unauthorized());
  return peer;
}

std::optional<Access::Proof> Access::for_api(Caller caller, const Shown& shown) const {
  Proof proof{.caller = std::move(caller), .audiences = {}};
  for (const std::string& each : tokens_.own_audiences()) {
    if (shown.audiences.empty() || std::ranges::contains(shown.audiences, each))
      proof.audiences.push_back(each);
  }
  if (proof.audiences.empty()) return std::nullopt;
  return proof;
}

Access::Found Access::by_file(const Shown* shown) {
  const Caller* found = options_.static_tokens.find(shown->token);
  co_return found ? for_api(*found, *shown) : std::nullopt;
}

Access::Found Access::by_bootstrap_token(const Shown* shown) {
  auto found = CO_TRY(tokens::identify_bootstrap(shown->token, *sources_.of({"", "secrets"}),
                                                 world_.clock.wall_now()));
  co_return found ? for_api(std::move(*found), *shown) : std::nullopt;
}

Access::Found Access::by_service_account(const Shown* shown) {
  if (!tokens::looks_signed(shown->token)) co_return std::nullopt;
  auto proof = co_await tokens_.verify(shown->token, shown->audiences, shown->owner);
  if (proof) co_return std::move(*proof);
  if (proof.error().code == 401) co_return std::nullopt;
  co_return std::unexpected(std::move(proof.error()));
}

/// Why a token of somebody else did not count: only the log can tell an operator.
void Access::note_refusal(const Error& why) {
  if (lines_.next(why.message, world_.clock.now()))
    Logger(world_.log, "apiserver.tokens").info("refused", LogField("why", why.message));
}

Access::Found Access::by_issuer(const Shown* shown) {
  if (!oidc_) co_return std::nullopt;
  if (const Caller* known = of_issuer_.find(shown->token, world_.clock.now()))
    co_return for_api(*known, *shown);
  quota::Holding checking(shown->owner, quota::Resource::reads);
  if (!checking.take(1)) co_return busy();
  auto found = co_await oidc_->identify(shown->token);
  if (!found) note_refusal(found.error());
  if (!found || !*found) co_return std::nullopt;
  of_issuer_.put(shown->token, **found, world_.clock.now() + issuer_ttl);
  co_return for_api(std::move(**found), *shown);
}

Access::Found Access::by_webhook(const Shown* shown) {
  if (!token_reviews_) co_return std::nullopt;
  quota::Holding checking(shown->owner, quota::Resource::reads);
  if (!checking.take(1)) co_return busy();
  auto proof = co_await token_reviews_->who(shown->token, shown->audiences);
  if (proof) co_return std::move(*proof);
  note_refusal(proof.error());
  co_return std::nullopt;
}

Task<kube::Outcome<Judge::Proof>> Access::prove(Shown shown) {
  static constexpr ByToken by_token[] = {&Access::by_file, &Access::by_bootstrap_token,
                                         &Access::by_service_account, &Access::by_issuer,
                                         &Access::by_webhook};
  for (ByToken prove_by : by_token) {
    auto proof = CO_TRY(co_await (this->*prove_by)(&shown));
    if (proof) co_return std::move(*proof);
  }
  co_return std::unexpected(kube::errors::unauthorized());
}

/// A certificate counts before a token. With one that is refused, the caller is not anonymous.
Task<kube::Outcome<Caller>> Access::authenticate(const http::Exchange* exchange) {
  kube::Outcome<Caller> caller = by_connection(*exchange);
  if (caller && caller->authenticated) co_return caller;
  std::string token = CO_TRY(token_in(exchange->request().headers));
  if (token.empty()) co_return caller;
  Proof proof = CO_TRY(co_await prove(
      {.token = std::move(token), .audiences = {}, .owner = exchange->peer().owner}));
  co_return std::move(proof.caller);
}

Task<kube::Outcome<Caller>> Access::act_as(Caller peer, const http::Headers* headers,
                                           const RequestInfo* info, quota::Owner owner,
                                           std::string* constraint) {
  auto wanted = CO_TRY(impersonated(*headers));
  if (!wanted) co_return peer;
  quota::Holding waiting(std::move(owner), quota::Resource::reads);
  if (access_reviews_ && !waiting.take(1)) co_return busy();
  std::optional<kube::StatusError> refused;
  for (ImpersonationMode& mode : impersonation_modes(peer, *wanted, *headers, *info)) {
    refused.reset();
    for (std::size_t i = 0; i < mode.checks.size() && !refused; ++i) {
      const Opinion opinion = co_await judge(&mode.requester, &mode.checks[i]);
      if (!opinion.allowed) refused = refusal(peer, mode.checks[i], opinion.reason);
    }
    if (refused) continue;
    *constraint = std::move(mode.constraint);
    co_return std::move(mode.result);
  }
  CHECK(refused.has_value());
  co_return std::unexpected(std::move(*refused));
}

/// Mode by mode, for a webhook may refuse what those after it would allow.
Task<Judge::Opinion> Access::judge(const Caller* caller, const RequestInfo* info) {
  std::string said;
  std::string error;
  std::span<const Mode> rest = options_.modes;
  while (true) {
    const auto webhook = std::ranges::find(rest, Mode::webhook);
    const Evidence evidence{node_pods_.graph(), grants_, {rest.begin(), webhook}};
    Opinion opinion;
    opinion.allowed = is_allowed(*caller, *info, evidence, &opinion.reason);
    if (opinion.allowed) co_return opinion;
    if (!said.empty() && !opinion.reason.empty()) said += '\n';
    said += opinion.reason;
    if (webhook == rest.end())
      co_return Opinion{.reason = std::move(said), .error = std::move(error)};
    auto answer = co_await access_reviews_->may(caller, info);
    said = std::move(answer.reason);
    error = std::move(answer.error);
    if (answer.verdict != AccessReviews::Verdict::no_opinion) {
      const bool allowed = answer.verdict == AccessReviews::Verdict::allowed;
      co_return Opinion{.allowed = allowed, .denied = !allowed, .reason = std::move(said)};
    }
    rest = {webhook + 1, rest.end()};
  }
}

void Access::settle() {
  if (!std::exchange(settled_, true)) now_settled_.notify();
}

/// Elected components ask as soon as they run, and would come back only after a while.
Task<void> Access::wait_for_roles() {
  std::ignore = co_await async::with_timeout(world_.clock, roles_wait_max, now_settled_.wait());
}

/// A kubelet may learn of a new pod from another server, and ask this one for what the pod uses
/// before it has heard of it: such a request is refused only by what is committed now.
Task<std::optional<kube::StatusError>> Access::authorize(const Caller* caller,
                                                         const RequestInfo* info,
                                                         quota::Owner owner, std::string* reason) {
  quota::Holding waiting(std::move(owner), quota::Resource::reads);
  // A webhook may let a request wait for seconds.
  if (access_reviews_ && !waiting.take(1)) co_return busy().error();
  Opinion opinion = co_await judge(caller, info);
  if (opinion.allowed) {
    if (reason) *reason = std::move(opinion.reason);
    co_return std::nullopt;
  }
  if (!settled_) {
    if (caller->authenticated && waiting.take(1)) co_await wait_for_roles();
    if (!settled_) co_return kube::errors::service_unavailable("the server is starting");
    opinion = co_await judge(caller, info);
  } else if (!node_of(*caller).empty() && depends_on_pods(*info) && !opinion.denied &&
             waiting.take(1) && co_await node_pods_.catch_up(info->resource)) {
    opinion = co_await judge(caller, info);
  }
  if (opinion.allowed) co_return std::nullopt;
  co_return refusal(*caller, *info, opinion.reason);
}

kube::Outcome<> Access::check_grant(const Caller& caller, const kube::GroupResource& resource,
                                    const json::Value& object, const json::Value* old) const {
  return rbac::check_grant(grants_, caller, resource, object, old);
}

Task<Judge::Opinion> Access::may(Caller caller, RequestInfo asked) {
  Opinion opinion = co_await judge(&caller, &asked);
  const bool may_change =
      !opinion.allowed && !opinion.denied && !node_of(caller).empty() && depends_on_pods(asked);
  if (may_change && co_await node_pods_.catch_up(asked.resource))
    opinion = co_await judge(&caller, &asked);
  co_return opinion;
}

json::Value Access::rules_in(const Caller& caller, std::string_view name_space) const {
  json::Array resources;
  json::Array paths;
  const auto has = [this](Mode mode) { return std::ranges::contains(options_.modes, mode); };
  rbac::Rules rules;
  std::string lost;
  if (has(Mode::rbac)) {
    rules = grants_.rules_of(caller, name_space);
    lost = rbac::lost_roles(grants_.of(caller, name_space));
  }
  if (has(Mode::always_allow)) {
    rules.push_back({.verbs = {"*"}, .groups = {"*"}, .resources = {"*"}});
    rules.push_back({.verbs = {"*"}, .paths = {"*"}});
  }
  for (const rbac::Rule& rule : rules) {
    json::Object out{{"verbs", to_array(rule.verbs)}};
    if (!rule.paths.empty()) {
      out["nonResourceURLs"] = to_array(rule.paths);
      paths.push_back(std::move(out));
      continue;
    }
    out["apiGroups"] = to_array(rule.groups);
    out["resources"] = to_array(rule.resources);
    if (!rule.names.empty()) out["resourceNames"] = to_array(rule.names);
    resources.push_back(std::move(out));
  }
  const std::string_view silent = has(Mode::node) && !node_of(caller).empty() ? "node"
                                  : has(Mode::webhook)                        ? "webhook"
                                                                              : "";
  json::Object status{{"resourceRules", std::move(resources)},
                      {"nonResourceRules", std::move(paths)},
                      {"incomplete", !silent.empty()}};
  if (!silent.empty()) {
    status["evaluationError"] =
        std::format("{} authorizer does not support user rule resolution", silent);
  } else if (!lost.empty()) {
    status["evaluationError"] = std::move(lost);
  }
  return status;
}

Task<kube::Outcome<Judge::Proof>> Access::who(std::string token,
                                              std::vector<std::string> audiences) {
  co_return co_await prove(
      {.token = std::move(token), .audiences = std::move(audiences), .owner = {}});
}

}  // namespace tripod::apiserver
