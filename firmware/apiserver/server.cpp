#include "firmware/apiserver/server.h"

#include <algorithm>
#include <format>
#include <vector>

#include "firmware/apiserver/admission/service_addresses.h"
#include "firmware/apiserver/admission/webhooks/hooks.h"
#include "firmware/apiserver/aggregation/aggregator.h"
#include "firmware/apiserver/answer/encoding.h"
#include "firmware/apiserver/audit/witness.h"
#include "firmware/apiserver/auth/access.h"
#include "firmware/apiserver/auth/tokens/issuer.h"
#include "firmware/apiserver/auth/tokens/legacy_secrets.h"
#include "firmware/apiserver/bootstrap.h"
#include "firmware/apiserver/custom/definitions.h"
#include "firmware/apiserver/discovery/discovery.h"
#include "firmware/apiserver/doors/admit.h"
#include "firmware/apiserver/doors/doors.h"
#include "firmware/apiserver/doors/pod_network.h"
#include "firmware/apiserver/fairness/defaults.h"
#include "firmware/apiserver/fairness/fairness.h"
#include "firmware/apiserver/health.h"
#include "firmware/apiserver/heavy_writes.h"
#include "firmware/apiserver/kinds/rows.h"
#include "firmware/apiserver/optional_rows.h"
#include "firmware/apiserver/request/own_turn.h"
#include "firmware/apiserver/request/websockets.h"
#include "firmware/apiserver/request_metrics.h"
#include "firmware/apiserver/resources/bodies.h"
#include "firmware/apiserver/resources/dispatch.h"
#include "firmware/apiserver/resources/encryption_routes.h"
#include "firmware/apiserver/resources/leases/renewal.h"
#include "firmware/apiserver/resources/messages.h"
#include "firmware/apiserver/resources/router.h"
#include "firmware/apiserver/resources/watches.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/apiserver/usage/usage.h"
#include "firmware/apiserver/version.h"
#include "firmware/kube/cel/value.h"
#include "firmware/kube/diagnostics/zpages.h"
#include "platform/http/charge.h"
#include "platform/pki/authority.h"

namespace tripod::apiserver {

namespace {

constexpr std::size_t extension_body_bytes_max = 256 * 1024;
constexpr std::size_t watch_cost_bytes = 4096;      // what waits for the next event
constexpr std::size_t door_cost_bytes = 96 * 1024;  // of a connection to a node, with its TLS
constexpr std::size_t selector_cost = 48;           // bytes of memory for one of a selector's text

Task<Result<kube::Outcome<Reply>>> as_result(Task<kube::Outcome<Reply>> task) {
  co_return co_await std::move(task);
}

/// What is kept of a request until its end. Watches last long, and there are hundreds of them.
struct Request {
  MonotonicTime begun;
  std::unique_ptr<http::Exchange> exchange;
  Turns::Turn turn;
  CatalogRef catalog = nullptr;  // what was served when it came
  audit::Witness* witness = nullptr;
  std::optional<Call> watch = std::nullopt;  // it is one, and may begin
};

}  // namespace

class Server::Impl {
 public:
  Impl(Options options, etcd::Client& etcd, os::World world, metrics::Registry& metrics)
      : options_(std::move(options)),
        etcd_(etcd),
        network_(world, secure_, caches_, catalog_),
        world_(network_.world()),
        metrics_(metrics),
        log_(world.log, "apiserver"),
        catalog_(std::make_shared<Catalog>(kinds::all_rows(), with_optional_rows(options_, {}))),
        scope_(world.executor),
        caches_(scope_, etcd, Codec(options_.encryption, world.entropy), world, metrics,
                {.events_max = options_.watch_cache_events_max}),
        requests_(metrics),
        discovery_(std::format("{}:{}", options_.advertise_address, options_.secure_port),
                   world.clock, world.crypto_lane),
        health_(health_checks()),
        outward_(world_, options_.outgoing) {
    show_version(metrics);
  }

  Task<Result<>> start();
  Task<void> leave();
  Task<void> stop();
  void begin_shutdown() { shutting_down_ = true; }
  const CatalogRef& catalog() const { return catalog_; }
  const Caches& caches() const { return caches_; }
  Duration lease_renewal_delay() const {
    return backend_ ? renewal_delay_max(*backend_) : Duration();
  }
  Task<bool> is_memory_short() {
    CHECK(backend_ != nullptr);
    return backend_->budget->is_short(backend_.get());
  }
  void publish(CatalogRef catalog) {
    for (const RowRef& row : catalog_->rows()) {
      if (!catalog->find(row->kind.group, row->kind.version, row->plural)) requests_.forget(*row);
    }
    catalog_ = std::move(catalog);
    caches_.adopt(*catalog_);
  }
  bool ready() const { return started_ && !shutting_down_ && caches_ready() && bootstrap_->done(); }
  void extend(Extension& extension) { extension_ = &extension; }
  void reach_nodes(SecureOutward secure) { secure_ = std::move(secure); }
  void identify_by(aggregation::PapersSource papers) { papers_ = std::move(papers); }
  Task<void> handle(std::unique_ptr<http::Exchange> exchange);

 private:
  std::vector<HealthCheck> health_checks();
  bool caches_ready() const;
  CacheRef begin_cache(std::string_view plural, std::string_view group = {});

  /// The exchange, with a witness where the audit log wants to hear of it; null: it does not.
  std::unique_ptr<http::Exchange> audited(std::unique_ptr<http::Exchange> exchange,
                                          const RequestInfo& info, const Caller& caller,
                                          audit::Witness** witness);
  // The frame of a coroutine that is inlined is part of its caller's, which lives as long as a
  // watch does. Hence `noinline` on those that watches need shortly or never.

  /// Who has proven to be whom.
  [[gnu::noinline]] Task<kube::Outcome<Caller>> identify_caller(const http::Exchange* exchange);
  /// All of a request; of a watch, all before it begins.
  [[gnu::noinline]] Task<void> serve(Request* request);
  /// Counts the request, and sends `reply` if there is one.
  [[gnu::noinline]] Task<void> conclude(Request* request, const RequestInfo* info,
                                        const Caller* caller, std::optional<Reply> reply);
  /// Nothing when the exchange was answered already (doors), or is a watch that may begin.
  /// Leaves its turn where it waits for the client or somebody else.
  Task<std::optional<Reply>> answer(Request* request, const ParsedRequest* parsed,
                                    const Identity* identity);
  /// Once it is the request's turn.
  [[gnu::noinline]] Task<Reply> work(http::Exchange* exchange, const RequestInfo* info,
                                     const Identity* identity, std::optional<Call>* call);
  Task<kube::Outcome<Reply>> answer_path(http::Exchange* exchange, const RequestInfo* info,
                                         const Identity* identity);
  Task<kube::Outcome<Reply>> answer_extension(http::Exchange* exchange, const RequestInfo* info,
                                              const Identity* identity);
  Result<> open_access();
  std::string own_name() const;
  void open_aggregation();
  /// But what others have taken over.
  void serve_all();
  void open_bootstrap(const AddressRange& range);
  /// Makes JSON of the body. Takes `turn` when the write is a heavy one.
  Task<std::optional<kube::StatusError>> open_body(Call* call, quota::Owner owner,
                                                   HeavyWrites::Turn* turn);
  [[gnu::noinline]] Task<std::optional<Reply>> answer_door(http::Exchange* exchange,
                                                           const ParsedRequest* parsed,
                                                           const Identity* identity,
                                                           audit::Witness* witness);
  Task<kube::Outcome<bool>> answer_watch(http::Exchange* exchange, Call* call);

  Options options_;
  etcd::Client& etcd_;
  PodNetwork network_;
  os::World world_;  // with that network
  metrics::Registry& metrics_;
  Logger log_;
  CatalogRef catalog_;  // what is served now
  Scope scope_;
  Scope announcing_{world_.executor};
  Caches caches_;
  RequestMetrics requests_;
  Discovery discovery_;
  EtcdCheck etcd_check_{etcd_, world_.clock, scope_};
  Health health_;
  https::Client outward_;  // to webhooks and issuers
  webhooks::Client hook_client_{outward_, world_, caches_, catalog_};
  webhooks::Conversions conversions_{hook_client_, world_};
  std::unique_ptr<Sources> sources_;
  std::unique_ptr<Access> access_;
  std::unique_ptr<tokens::LegacySecrets> token_secrets_;
  std::vector<CacheRef> needed_;  // by the server itself, before it is ready
  admission::Plugins plugins_;
  std::unique_ptr<admission::Hooks> hooks_;
  std::unique_ptr<ServiceAddresses> addresses_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<Backend> backend_;
  std::unique_ptr<Bootstrap> bootstrap_;
  std::unique_ptr<custom::Definitions> definitions_;
  Turns turns_{world_.clock, options_.request_timeout};
  async::OneByOne forms_{world_.crypto_lane};  // of long answers
  HeavyWrites heavy_writes_{world_.clock};
  std::unique_ptr<fairness::Fairness> fairness_;
  std::unique_ptr<audit::Log> audit_log_;  // null: there is none
  SecureOutward secure_;
  std::unique_ptr<Doors> doors_;
  std::unique_ptr<usage::Usage> usage_;
  aggregation::PapersSource papers_;
  std::unique_ptr<aggregation::Aggregator> aggregator_;
  std::vector<RowRef> custom_;       // rows of custom kinds
  bool measured_elsewhere_ = false;  // another server has what nodes and containers use
  Extension* extension_ = nullptr;
  WallTime started_at_ = world_.clock.wall_now();
  bool started_ = false;
  mutable bool caches_were_ready_ = false;
  bool shutting_down_ = false;
};

CacheRef Server::Impl::begin_cache(std::string_view plural, std::string_view group) {
  needed_.push_back(caches_.use(*catalog_, catalog_->must_find(group, "v1", plural)));
  return needed_.back();
}

bool Server::Impl::caches_ready() const {
  const bool is_ready = sources_->ready() && access_->tokens().ready() &&
                        std::ranges::all_of(needed_, &Cache::ready) && definitions_->ready();
  caches_were_ready_ |= is_ready;
  return is_ready;
}

/// By which aggregated servers know it.
std::string Server::Impl::own_name() const {
  const auto facts = pki::describe(papers_ ? papers_().certificate_pem : "");
  return facts ? facts->common_name : "";
}

/// The caches are there and do not run yet.
Result<> Server::Impl::open_access() {
  Access::Options options{
      .tokens = {.service_account_issuer = options_.service_account_issuer,
                 .api_audiences = options_.api_audiences,
                 .service_account_signing_key = options_.service_account_signing_key,
                 .service_account_keys = options_.service_account_keys},
      .static_tokens = {},
      .proxies = options_.requestheader,
      .proxies_have_authority = !options_.requestheader_ca_pem.empty() &&
                                options_.requestheader_ca_pem != options_.root_ca_pem,
      .modes = TRY(parse_modes(options_.authorization_mode)),
      .oidc = options_.oidc,
      .token_webhook = options_.token_webhook,
      .access_webhook = options_.access_webhook};
  auto tokens = tokens::StaticTokens::parse(options_.token_auth_csv);
  if (!tokens) return wrap("token-auth-file", tokens.error());
  options.static_tokens = std::move(*tokens);
  sources_ = std::make_unique<Sources>(caches_, *catalog_);
  access_ = std::make_unique<Access>(std::move(options), etcd_, outward_, world_, *sources_);
  return {};
}

void Server::Impl::open_aggregation() {
  begin_cache("endpoints");  // where the other servers are
  aggregator_ = std::make_unique<aggregation::Aggregator>(
      *backend_, begin_cache("apiservices", "apiregistration.k8s.io"),
      aggregation::Aggregator::Options{
          .advertise_address = options_.advertise_address,
          .papers = papers_,
          .ready = [this] { return ready(); },
          .publish =
              [this](Neighbours neighbours) {
                const bool elsewhere = usage::Usage::is_elsewhere(neighbours);
                discovery_.adopt(std::move(neighbours));
                if (std::exchange(measured_elsewhere_, elsewhere) != elsewhere) serve_all();
              },
          .metrics = &metrics_,
          .cluster_ca_pem = options_.outgoing.cluster_ca_pem});
}

void Server::Impl::serve_all() {
  publish(std::make_shared<Catalog>(measured_elsewhere_ ? kinds::lasting_rows() : kinds::all_rows(),
                                    with_optional_rows(options_, custom_)));
}

void Server::Impl::open_bootstrap(const AddressRange& range) {
  Bootstrap::Options options{
      .advertise_address = options_.is_published ? options_.advertise_address : "",
      .port = options_.secure_port,
      .service_address = addresses_->first_address(),
      .cluster = {.version = std::string(kube::git_version.substr(0, kube::git_version.find('+'))),
                  .service_subnet = range.text,
                  .dns_address = ipv4_text(range.base + 10),
                  .client_ca_pem = options_.root_ca_pem,
                  .proxy_ca_pem = options_.requestheader_ca_pem,
                  .proxies = options_.requestheader,
                  .own_name = own_name()},
      .compaction_interval = options_.etcd_compaction_interval};
  bootstrap_ = std::make_unique<Bootstrap>(std::move(options), *backend_);
}

Task<Result<>> Server::Impl::start() {
  plugins_ = CO_TRY(admission::Plugins::choose(options_.admission));
  auto range = CO_TRY(AddressRange::parse(options_.service_cluster_ip_range));
  if (options_.service_node_port_first > options_.service_node_port_last ||
      options_.service_node_port_first == 0) {
    co_return fail(ErrorCode::invalid,
                   std::format("service-node-port-range {}-{}: expected first <= last, not 0",
                               options_.service_node_port_first, options_.service_node_port_last));
  }
  CO_TRY(open_access());
  begin_cache("namespaces");
  // Admission asks these about every new pod, the first one included.
  begin_cache("limitranges");
  begin_cache("resourcequotas");
  begin_cache("priorityclasses", "scheduling.k8s.io");
  ServiceAddresses::Options addresses{range, options_.service_node_port_first,
                                      options_.service_node_port_last};
  addresses_ =
      std::make_unique<ServiceAddresses>(std::move(addresses), *begin_cache("services"),
                                         *begin_cache("servicecidrs", "networking.k8s.io"), world_);
  Store::Limits store_limits;
  store_limits.event_ttl = options_.event_ttl;
  store_ = std::make_unique<Store>(etcd_, world_, caches_, *addresses_, conversions_, store_limits);
  token_secrets_ = std::make_unique<tokens::LegacySecrets>(access_->tokens(), *store_, world_,
                                                           options_.root_ca_pem);
  constexpr std::string_view registration = "admissionregistration.k8s.io";
  hooks_ = std::make_unique<admission::Hooks>(
      hook_client_, conversions_, world_, metrics_,
      begin_cache("mutatingwebhookconfigurations", registration),
      begin_cache("validatingwebhookconfigurations", registration));
  auto renewals = std::make_unique<RenewalPolicy>(
      options_.batch_lease_renewals ? options_.lease_renewal_delay_max : Milliseconds());
  backend_ = std::make_unique<Backend>(Backend{*store_, etcd_, world_, caches_, catalog_, *access_,
                                               plugins_, *hooks_, conversions_,
                                               options_.objects_bytes_max, std::move(renewals)});
  definitions_ = std::make_unique<custom::Definitions>(
      *backend_, begin_cache("customresourcedefinitions", "apiextensions.k8s.io"),
      [this](std::vector<RowRef> custom) {
        custom_ = std::move(custom);
        serve_all();
        aggregator_->look_again();
      });
  open_aggregation();
  doors_ = std::make_unique<Doors>(world_, *store_, catalog_, secure_);
  usage_ = std::make_unique<usage::Usage>(scope_, *backend_, Outside{world_, secure_});
  open_bootstrap(range);
  constexpr std::string_view flow_control = "flowcontrol.apiserver.k8s.io";
  fairness_ = std::make_unique<fairness::Fairness>(
      options_.max_requests_inflight + options_.max_mutating_requests_inflight, world_.clock,
      metrics_, begin_cache("flowschemas", flow_control),
      begin_cache("prioritylevelconfigurations", flow_control));
  if (!options_.audit_log.audit_log_path.empty()) {
    audit_log_ = std::make_unique<audit::Log>(options_.audit_log, world_, metrics_);
    scope_.spawn(audit_log_->run());
  }
  started_ = true;
  caches_.start();
  scope_.spawn(access_->tokens().load());
  scope_.spawn(access_->run());
  scope_.spawn(token_secrets_->run());
  announcing_.spawn(bootstrap_->run());
  scope_.spawn(definitions_->follow());
  scope_.spawn(definitions_->settle());
  scope_.spawn(aggregator_->run());
  scope_.spawn(bootstrap_->keep_roles());
  scope_.spawn(bootstrap_->compact());
  scope_.spawn(fairness::keep_defaults(backend_.get()));
  co_return Result<>{};
}

Task<void> Server::Impl::leave() {
  shutting_down_ = true;
  caches_.end_watchers();
  announcing_.cancel();
  co_await announcing_.join();
  if (bootstrap_) co_await bootstrap_->withdraw();
  caches_.end_watchers();  // those that began meanwhile
}

Task<void> Server::Impl::stop() {
  co_await leave();
  scope_.cancel();
  co_await scope_.join();
  co_await outward_.drain();
  co_await network_.stop();
}

std::vector<HealthCheck> Server::Impl::health_checks() {
  std::vector<HealthCheck> checks;
  checks.push_back({"ping", true, [] { return check_condition(true); }});
  checks.push_back({"log", true, [] { return check_condition(true); }});
  checks.push_back({"etcd", true, [this] { return etcd_check_.run(); }});
  checks.push_back(
      {"informer-sync", false, [this] { return check_condition(started_ && caches_ready()); }});
  const StartProgress progress{
      .started = [this] { return started_; },
      .definitions_loaded = [this] { return started_ && definitions_->ready(); },
      .caches_filled = [this] { return caches_were_ready_ || (started_ && caches_ready()); },
      .bootstrapped = [this] { return bootstrap_ && bootstrap_->done(); }};
  std::ranges::move(post_start_checks(progress), std::back_inserter(checks));
  checks.push_back({"shutdown", false, [this] { return check_condition(!shutting_down_); }});
  return checks;
}

Task<kube::Outcome<Reply>> Server::Impl::answer_extension(http::Exchange* exchange,
                                                          const RequestInfo* info,
                                                          const Identity* identity) {
  auto body = co_await http::read_all(*exchange, extension_body_bytes_max);
  if (!body) co_return std::unexpected(kube::errors::bad_request(body.error().message));
  auto answer = co_await extension_->answer({.method = exchange->request().method,
                                             .path = info->path,
                                             .user = identity->user,
                                             .groups = identity->groups,
                                             .body = std::move(*body)});
  if (!answer.binary.empty())
    co_return text_reply(std::move(answer.binary), answer.status, "application/octet-stream");
  co_return json_reply(answer.document, answer.status);
}

Task<kube::Outcome<Reply>> Server::Impl::answer_path(http::Exchange* exchange,
                                                     const RequestInfo* info,
                                                     const Identity* identity) {
  if (Health::is_health_path(info->path)) co_return co_await health_.serve(info);
  if (extension_ != nullptr && info->path.starts_with(provisioning_prefix)) {
    co_return co_await answer_extension(exchange, info, identity);
  }
  if (info->path == "/openid/v1/keys" && info->verb == "post") {
    auto id = co_await access_->tokens().renew_key();
    if (!id) co_return std::unexpected(kube::errors::service_unavailable(id.error().message));
    co_return json_reply(json::Object{{"kid", std::move(*id)}}, 201);
  }
  if (is_encryption_request(*info)) co_return co_await answer_encryption(backend_.get(), info);
  const auto& headers = exchange->request().headers;
  if (info->verb != "get" && info->verb != "head") {
    const bool known = info->path == "/metrics" || info->path.starts_with("/api") ||
                       info->path.starts_with("/version");
    co_return std::unexpected(known ? kube::errors::method_not_allowed()
                                    : kube::errors::unknown_path());
  }
  if (info->path == "/version" || info->path == "/version/") {
    Reply reply = json_reply(nullptr);
    reply.body = pretty_print(version_info());
    co_return reply;
  }
  if (auto known = tokens::answer_issuer(
          info->path, access_->tokens().keys(), options_.service_account_issuer,
          std::format("{}:{}", options_.advertise_address, options_.secure_port)))
    co_return std::move(*known);
  if (info->path == "/metrics")
    co_return text_reply(metrics_.expose(), 200, "text/plain; version=0.0.4; charset=utf-8");
  if (auto page = kube::answer_zpage(
          info->path, headers.get("accept"),
          {"kube-apiserver", kube::git_version, started_at_, options_.flags, kube::apiserver_paths},
          world_.clock.wall_now()))
    co_return text_reply(std::move(page->body), page->status, std::move(page->content_type));
  auto found = co_await discovery_.serve(catalog_, info, &headers);
  if (!found && info->path.starts_with("/apis/") && co_await definitions_->catch_up()) {
    found = co_await discovery_.serve(catalog_, info, &headers);
  }
  if (found) co_return std::move(*found);
  co_return refuse_path(*catalog_, info->path);
}

Task<std::optional<kube::StatusError>> Server::Impl::open_body(Call* call, quota::Owner owner,
                                                               HeavyWrites::Turn* turn) {
  std::size_t stored = 0;
  if (const Cache* cache = caches_.find(*call->row)) {
    const ObjectRef known = cache->find(call->info.name_space, call->info.name);
    if (known) stored = known->json.size();
  }
  // It is weighed again once it is open: YAML's aliases make much of little.
  for (bool is_open = false;; is_open = true) {
    const std::size_t bytes = call->body.size() + stored;
    if (!call->heavy && bytes >= HeavyWrites::heavy_bytes) {
      call->heavy = true;
      call->consultation->place = turn;
      auto came = co_await async::with_timeout(world_.clock, options_.request_timeout,
                                               turn->come(std::move(owner)));
      if (!came) co_return body_error(came.error(), bytes);
      if (webhooks::Conversions::are_needed(*call->row)) {
        // Somebody outside converts it, and nobody else waits for them.
        turn->leave();
        call->consultation->place = nullptr;
      }
    }
    if (is_open) co_return std::nullopt;
    const auto open = [call] { return body_as_json(call->content_type, std::move(call->body)); };
    const bool beside = call->heavy && !media_type(call->content_type).ends_with("json");
    auto text = beside ? co_await async::run_on(world_.crypto_lane, open) : open();
    if (!text) co_return text.error();
    call->body = std::move(text->text);
    call->duplicates = std::move(text->duplicates);
  }
}

Task<kube::Outcome<bool>> Server::Impl::answer_watch(http::Exchange* exchange, Call* call) {
  const std::size_t selector_bytes =
      call->info.query.get("labelSelector").size() + call->info.query.get("fieldSelector").size();
  quota::Holding held(exchange->peer().owner, quota::Resource::bytes);
  if (!held.take(watch_cost_bytes + selector_bytes * selector_cost)) {
    requests_.drop();
    co_return std::unexpected(
        kube::errors::too_many_requests("Too many requests, please try again later.", 1));
  }
  const Inflight shown(requests_.watches());
  // Spread over twice the minimum, so that clients do not all come back at once.
  const auto base = static_cast<std::uint64_t>(options_.min_request_timeout.count());
  const std::chrono::seconds timeout(base + world_.entropy.next() % (base + 1));
  const bool by_messages = wants_websocket(exchange->request().headers);
  if (by_messages) call->render.accepted.media = Media::json;
  CO_TRY(
      co_await (by_messages ? watch_by_messages : watch)(backend_.get(), call, exchange, timeout));
  co_return true;
}

/// The parameter means nothing to watches and streams, and a proxy passes it on.
static kube::Outcome<> check_timeout(const RequestInfo& info) {
  const std::string_view text = info.query.get("timeout");
  if (text.empty() || info.is_watch() || Doors::leads(info) || kube::cel::parse_duration(text))
    return {};
  return std::unexpected(kube::errors::bad_request(std::format(
      "invalid timeout specified in the request URL - time: invalid duration \"{:.64}\"", text)));
}

/// Lasts as long as both sides want, so that it counts by what it holds, as watches do.
Task<std::optional<Reply>> Server::Impl::answer_door(http::Exchange* exchange,
                                                     const ParsedRequest* parsed,
                                                     const Identity* identity,
                                                     audit::Witness* witness) {
  const RequestInfo* info = &parsed->info;
  const quota::Owner owner = exchange->peer().owner;
  if (const std::string_view verb = Doors::further_verb(*info); !verb.empty()) {
    RequestInfo further = *info;
    further.verb = verb;
    if (auto denied = co_await access_->authorize(identity, &further, owner))
      co_return error_reply(*denied);
  }
  quota::Holding held(owner, quota::Resource::bytes);
  if (!held.take(door_cost_bytes)) {
    requests_.drop();
    co_return error_reply(
        kube::errors::too_many_requests("Too many requests, please try again later.", 1));
  }
  const Inflight shown(requests_.watches());
  if (!Doors::leads(*info)) co_return co_await aggregator_->pass(exchange, info->path, identity);
  admission::Consultation consultation;
  const auto admitted = co_await admit_connection(backend_.get(), parsed, identity, &consultation);
  if (witness) witness->note(consultation.remarks);
  if (!admitted) co_return with_warnings(error_reply(admitted.error()), consultation.warnings);
  co_return co_await doors_->pass(exchange, parsed);
}

Task<std::optional<Reply>> Server::Impl::answer(Request* request, const ParsedRequest* parsed,
                                                const Identity* identity) {
  const RequestInfo* info = &parsed->info;
  http::Exchange* exchange = request->exchange.get();
  Turns::Turn* turn = &request->turn;
  audit::Witness* witness = request->witness;
  std::string reason;
  const auto denied = co_await access_->authorize(identity, info, exchange->peer().owner, &reason);
  if (witness) witness->judged(!denied, reason);
  if (denied) co_return error_reply(*denied);
  if (const auto timeout = check_timeout(*info); !timeout) co_return error_reply(timeout.error());
  const bool writes = info->is_mutating();
  const bool aggregated = aggregator_->leads(info->path);
  const bool leads_away = aggregated || Doors::leads(*info);
  if (writes || leads_away) turn->leave();
  const Resource* row = nullptr;
  if (info->is_resource && !aggregated) {
    if (!catalog_->find(info->group, info->version, info->resource))
      std::ignore = co_await turn->aside(definitions_->catch_up());
    const auto route = find_route(*catalog_, *parsed);
    if (!route) co_return error_reply(route.error());
    row = *route;
  }
  if (leads_away) co_return co_await answer_door(exchange, parsed, identity, witness);
  std::optional<Call> call;
  admission::Consultation consultation;
  if (row) {
    auto made =
        make_call(*backend_, *exchange, *info, *row, *identity, definitions_->is_closing(*row));
    if (!made) co_return error_reply(made.error());
    call = std::move(*made);
    call->turn = turn;
    call->received = request->begun;
    call->consultation = &consultation;
  }
  if (call && writes) {
    // Before it waits for a seat: whoever sends slowly holds nobody up.
    const std::size_t bytes_max = body_bytes_max(*call, options_.max_request_body_bytes);
    auto body = co_await async::with_timeout(world_.clock, options_.request_timeout,
                                             http::read_all(*exchange, bytes_max));
    if (!body) co_return error_reply(body_error(body.error(), bytes_max));
    call->body = std::move(*body);
  }
  // To flow schemas all strangers are one user: among themselves they share by their addresses.
  quota::Holding stranger(exchange->peer().owner, quota::Resource::reads);
  if (!identity->authenticated && !stranger.take(1)) {
    requests_.drop();
    co_return error_reply(
        kube::errors::too_many_requests("Too many requests, please try again later.", 1));
  }
  fairness::Seat seat(*fairness_);
  if (call && writes) call->release_seat = [&seat] { seat.give_back(); };
  const int width = call ? fairness::width_of(*info, caches_.find(*call->row)) : 1;
  const auto refused = co_await seat.take(identity, info, width, turn);
  if (refused) requests_.drop();
  if (!refused && call && info->is_watch()) {
    call->headers = seat.headers();
    call->headers.emplace_back("audit-id", identity->audit_id);
    call->consultation = nullptr;
    request->watch = std::move(call);
    co_return std::nullopt;  // without its seat: a watch counts by the memory that it holds
  }
  Reply reply = refused ? error_reply(*refused) : co_await work(exchange, info, identity, &call);
  reply = with_warnings(std::move(reply), consultation.warnings);
  if (witness) witness->note(consultation.remarks);
  std::ranges::copy(seat.headers(), std::back_inserter(reply.headers));
  co_return reply;
}

Task<Reply> Server::Impl::work(http::Exchange* exchange, const RequestInfo* info,
                               const Identity* identity, std::optional<Call>* call) {
  const bool writes = info->is_mutating();
  const Inflight shown(requests_.inflight(writes));
  HeavyWrites::Turn heavy(heavy_writes_);
  if (*call && writes) {
    auto refused = co_await open_body(&**call, exchange->peer().owner, &heavy);
    if (refused) co_return error_reply(*refused);
  }
  const bool of_usage = *call && usage::Usage::leads((*call)->row->kind.group_version());
  auto task = of_usage ? usage_->answer(&**call)
              : *call  ? dispatch(backend_.get(), &**call)
                       : answer_path(exchange, info, identity);
  auto reply = co_await async::with_timeout(world_.clock, options_.request_timeout,
                                            as_result(std::move(task)));
  if (!reply) {
    co_return error_reply(kube::errors::timeout(
        "request did not complete within requested timeout - context deadline exceeded"));
  }
  Reply answered = *reply ? std::move(**reply) : error_reply(reply->error());
  if (*call && !(*call)->row->deprecated.empty()) add_warning(answered, (*call)->row->deprecated);
  co_return answered;
}

std::unique_ptr<http::Exchange> Server::Impl::audited(std::unique_ptr<http::Exchange> exchange,
                                                      const RequestInfo& info, const Caller& caller,
                                                      audit::Witness** witness) {
  if (!audit_log_) return exchange;
  const audit::Ruling ruling = options_.audit_policy.judge(caller, info);
  if (ruling.level == audit::Level::none) return exchange;
  const bool lasting = info.is_watch() || Doors::leads(info);
  auto made = std::make_unique<audit::Witness>(std::move(exchange), info, caller, lasting, ruling,
                                               *audit_log_, world_.clock);
  *witness = made.get();
  return made;
}

Task<kube::Outcome<Caller>> Server::Impl::identify_caller(const http::Exchange* exchange) {
  if (!started_)
    co_return std::unexpected(kube::errors::service_unavailable("the server is starting"));
  if (access_->tokens().locked() && exchange->request().path != unreadable_objects_path) {
    co_return std::unexpected(kube::errors::service_unavailable(
        "this server lacks the encryption keys of the others (encryption-provider-config)"));
  }
  co_return co_await access_->authenticate(exchange);
}

Task<void> Server::Impl::handle(std::unique_ptr<http::Exchange> given) {
  Request request{world_.clock.now(), std::move(given), Turns::Turn(turns_)};
  co_await OwnTurn{world_.executor};
  request.catalog = catalog_;
  co_await serve(&request);
  if (!request.watch) co_return;
  Call* call = &*request.watch;
  const auto done = co_await answer_watch(request.exchange.get(), call);
  auto end = conclude(&request, &call->info, &call->identity,
                      done ? std::nullopt : std::optional(error_reply(done.error())));
  co_await std::move(end);
}

Task<void> Server::Impl::serve(Request* request) {
  std::unique_ptr<http::Exchange>& exchange = request->exchange;
  const http::RequestHead& head = exchange->request();
  const auto parsed = ParsedRequest::parse(head.method, head.path, head.query);
  if (!parsed) {
    Reply refusal = error_reply(kube::errors::bad_request(parsed.error().message));
    refusal.headers.emplace_back("connection", "close");  // it is not authenticated yet
    co_await send_reply(&world_.clock, exchange.get(), std::move(refusal));
    co_return;
  }
  const RequestInfo* info = &parsed->info;
  if (const auto& certificate = exchange->peer().certificate)
    requests_.observe_certificate(certificate->not_after - world_.clock.wall_now());
  auto caller = co_await identify_caller(exchange.get());
  Caller known = caller ? *caller : Caller();
  known.audit_id = audit::id_of(head.headers, world_.entropy);
  exchange = audited(std::move(exchange), *info, known, &request->witness);
  audit::Witness* witness = request->witness;
  std::string constraint;
  if (caller) {
    if (caller->authenticated) http::charge_to_user(*exchange, caller->user);
    caller = co_await access_->act_as(std::move(*caller), &head.headers, info,
                                      exchange->peer().owner, &constraint);
  }
  std::optional<Reply> reply;
  if (caller) {
    // Also who acts as himself in other groups does not act as who he is.
    if (witness && head.headers.has("impersonate-user")) witness->acts_as(*caller, constraint);
    caller->audit_id = known.audit_id;
    // Balancers ask for its health from an address that strangers have, too.
    Result<> came;
    if (!Health::is_health_path(info->path))
      came = co_await request->turn.come(exchange->peer().owner);
    if (came) {
      reply = co_await answer(request, &*parsed, &*caller);
    } else if (came.error() == ErrorCode::timeout || came.error() == ErrorCode::exhausted) {
      requests_.drop();
      reply = error_reply(
          kube::errors::too_many_requests("Too many requests, please try again later.", 1));
    } else {
      co_return;
    }
  } else {
    reply = error_reply(caller.error());
  }
  // Ends an HTTP/2 connection, on which one stranger could otherwise keep many requests going.
  if (reply && !known.authenticated) reply->headers.emplace_back("connection", "close");
  if (!request->watch)
    co_await conclude(request, info, caller ? &*caller : &known, std::move(reply));
}

Task<void> Server::Impl::conclude(Request* request, const RequestInfo* info, const Caller* caller,
                                  std::optional<Reply> reply) {
  http::Exchange* exchange = request->exchange.get();
  if (reply) reply->headers.emplace_back("audit-id", caller->audit_id);
  const Resource* row = nullptr;
  // A request that has outlived its resource must not bring the series back.
  if (info->is_resource) row = catalog_->find(info->group, info->version, info->resource);
  // The controllers ask for every custom kind, also for the many that nobody uses.
  if (row && row->schema && row->schema->structure && exchange->peer().in_process) row = nullptr;
  requests_.observe(
      *info, row, reply ? reply->status : 200,
      {.took = world_.clock.now() - request->begun, .waited = request->turn.waited()});
  if (log_.enabled(LogLevel::debug)) {
    log_.debug("request", LogField("verb", info->verb), LogField("path", info->path),
               LogField("user", caller->user), LogField("code", reply ? reply->status : 200));
  }
  if (!reply) co_return;
  if (request->witness) request->witness->answers(*reply);
  if (const auto accepted = negotiate(exchange->request().headers.get("accept"));
      accepted && accepted->media != Media::json) {
    reply = co_await encode_reply(&world_.clock, &forms_, std::move(*reply), accepted->media,
                                  exchange->peer().owner);
  }
  co_await send_reply(&world_.clock, exchange, std::move(*reply), &request->turn);
}

Server::Server(Options options, etcd::Client& etcd, os::World world, metrics::Registry& metrics)
    : impl_(std::make_unique<Impl>(std::move(options), etcd, world, metrics)) {}
Server::~Server() = default;

Task<Result<>> Server::start() {
  return impl_->start();
}
void Server::begin_shutdown() {
  impl_->begin_shutdown();
}
Task<void> Server::leave() {
  return impl_->leave();
}
Task<void> Server::stop() {
  return impl_->stop();
}
bool Server::ready() const {
  return impl_->ready();
}
const CatalogRef& Server::catalog() const {
  return impl_->catalog();
}
Task<bool> Server::is_memory_short() {
  return impl_->is_memory_short();
}
Duration Server::lease_renewal_delay() const {
  return impl_->lease_renewal_delay();
}

SharedBytes Server::text_of(std::string_view group, std::string_view version,
                            std::string_view plural, const json::Value& object) const {
  const Resource* row = catalog()->find(group, version, plural);
  return row && !webhooks::Conversions::are_needed(*row) ? impl_->caches().text_of(*row, object)
                                                         : nullptr;
}
void Server::publish(CatalogRef catalog) {
  impl_->publish(std::move(catalog));
}
void Server::extend(Extension& extension) {
  impl_->extend(extension);
}
void Server::reach_nodes(SecureOutward secure) {
  impl_->reach_nodes(std::move(secure));
}
void Server::identify_by(aggregation::PapersSource papers) {
  impl_->identify_by(std::move(papers));
}
Task<void> Server::handle(std::unique_ptr<http::Exchange> exchange) {
  return impl_->handle(std::move(exchange));
}

}  // namespace tripod::apiserver
