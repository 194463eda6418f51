#include "firmware/node/node.h"

#include <list>

#include "firmware/alerts/notifier.h"
#include "firmware/apiserver/server.h"
#include "firmware/controllers/manager.h"
#include "firmware/etcd/local_client.h"
#include "firmware/etcd/member.h"
#include "firmware/etcd/remote/prefixed_client.h"
#include "firmware/etcd/remote/remote_client.h"
#include "firmware/etcd/rpc/client_port.h"
#include "firmware/node/balancing/address_service.h"
#include "firmware/node/balancing/balancing.h"
#include "firmware/node/common_names.h"
#include "firmware/node/containment/containment.h"
#include "firmware/node/credentials.h"
#include "firmware/node/damage/damage_recorder.h"
#include "firmware/node/etcd_prefix.h"
#include "firmware/node/external_etcd.h"
#include "firmware/node/failover.h"
#include "firmware/node/health/standalone_monitor.h"
#include "firmware/node/local_http.h"
#include "firmware/node/member_status.h"
#include "firmware/node/pod_role.h"
#include "firmware/node/provisioning/board_records.h"
#include "firmware/node/provisioning/renewal.h"
#include "firmware/node/provisioning/request_signer.h"
#include "firmware/node/provisioning/reserved_hosts.h"
#include "firmware/node/provisioning/service.h"
#include "firmware/node/role_label.h"
#include "firmware/node/settings.h"
#include "firmware/node/shares.h"
#include "firmware/node/tls_functors.h"
#include "firmware/node/vitals.h"
#include "firmware/node/worker_link.h"
#include "firmware/protocol/faults.h"
#include "firmware/scheduler/scheduler.h"
#include "firmware/update/door.h"
#include "platform/async/sync.h"
#include "platform/http/in_process.h"
#include "platform/http/server.h"
#include "platform/quota/door.h"
#include "platform/quota/journal.h"
#include "platform/tls/stream.h"

namespace tripod::node {
namespace {

constexpr std::chrono::seconds drain_timeout{5};
constexpr std::chrono::milliseconds local_drain_timeout{200};

constexpr std::string_view registry_prefix = "/registry";  // what the API server calls its keys

constexpr Duration vote_poll_interval = Milliseconds(200);

constexpr Duration memory_interval = std::chrono::seconds(30);

/// What a crowd of clients made this process take goes back to the kernel when the crowd is gone.
/// Always, for nothing says when it went: the size may have been looked at while it was here. It
/// takes less than a millisecond.
Task<void> return_memory(os::World world) {
  while (co_await async::sleep_for(world.clock, memory_interval)) world.board.release_memory();
}

}  // namespace

/// In the order they are started; destroyed in the opposite one.
struct Node::Parts {
  Parts(os::World given, Config read, Credentials loaded, Authorities held,
        std::uint64_t memory_bytes)
      : world(given),
        config(std::move(read)),
        credentials(std::move(loaded)),
        authorities(std::move(held)),
        log(given.log, "node"),
        journal(given.clock, metrics, log.named("quota")),
        ledger(limits_of(config, memory_bytes),
               [this](const auto& refusal) { journal.note(refusal); }),
        door(given.clock, ledger),
        components(given.executor) {
    journal.show(ledger);
    for (std::string& address : shared_addresses(config)) {
      rates.share_address(address);
      ledger.share_address(std::move(address));
    }
  }

  os::World world;
  Config config;
  Credentials credentials;
  Authorities authorities;
  Logger log;
  metrics::Registry metrics;
  metrics::Histogram& turns =
      metrics.histogram("tripod_loop_turn_seconds",
                        "Time that the event loop worked before it looked at its sockets.",
                        {0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1});
  quota::Journal journal;
  quota::Ledger ledger;  // of all listeners
  quota::Rates rates;    // the same
  quota::Door door;
  std::unique_ptr<Containment> containment;  // null without a crash record

  DamageRecorder damage{world, config.data_dir, config.self_heal};
  std::unique_ptr<etcd::Member> member;
  std::unique_ptr<os::Operation> removal;
  std::unique_ptr<os::Operation> data_loss;
  std::unique_ptr<os::Operation> repair_restart;
  std::unique_ptr<etcd::LocalClient> local_etcd;
  std::unique_ptr<etcd::RemoteClient> remote_etcd;
  std::optional<ExternalEtcd> external_etcd;
  std::unique_ptr<etcd::PrefixedClient> prefixed_etcd;
  etcd::Client* store = nullptr;  // one of the three: where the API server keeps its objects
  std::unique_ptr<etcd::rpc::ClientPort> client_port;
  std::unique_ptr<http::Server> etcd_http;
  std::list<std::unique_ptr<http::Server>> etcd_metrics_http;  // one a URL
  std::unique_ptr<kube::Client> board_api;                     // for the two below
  std::unique_ptr<ProvisioningService> provisioning;
  std::unique_ptr<AddressService> address_service;  // in front of it
  std::unique_ptr<VolumeService> volume_service;    // in front of both
  std::unique_ptr<Renewal> renewal;
  sensors::Readings readings;
  ServerHealth server_health{world, metrics};
  std::optional<StandaloneMonitor> monitor;  // unless a supervisor has one
  std::unique_ptr<apiserver::Server> api;
  std::unique_ptr<WorkerLink> worker;  // null unless this board is one
  NoApiHandler no_api;
  update::Slots* slots = nullptr;
  std::unique_ptr<update::Door> update_door;  // in front of `api` or `no_api`
  std::unique_ptr<http::Server> api_http;
  std::list<http::InProcessTransport> transports;
  kube::SharedTexts texts;  // of `api`
  std::function<Duration()> renewal_delay;
  std::function<Task<bool>()> is_api_memory_short;
  std::function<std::vector<std::string>()> own_hosts = [this] {
    return reserved_hosts(config, credentials, world, member.get());
  };
  std::unique_ptr<RequestSigner> request_signer;
  std::unique_ptr<controllers::ControllerManager> controller_manager;
  std::unique_ptr<scheduler::Scheduler> scheduler;
  Scope components;  // the elected ones
  os::Addresses* addresses = nullptr;
  os::Relay* relay = nullptr;
  std::unique_ptr<Balancing> balancing;
  std::optional<PodMachine> pod_machine;
  std::unique_ptr<PodRole> pods;
  std::unique_ptr<Failover> failover;
  std::optional<RoleLabel> role_label;
  std::unique_ptr<http::Server> pods_http;
  std::optional<std::string> component_ip;  // none on a board
  bool has_lost_history = false;
  bool started = false;
  std::string waits_for;  // while it starts
  std::unique_ptr<LocalHttp> local;
  std::unique_ptr<http::Server> local_http;

  std::unique_ptr<http::Server> serve(http::Handler& handler, std::string_view name,
                                      http::TlsAccept accept, CallerOf caller_of,
                                      quota::Caller without_certificate = quota::Caller::stranger) {
    return std::make_unique<http::Server>(
        world.executor, world.clock, handler, http::Limits{}, log.named(name), std::move(accept),
        http::Admission{&ledger, caller_of, without_certificate, &rates});
  }

  const kube::Quarantine* quarantine() const {
    return containment ? &containment->quarantine() : nullptr;
  }

  /// For the roles that act on objects, and so may crash on one.
  void spawn_role(Task<void> role) {
    components.spawn(containment ? containment->run_role(std::move(role)) : std::move(role));
  }

  void start_containment(http::Transport& transport) {
    if (!containment) return;
    containment->use_api(transport);
    components.spawn(containment->run());
  }

  void extend_api() {
    apiserver::Extension* first = provisioning.get();
    if (address_service) first = address_service.get();
    if (config.has(Role::kubelet))
      volume_service = std::make_unique<VolumeService>(failover, *first);
    api->extend(volume_service ? *volume_service : *first);
  }

  /// Null on a board that commands cannot manage.
  const Credentials::Context& server_context() const {
    return credentials.apiserver ? credentials.apiserver : credentials.worker_server;
  }

  /// Null if this board has an API server.
  http::Transport* remote_api() const { return worker ? worker.get() : pods->remote_api(); }

  void start_failover() {
    http::Transport& transport =
        !api ? *remote_api()
             : transports.emplace_back(
                   world.executor, *api, "system:tripod",
                   std::vector<std::string>{"system:masters", "system:authenticated"});
    failover = std::make_unique<Failover>(
        config,
        Failover::Dependencies{*pods, transport, texts, metrics, api ? member.get() : nullptr,
                               local_etcd.get(), pod_machine->replicas},
        world);
    spawn_role(failover->run());
    if (!api) return;
    role_label.emplace(config.name, member ? "" : "replicated volumes need the stacked topology",
                       transport, pods->network().nodes().store(), world.clock);
    spawn_role(role_label->run());
  }

  json::Value volumes() const { return failover ? failover->volumes() : json::Value(); }

  /// Sets `store`: `client`, below the prefix that has the objects.
  Task<Result<>> open_store(etcd::Client* client) {
    std::string& prefix = config.apiserver.etcd_prefix;
    waits_for = "asks etcd which etcd-prefix has the objects";
    prefix = CO_TRY(co_await find_etcd_prefix(&config, client, world));
    waits_for.clear();
    if (prefix != registry_prefix) {
      prefixed_etcd = std::make_unique<etcd::PrefixedClient>(*client, Bytes(registry_prefix) + '/',
                                                             prefix + '/');
    }
    store = prefixed_etcd ? prefixed_etcd.get() : client;
    co_return Result<>{};
  }

  void on_etcd_damage(const etcd::Damage& found) {
    damage.add(found);
    if (member || found.stage == etcd::Damage::Stage::healed) return;
    waits_for = std::format("etcd's data are damaged; {}. {}", found.remedy, found.detail);
  }

  Task<json::Value> member_report() {
    if (worker) co_return co_await worker_status(worker->cluster_id());
    if (components.cancelled()) co_return nullptr;
    if (external_etcd) co_return json::write_fields(co_await external_etcd->report(store));
    co_return co_await member_status(member.get(), &config, volumes());
  }

  Task<json::Value> server_report(bool is_ready) {
    co_return json::write_fields(co_await server_health.report(
        {.is_ready = is_ready && started && !components.cancelled(),
         .lists_nodes = !member || member->is_leader(),
         .holds_virtual_ip = balancing && balancing->holds_shared_address(),
         .why_no_backend = balancing ? balancing->why_no_backend() : ""}));
  }

  Task<protocol::Status> own_status(boards::Heartbeat heartbeat) {
    const bool is_ready = heartbeat.health == boards::Health::ready;
    protocol::Status status{
        .state = is_ready ? protocol::ServerState::ready : protocol::ServerState::not_ready,
        .detail = heartbeat.text};
    json::read_fields(co_await member_report(), external_etcd ? status.external_etcd : status.etcd);
    json::read_fields(co_await server_report(is_ready), status.server);
    if (renewal) status.certificates = renewal->certificates();
    if (const auto found = sensors::diagnose(readings); found && found->problem)
      status.hardware_problem = found->message;
    co_return status;
  }

  Task<void> drain(http::Server* server, Duration limit) {
    if (server != nullptr) co_await server->drain(world.clock.now() + limit);
  }
};

Node::Node(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Node::~Node() = default;

Result<std::unique_ptr<Node>> Node::create(os::World world, Config config,
                                           std::uint64_t memory_bytes) {
  auto credentials = TRY(load_credentials(config, world));
  report_unusable_cas(config, world);
  report_common_names(config, world);
  auto authorities = TRY(Authorities::load(config, world));
  config.apiserver.options.objects_bytes_max = objects_bytes_of(config, memory_bytes);
  config.controller_manager.pod_memory_bytes_max = config.apiserver.options.objects_bytes_max / 2;
  auto parts = std::make_unique<Parts>(world, std::move(config), std::move(credentials),
                                       std::move(authorities), memory_bytes);
  register_process_metrics(parts->metrics, world, memory_limit_of(parts->config, memory_bytes));
  return std::unique_ptr<Node>(new Node(std::move(parts)));
}

void Node::use_slots(update::Slots& slots) {
  parts_->slots = &slots;
}

void Node::use_addresses(os::Addresses& addresses) {
  parts_->addresses = &addresses;
}

void Node::use_relay(os::Relay& relay) {
  parts_->relay = &relay;
}

void Node::run_as_component(std::string api_ip) {
  parts_->component_ip = std::move(api_ip);
}

void Node::use_pods(const PodMachine& machine) {
  parts_->pod_machine.emplace(machine);
}

void Node::use_crash_record(os::CrashRecord& record) {
  Parts& p = *parts_;
  const bool has_api = p.config.has(Role::apiserver);
  // An update on trial must keep crashing, so that the board goes back to the old one.
  const bool delays = (has_api || p.config.has(Role::etcd)) && !p.config.on_trial;
  p.containment = std::make_unique<Containment>(
      Containment::Options{.board = p.config.name, .shares = has_api, .delays = delays}, record,
      p.world, p.metrics);
}

void Node::observe_turn(Duration worked) {
  parts_->turns.observe(std::chrono::duration<double>(worked).count());
}

Task<Result<>> Node::start() {
  if (!parts_->component_ip) {
    CO_TRY(start_local_http());
    make_notifier();
  }
  if (parts_->config.is_worker()) CO_TRY(co_await start_worker());
  using Start = Task<Result<>> (Node::*)();
  const std::pair<Role, Start> steps[] = {{Role::etcd, &Node::start_etcd},
                                          {Role::apiserver, &Node::start_apiserver},
                                          {Role::apiserver, &Node::start_components},
                                          {Role::kubelet, &Node::start_kubelet}};
  for (auto [role, start_role] : steps) {
    if (!parts_->config.has(role)) continue;
    auto done = co_await (this->*start_role)();
    if (!done && done.error() == ErrorCode::corrupt && parts_->monitor)
      co_await parts_->monitor->report_damage(done.error().message);
    CO_TRY(std::move(done));
  }
  if (parts_->config.has(Role::balancer) || parts_->config.has(Role::apiserver)) {
    CO_TRY(start_balancer());
  }
  start_renewal();
  start_watching();
  parts_->started = true;
  parts_->log.info("started", LogField("board", parts_->config.name));
  co_return Result<>{};
}

Task<Result<>> Node::start_etcd() {
  Parts& p = *parts_;
  etcd::Options options = etcd_options(p.config);
  options.healing.hooks = std::make_shared<etcd::HealingHooks>(
      options.healing.hooks->open_uncached, std::bind_front(&Parts::on_etcd_damage, &p));
  const etcd::PeerTls peer = peer_tls(p.world, p.credentials, &p.door);
  p.member = CO_TRY(co_await etcd::Member::heal_and_start(p.world, options, peer, &p.metrics));
  p.repair_restart = p.member->observe_restart([this, &p] {
    if (on_end_)
      on_end_({ErrorCode::corrupt, "restarting to repair: " + p.member->restart_reason()});
  });
  p.removal = p.member->observe_removal([this] { end_for_removal(); });
  p.data_loss = p.member->observe_data_loss([&p] { fatal_data_lost(p.member->history_problem()); });
  p.components.spawn(record_new_address(p.member.get()));
  CO_TRY(co_await become_voter());
  if (p.config.etcd.experimental_initial_corrupt_check) {
    CO_TRY(co_await p.member->check_against_others());
  }
  p.local_etcd = std::make_unique<etcd::LocalClient>(*p.member);
  p.components.spawn(record_own_role(p.local_etcd.get(), &p.config, nullptr, &p.world.clock));
  p.client_port = std::make_unique<etcd::rpc::ClientPort>(*p.member);
  http::TlsAccept accept;
  const std::vector<std::string>& urls = p.config.etcd.listen_client_urls;
  if (any_tls(urls)) {
    accept = accept_with(p.world, p.credentials.etcd_server, &p.door);
  }
  // Where nobody has to show a certificate, whoever comes may do anything.
  p.etcd_http =
      p.serve(p.client_port->handler(), "etcd", std::move(accept), etcd_caller,
              options.client_cert_auth ? quota::Caller::stranger : quota::Caller::component);
  for (const ini::Url& url : ini::parse_urls(urls)) {
    auto bound = p.etcd_http->listen(p.world.network, url.address);
    if (!bound) co_return wrap(p.config.where(&urls), bound.error());
  }
  if (!p.config.management_files.certificate.empty()) CO_TRY(serve_updates(p.no_api));
  co_return serve_etcd_metrics();
}

/// A board that has joined serves only once it votes, which takes as long as it lacks data.
Task<Result<>> Node::become_voter() {
  Parts& p = *parts_;
  while (p.member->awaits_vote()) {
    if (const std::string why = p.member->restart_reason(); !why.empty())
      co_return fail(ErrorCode::unavailable, why);
    if (p.member->removed()) {
      co_return fail(ErrorCode::denied, "the member of this board was removed while it joined");
    }
    p.waits_for = "joining: catches up with the other boards";
    CO_TRY(co_await async::sleep_for(p.world.clock, vote_poll_interval));
  }
  p.waits_for.clear();
  co_return Result<>{};
}

Result<> Node::serve_etcd_metrics() {
  Parts& p = *parts_;
  const std::vector<std::string>& urls = p.config.etcd.listen_metrics_urls;
  for (const ini::Url& url : ini::parse_urls(urls)) {
    http::TlsAccept accept;
    if (url.tls) accept = accept_with(p.world, p.credentials.etcd_server, &p.door);
    auto& server = p.etcd_metrics_http.emplace_back(
        p.serve(p.client_port->metrics_handler(), "etcd", std::move(accept), etcd_caller));
    auto bound = server->listen(p.world.network, url.address);
    if (!bound) return wrap(p.config.where(&urls), bound.error());
  }
  return {};
}

etcd::Client& Node::store() {
  Parts& p = *parts_;
  if (p.config.external_etcd()) {
    auto secure = [world = p.world, context = p.credentials.etcd_client](
                      std::unique_ptr<os::Stream> lower, std::string host) {
      return tls::connect(world, context->now, std::move(lower), std::move(host));
    };
    etcd::RemoteOptions options = etcd_remote_options(p.config, p.world.entropy, std::move(secure));
    // The caches would be ahead of etcd, and hide new writes. Only a supervisor is sure to start
    // the server again, so without one a restore with a raised revision ends nothing.
    options.pins_cluster = !p.config.supervisor_token.empty();
    options.on_history_lost = [this] {
      if (on_end_ && !std::exchange(parts_->has_lost_history, true))
        on_end_({ErrorCode::conflict,
                 "the external etcd has been restored or recovered, so this API server must start "
                 "again"});
    };
    p.remote_etcd = std::make_unique<etcd::RemoteClient>(p.world, std::move(options));
    p.external_etcd.emplace(p.config, *p.remote_etcd, p.world);
  }
  if (p.remote_etcd) return *p.remote_etcd;
  return *p.local_etcd;
}

Task<Result<>> Node::start_apiserver() {
  Parts& p = *parts_;
  CO_TRY(co_await p.open_store(&store()));
  apiserver::Options options = CO_TRY(
      apiserver_options(p.config, p.world, p.credentials.apiserver->now->options().authority_pem));
  p.api = std::make_unique<apiserver::Server>(std::move(options), *p.store, p.world, p.metrics);
  http::Transport& own =
      p.transports.emplace_back(p.world.executor, *p.api, "system:tripod",
                                std::vector<std::string>{"system:masters", "system:authenticated"});
  p.board_api = std::make_unique<kube::Client>(
      own, p.world.clock, kube::Client::Options{.user_agent = "tripod/board", .may_write = {}});
  etcd::ClusterClient* cluster = p.local_etcd.get();
  if (p.remote_etcd) cluster = p.remote_etcd.get();
  p.provisioning = std::make_unique<ProvisioningService>(
      p.config, p.authorities, ProvisioningService::Etcd{*p.store, *cluster, p.member.get()},
      *p.board_api, p.world);
  if (p.addresses != nullptr) {
    p.address_service =
        std::make_unique<AddressService>(p.config, p.credentials.health_check, *p.store,
                                         *p.addresses, *p.board_api, *p.provisioning, p.world);
  }
  p.extend_api();
  // Pods show whatever certificate they have.
  auto anybody = CO_TRY(tls::Context::open(tls::Context::Side::client,
                                           {.certificate_pem = {},
                                            .key_pem = {},
                                            .authority_pem = {},
                                            .peers = tls::PeerCertificates::none,
                                            .alpn = {"http/1.1"}},
                                           p.world.entropy));
  p.api->reach_nodes([world = p.world, kubelet = p.credentials.kubelet, anybody](
                         std::unique_ptr<os::Stream> lower, std::string host,
                         apiserver::Target::Security security) {
    const bool known = security == apiserver::Target::Security::kubelet;
    return tls::connect(world, known ? kubelet->now : anybody, std::move(lower), std::move(host));
  });
  Credentials::Context shown = p.credentials.proxy_client;
  // Whoever names an authority of the proxies has a certificate of it for this purpose, or none.
  if (!shown && p.config.apiserver.files.proxy_authority.empty()) shown = p.credentials.kubelet;
  p.api->identify_by([shown] {
    if (!shown) return apiserver::aggregation::Papers();
    const tls::Options& own = shown->now->options();
    return apiserver::aggregation::Papers{own.certificate_pem, own.key_pem};
  });
  CO_TRY(co_await p.api->start());
  if (p.remote_etcd && !p.config.supervisor_token.empty())
    p.components.spawn(record_own_role(p.store, &p.config, p.board_api.get(), &p.world.clock));
  p.server_health.use_api(own, p.config);
  p.components.spawn(p.server_health.scan_apps());
  p.components.spawn(p.server_health.run());
  co_return serve_updates(*p.api);
}

Result<> Node::serve_updates(http::Handler& next) {
  Parts& p = *parts_;
  update::Door::Options door{
      .name = p.config.name,
      .ready = [this] { return parts_->started && ready().has_value(); },
      .leads = [this] { return parts_->member && parts_->member->is_leader(); },
      .slots = p.slots};
  p.update_door = std::make_unique<update::Door>(std::move(door), next, p.world);
  p.api_http = p.serve(*p.update_door, "apiserver",
                       accept_with(p.world, p.server_context(), &p.door), api_caller);
  const std::uint16_t& port = p.config.apiserver.options.secure_port;
  auto bound =
      p.api_http->listen(p.world.network, {p.component_ip.value_or(p.config.address()), port});
  if (!bound) return wrap(p.config.where(&port), bound.error());
  return {};
}

/// A worker that was removed must not register its Node again. One that gets no answer starts.
Task<Result<>> Node::start_worker() {
  Parts& p = *parts_;
  p.worker = std::make_unique<WorkerLink>(p.config, p.credentials.worker_client, p.world);
  p.waits_for = "asks " + p.config.kubelet.api_server + " whether it is a worker there";
  CO_TRY(co_await p.worker->check());
  p.waits_for.clear();
  p.components.spawn(return_memory(p.world));
  p.components.spawn(p.worker->run([this](Error why) {
    if (on_end_) on_end_(std::move(why));
  }));
  co_return serve_updates(p.no_api);
}

Task<Result<>> Node::start_components() {
  Parts& p = *parts_;
  p.components.spawn(return_memory(p.world));
  p.start_containment(p.transports.emplace_back(
      p.world.executor, *p.api, "system:tripod",
      std::vector<std::string>{"system:masters", "system:authenticated"}));
  auto transport_of = [&](std::string user) -> http::Transport& {
    return p.transports.emplace_back(p.world.executor, *p.api, std::move(user),
                                     std::vector<std::string>{"system:authenticated"});
  };
  p.texts = [&api = *p.api](const kube::Resource& resource, const json::Value& object) {
    return api.text_of(resource.group, resource.version, resource.plural, object);
  };
  p.is_api_memory_short = [&api = *p.api] { return api.is_memory_short(); };
  p.renewal_delay = [&api = *p.api] { return api.lease_renewal_delay(); };
  if (p.config.controller_manager.ingress.has_local_names)
    p.components.spawn(
        publish_reserved_hosts(&p.config, &p.credentials, p.world, p.board_api.get()));
  if (p.config.has(Role::controller_manager)) {
    controllers::Config options = controller_options(
        p.config, p.world.entropy, p.credentials.apiserver->now->options().authority_pem);
    options.ingress.reserved_hosts = &p.own_hosts;
    options.texts = &p.texts;
    options.is_api_memory_short = &p.is_api_memory_short;
    options.quarantine = p.quarantine();
    options.leader_election.server_delay = &p.renewal_delay;
    options.default_toleration_seconds =
        p.config.apiserver.options.admission.tolerations.unreachable_seconds;
    const std::string& ca_file = p.config.apiserver.files.authority;
    options.local_ca_folders = {p.config.data_dir + "/pki", ca_file.substr(0, ca_file.rfind('/'))};
    if (const pki::Authority* authority = p.authorities.get(Signer::kubernetes)) {
      p.request_signer = std::make_unique<RequestSigner>(*authority, p.world.entropy);
      options.signer = p.request_signer.get();
    }
    p.controller_manager = std::make_unique<controllers::ControllerManager>(
        transport_of("system:kube-controller-manager"), p.world, std::move(options), &p.metrics);
    p.spawn_role(p.controller_manager->run());
  }
  if (p.config.has(Role::scheduler)) {
    scheduler::Config options = CO_TRY(scheduler_options(p.config, p.world));
    options.texts = &p.texts;
    options.quarantine = p.quarantine();
    options.leader_election.server_delay = &p.renewal_delay;
    p.scheduler = std::make_unique<scheduler::Scheduler>(transport_of("system:kube-scheduler"),
                                                         p.world, std::move(options), &p.metrics);
    p.spawn_role(p.scheduler->run());
  }
  co_return Result<>{};
}

void Node::start_renewal() {
  Parts& p = *parts_;
  p.renewal = std::make_unique<Renewal>(p.config, p.authorities, p.board_api.get(), p.world,
                                        p.metrics, [this] { take_new_certificates(); });
  if (p.pods && p.server_context()) {
    std::vector<std::string> names = kubelet_options(p.config).node_ips;
    names.push_back(p.config.name);
    p.renewal->serve_kubelet(std::move(names), [&p](const pki::KeyPair* pair) {
      const Result<> shown = p.pods->show(pair, p.world.entropy);
      p.log.set_fault(protocol::faults::certificate_reload, shown ? "" : shown.error().message,
                      "kubelet");
    });
  }
  p.components.spawn(p.renewal->run());
}

void Node::make_notifier() {
  Parts& p = *parts_;
  if (!p.config.has(Role::etcd) && !p.config.has(Role::apiserver)) return;
  p.server_health.expect_problems(p.config.name);
  if (!p.config.supervisor_token.empty()) return;
  p.monitor.emplace(p.config, p.world, p.member, p.server_health,
                    [this] { return parts_->own_status(health()); });
  p.components.spawn(p.monitor->run());
}

void Node::start_watching() {
  Parts& p = *parts_;
  p.components.spawn(watch_damage(p.config.data_dir, p.world, &p.metrics));
  p.components.spawn(sensors::monitor(p.world, [&p](const sensors::Readings& readings) {
    p.readings = readings;
    set_sensor_metrics(p.metrics, readings);
  }));
  if (p.slots != nullptr) {
    p.components.spawn(show_update(p.slots, p.world, &p.metrics));
    p.components.spawn(watch_stalls(p.config.data_dir, p.world, &p.metrics));
  }
  if (!p.config.backup.target.empty())
    p.components.spawn(
        watch_backups(p.config.data_dir, p.config.backup.interval, p.world, &p.metrics));
}

void Node::take_new_certificates() {
  Parts& p = *parts_;
  report_unusable_cas(p.config, p.world);
  auto fresh = load_credentials(p.config, p.world);
  p.log.set_fault(protocol::faults::certificate_reload, fresh ? "" : fresh.error().message);
  if (!fresh) {
    p.log.error("certificates stay as they were", LogField("why", fresh.error().message));
    return;
  }
  p.credentials.take(*fresh);
  p.log.info("new connections use the certificates that are in the files now");
}

Result<> Node::start_balancer() {
  Parts& p = *parts_;
  const BalancerSection& section = p.config.balancer;
  CHECK(p.relay != nullptr);
  p.balancing = std::make_unique<Balancing>(p.config, p.credentials.health_check, p.world, *p.relay,
                                            p.metrics, p.ledger, p.rates);
  auto started = p.balancing->start(p.board_api.get(), [&p] { return p.api && p.api->ready(); });
  if (!started) return wrap(p.config.where(&section.options.listen), started.error());
  if (p.store != nullptr && p.addresses != nullptr) {
    p.balancing->share_address(
        {.store = *p.store,
         .member = p.member.get(),
         .addresses = *p.addresses,
         .is_well = [this] { return parts_->started && ready().has_value(); },
         .use = [this](std::vector<std::string> shared) { share(std::move(shared)); }});
  }
  return {};
}

void Node::share(std::vector<std::string> addresses) {
  Parts& p = *parts_;
  p.config.balancer.virtual_ip = std::move(addresses);
  if (p.pods) p.pods->network().set_virtual_ips(p.config.balancer.virtual_ip);
  if (p.renewal) p.renewal->look_soon();
}

Task<Result<>> Node::start_kubelet() {
  Parts& p = *parts_;
  CHECK(p.pod_machine.has_value());
  PodRole::Api api{.texts = p.texts, .quarantine = p.quarantine(), .board = p.server_context()};
  api.kubelet = api.network = p.worker.get();
  if (p.api) {
    api.kubelet = &p.transports.emplace_back(
        p.world.executor, *p.api, "system:node:" + p.config.name,
        std::vector<std::string>{"system:nodes", "system:authenticated"});
    api.network = &p.transports.emplace_back(
        p.world.executor, *p.api, "system:tripod:network:" + p.config.name,
        std::vector<std::string>{"tripod:node-network", "system:authenticated"});
  }
  p.pods = CO_TRY(PodRole::create(p.config, *p.pod_machine, p.world, std::move(api), p.metrics));
  // A worker knows the virtual IP only as its API server.
  const auto server = parse_endpoint(p.config.kubelet.api_server);
  p.pods->network().set_virtual_ips(p.worker && server ? std::vector{server->host}
                                                       : p.config.balancer.virtual_ip);
  p.pods_http = p.serve(p.pods->door(), "kubelet", accept_with(p.world, p.pods->context(), &p.door),
                        api_caller);
  const kubelet::Options options = kubelet_options(p.config);
  for (const std::string& ip : options.node_ips) {
    auto bound = p.pods_http->listen(p.world.network, {ip, options.port});
    if (!bound) co_return wrap(p.config.where(&p.config.kubelet.options.port), bound.error());
  }
  if (http::Transport* remote = p.remote_api()) p.start_containment(*remote);
  p.start_failover();
  p.pods->kubelet().observe_image_damage([&p](const auto& found) { p.damage.add(found); });
  p.components.spawn(p.damage.close_stale_image_incidents());
  p.spawn_role(p.pods->run());
  co_return Result<>{};
}

Result<> Node::start_local_http() {
  Parts& p = *parts_;
  p.local = std::make_unique<LocalHttp>(
      p.metrics, [this] { return ready(); },
      LocalHttp::SupervisorRoutes{
          .member = [&p] { return p.member_report(); },
          .facts = [this] { return parts_->server_report(ready().has_value()); },
          .set_problems = [&p](const json::Value& all) { p.server_health.set_problems(all); },
          .token = p.config.supervisor_token});
  p.local_http = p.serve(*p.local, "metrics", {}, etcd_caller);
  const os::Address& address = p.config.metrics.listen;
  auto bound = p.local_http->listen(p.world.network, address);
  if (!bound) return wrap(p.config.where(&address), bound.error());
  return {};
}

void Node::end_for_removal() {
  if (on_end_) {
    on_end_({ErrorCode::denied,
             std::format("etcd: the member of this board has been permanently removed from the "
                         "cluster; remove the data in {} before it is added anew",
                         parts_->member->options().data_dir)});
  }
}

Result<> Node::ready() const {
  const Parts& p = *parts_;
  if (p.worker) return p.worker->state();
  if (p.member && p.member->removed()) {
    return fail(ErrorCode::unavailable, "the etcd member was removed from the cluster");
  }
  if (p.member && p.member->leader() == 0) {
    const std::string problem = p.member->history_problem();
    return fail(ErrorCode::unavailable,
                "etcd has no leader" + (problem.empty() ? "" : ": " + problem));
  }
  if (p.config.has(Role::apiserver) && (!p.api || !p.api->ready())) {
    return fail(ErrorCode::unavailable, "the API server is not ready");
  }
  return {};
}

boards::Heartbeat Node::health() const {
  const Parts& p = *parts_;
  if (!p.started && !p.waits_for.empty()) return {boards::Health::waiting, p.waits_for};
  if (!p.started) return {boards::Health::starting, "starting"};
  if (p.member && !p.member->has_quorum()) {
    if (auto problem = p.member->history_problem(); !problem.empty()) {
      return {boards::Health::waiting, std::move(problem)};
    }
    return {boards::Health::waiting, "etcd has no leader: too few other boards are there"};
  }
  // An etcd elsewhere may be gone; one of our own has a leader, so that nothing is missing.
  if (auto now = ready(); !now) {
    const bool own = p.member != nullptr && !p.member->no_space();
    return {own ? boards::Health::sick : boards::Health::waiting, now.error().message};
  }
  if (!p.member) return {boards::Health::ready, "serves"};
  return {boards::Health::ready, p.member->is_leader()
                                     ? std::string("serves, leads etcd")
                                     : std::format("serves, follows etcd member {:x}",
                                                   static_cast<std::uint64_t>(p.member->leader()))};
}

Task<void> Node::shut_down_pods() {
  if (parts_->failover) co_await parts_->failover->shut_down();
}

Task<void> Node::stop() {
  Parts& p = *parts_;
  p.log.info("stopping");
  if (p.balancing) co_await p.balancing->hand_over();
  p.removal.reset();
  p.repair_restart.reset();
  if (p.api) p.api->begin_shutdown();
  // The elected components release their leases through the API server, which needs etcd: both go
  // later.
  p.components.cancel();
  co_await p.components.join();
  if (p.balancing) co_await p.balancing->stop();
  co_await p.drain(p.pods_http.get(), local_drain_timeout);
  if (p.pods) co_await p.pods->stop();
  if (p.worker) co_await p.worker->stop();
  for (http::InProcessTransport& transport : p.transports) co_await transport.drain();
  if (p.api) co_await p.api->leave();
  co_await p.drain(p.api_http.get(), drain_timeout);  // requests under way need caches and webhooks
  if (p.api) co_await p.api->stop();
  if (p.external_etcd) co_await p.external_etcd->stop();
  if (p.remote_etcd) co_await p.remote_etcd->stop();
  co_await p.drain(p.etcd_http.get(), local_drain_timeout);
  for (auto& server : p.etcd_metrics_http) co_await p.drain(server.get(), local_drain_timeout);
  if (p.member) co_await p.member->stop();
  co_await p.damage.flush();
  co_await p.drain(p.local_http.get(), local_drain_timeout);
  if (p.containment && p.started) p.containment->on_stop();
  p.log.info("stopped");
}

}  // namespace tripod::node
