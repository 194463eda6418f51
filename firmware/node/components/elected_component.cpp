#include "firmware/node/components/elected_component.h"

#include "firmware/controllers/manager.h"
#include "firmware/kube/client/client.h"
#include "firmware/node/provisioning/renewing_transport.h"
#include "firmware/node/provisioning/request_signer.h"
#include "firmware/node/settings.h"
#include "firmware/scheduler/scheduler.h"
#include "platform/http/server.h"
#include "platform/os/text_file.h"
#include "platform/tls/stream.h"

namespace tripod::node {
namespace {

constexpr std::size_t component_pem_bytes_max = 256 * 1024;
constexpr std::chrono::days self_signed_lifetime{365};
constexpr Duration health_drain_timeout = Milliseconds(200);
constexpr Duration api_check_interval = std::chrono::seconds(10);
constexpr Duration api_retry_interval = std::chrono::seconds(1);

/// Reads the component's own Lease now and then, and says why if it cannot.
Task<void> check_api(os::World world, http::Transport* api, std::string lease,
                     std::string* failure) {
  kube::Client client(*api, world.clock, {.may_write = {}});
  const Logger log(world.log, "health");
  do {
    const auto read = co_await client.get(kube::resources::leases, "kube-system", lease);
    if ((co_await async::current_scope()).cancelled()) co_return;
    const std::string now = read || read.error().is_not_found() ? "" : read.error().to_string();
    if (std::exchange(*failure, now) != now && !now.empty())
      log.error("cannot use the API server of --kubeconfig", LogField("why", now));
  } while (co_await async::sleep_for(world.clock,
                                     failure->empty() ? api_check_interval : api_retry_interval));
}

/// As upstream, it is healthy while it runs, whether it leads or not. It is ready only while it can
/// use the API.
class HealthHandler final : public http::Handler {
 public:
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    const std::string_view path = exchange->request().path;
    const std::string_view route = path.substr(0, path.find('?'));
    const bool is_check = route == "/healthz" || route == "/livez" || route == "/readyz";
    const bool is_failed = route == "/readyz" && !api_failure.empty();
    http::ResponseHead head{.status = is_failed  ? 500
                                      : is_check ? 200
                                                 : 404,
                            .headers = {{"content-type", "text/plain; charset=utf-8"}}};
    co_await http::send(*exchange, std::move(head),
                        share(is_failed  ? api_failure + "\n"
                              : is_check ? "ok"
                                         : "expected /healthz, /livez or /readyz\n"));
  }

  std::string api_failure = "the API server has not answered yet";
};

Result<pki::KeyPair> read_pair(os::Storage& storage, const TlsFiles& files) {
  std::string certificate =
      TRY(os::read_text_file(storage, files.certificate, component_pem_bytes_max));
  std::string key = TRY(os::read_text_file(storage, files.key, component_pem_bytes_max));
  return pki::KeyPair{std::move(certificate), std::move(key)};
}

Result<pki::KeyPair> serving_pair(os::World world, const TlsFiles& files) {
  if (!files.certificate.empty()) return read_pair(world.storage, files);
  const WallTime now = world.clock.wall_now();
  const auto signer =
      TRY(pki::Authority::create("localhost-ca", self_signed_lifetime, now, world.entropy));
  return signer.issue({.common_name = "localhost",
                       .names = {"localhost", "127.0.0.1"},
                       .server = true,
                       .lifetime = self_signed_lifetime},
                      now, world.entropy);
}

Result<http::TlsAccept> health_tls(os::World world, const TlsFiles& files) {
  pki::KeyPair pair = TRY(serving_pair(world, files));
  const auto context = TRY(tls::Context::open(tls::Context::Side::server,
                                              {.certificate_pem = std::move(pair.certificate_pem),
                                               .key_pem = std::move(pair.key_pem),
                                               .peers = tls::PeerCertificates::none,
                                               .alpn = {"h2", "http/1.1"}},
                                              world.entropy));
  return [world, context](std::unique_ptr<os::Stream> lower) {
    return tls::accept(world, context, std::move(lower));
  };
}

/// All that may fail before anything runs.
struct ElectedSetup {
  KubeletConnection connection;
  http::TlsAccept accept = {};
  std::optional<pki::Authority> authority = {};
  std::string root_ca_pem = {};
  scheduler::Config scheduler = {};
};

Result<ElectedSetup> prepare_elected(os::World world, const ComponentConfig& component) {
  ElectedSetup setup{TRY(kubelet_connection(component.config, world))};
  kube::Kubeconfig& kubeconfig = setup.connection.kubeconfig;
  if (const auto master = parse_endpoint(component.master)) {
    kubeconfig.host = master->host;
    kubeconfig.port = master->port;
  }
  auto accept = health_tls(world, component.serving_files);
  if (!accept) return wrap("--tls-cert-file", accept.error());
  setup.accept = std::move(*accept);
  if (!component.signing_files.key.empty()) {
    auto authority =
        read_pair(world.storage, component.signing_files).and_then([&](pki::KeyPair pair) {
          return pki::Authority::open(std::move(pair), world.entropy);
        });
    if (!authority) return wrap("--cluster-signing-key-file", authority.error());
    setup.authority = std::move(*authority);
  }
  setup.root_ca_pem = kubeconfig.certificate_authority_data;
  if (!component.root_ca_file.empty()) {
    auto pem = os::read_text_file(world.storage, component.root_ca_file, component_pem_bytes_max);
    if (pem) TRY(pki::describe_bundle(*pem, component.root_ca_file));
    if (!pem) return wrap("--root-ca-file", pem.error());
    setup.root_ca_pem = std::move(*pem);
  }
  setup.scheduler = TRY(scheduler_options(component.config, world));
  return setup;
}

Task<void> run_until(os::World world, Task<void> role, async::Signal* stop) {
  Scope scope(world.executor);
  scope.spawn(std::move(role));
  std::ignore = co_await stop->wait();
  scope.cancel();
  co_await scope.join();
}

}  // namespace

Task<Result<>> run_elected_component(os::World world, const ComponentConfig* component,
                                     async::Signal* stop) {
  ElectedSetup setup = CO_TRY(prepare_elected(world, *component));
  const kube::Kubeconfig& kubeconfig = setup.connection.kubeconfig;
  RenewingTransport api(world, std::make_shared<Credentials::Current>(setup.connection.context),
                        {kubeconfig.host, kubeconfig.port, kubeconfig.tls_server_name});
  HealthHandler handler;
  http::Server health(world.executor, world.clock, handler, {}, Logger(world.log, "health"),
                      std::move(setup.accept));
  Result<> outcome;
  if (component->listen.port != 0) {
    if (const auto bound = health.listen(world.network, component->listen); !bound)
      outcome = wrap("--secure-port", bound.error());
  }
  metrics::Registry metrics;
  const bool is_scheduler = component->config.has(Role::scheduler);
  Scope checks(world.executor);
  checks.spawn(check_api(world, &api, is_scheduler ? "kube-scheduler" : "kube-controller-manager",
                         &handler.api_failure));
  if (outcome && is_scheduler) {
    scheduler::Scheduler scheduler(api, world, std::move(setup.scheduler), &metrics);
    co_await run_until(world, scheduler.run(), stop);
  } else if (outcome) {
    controllers::Config options =
        controller_options(component->config, world.entropy, setup.root_ca_pem);
    std::optional<RequestSigner> signer;
    if (setup.authority) options.signer = &signer.emplace(*setup.authority, world.entropy);
    controllers::ControllerManager manager(api, world, std::move(options), &metrics);
    co_await run_until(world, manager.run(), stop);
  }
  checks.cancel();
  co_await checks.join();
  co_await health.drain(world.clock.now() + health_drain_timeout);
  co_await api.drain();
  co_return outcome;
}

}  // namespace tripod::node
