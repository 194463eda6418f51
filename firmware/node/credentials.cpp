#include "firmware/node/credentials.h"

#include <algorithm>
#include <format>

#include "firmware/protocol/faults.h"
#include "platform/base/text.h"
#include "platform/https/connect.h"
#include "platform/ini/problems.h"
#include "platform/os/text_file.h"
#include "platform/pki/authority.h"

namespace tripod::node {
namespace {

constexpr std::size_t pem_file_bytes_max = 64 * 1024;

class Loader {
 public:
  Loader(const Config& config, os::World world) : config_(config), world_(world) {}

  Result<Credentials::Context> open(tls::Context::Side side, const TlsFiles& files,
                                    tls::PeerCertificates peers, std::vector<std::string> alpn) {
    tls::Options options{.peers = peers, .alpn = std::move(alpn)};
    // Whoever has such a name has it from the proxies' authority.
    options.further_prefix = apiserver::proxy_prefix;
    ini::Problems problems;
    for (auto [file, out] : {std::pair(&files.certificate, &options.certificate_pem),
                             std::pair(&files.key, &options.key_pem),
                             std::pair(&files.authority, &options.authority_pem),
                             std::pair(&files.proxy_authority, &options.further_authority_pem)}) {
      if (file->empty()) continue;  // one that may be absent
      auto content = os::read_text_file(world_.storage, *file, pem_file_bytes_max);
      if (content) {
        *out = std::move(*content);
      } else {
        problems.add(wrong(file, content.error()).error().message);
      }
    }
    if (problems.any()) return problems.error();
    TRY(check_dates(files, options));
    auto context = tls::Context::open(side, std::move(options), world_.entropy);
    if (!context) {
      return fail(context.error().code,
                  std::format("{}: {} ({}); expected a certificate and its own key in PEM",
                              config_.where(&files.certificate), context.error().message,
                              config_.where(&files.key)));
    }
    return std::make_shared<Credentials::Current>(std::move(*context));
  }

 private:
  std::unexpected<Error> wrong(const std::string* file, const Error& error) {
    return fail(error.code, std::format("{}: {}; expected a readable PEM file", config_.where(file),
                                        error.message));
  }

  /// An expired certificate would only fail every handshake; say so before anything starts. One
  /// that is not valid yet may be a clock that is not set yet, which the handshakes will tell.
  Result<> check_dates(const TlsFiles& files, const tls::Options& options) {
    ini::Problems problems;
    for (auto [file, pem] : {std::pair(&files.certificate, &options.certificate_pem),
                             std::pair(&files.authority, &options.authority_pem),
                             std::pair(&files.proxy_authority, &options.further_authority_pem)}) {
      if (file->empty()) continue;
      const auto end_of = [](const auto& facts) { return facts.not_after; };
      const auto end = file == &files.certificate
                           ? pki::describe(*pem).transform(end_of)
                           : pki::describe_bundle(*pem, *file).transform(end_of);
      if (!end) {
        problems.add(wrong(file, end.error()).error().message);
      } else if (*end < world_.clock.wall_now()) {
        problems.add(std::format("{}: the certificate expired on {}; expected one that is valid",
                                 config_.where(file), to_rfc3339(*end)));
      }
    }
    if (problems.any()) return problems.error();
    return {};
  }

  const Config& config_;
  os::World world_;
};

/// One context: its place, and what it is made of.
struct Wanted {
  bool needed;
  Credentials::Context Credentials::* out;
  tls::Context::Side side;
  const TlsFiles& files;
  tls::PeerCertificates peers;
  std::vector<std::string> alpn;
};

/// Without files for health checks, API servers are shown the board's own certificate, or none.
/// They refuse the one that is for kubelets.
Result<> add_health_check(Credentials& credentials, Loader& loader, const TlsFiles& own_files,
                          os::World world) {
  if (credentials.health_check || !credentials.apiserver) return {};
  const auto own =
      loader.open(tls::Context::Side::client, own_files, tls::PeerCertificates::none, {});
  tls::Options options = own ? (*own)->now->options() : tls::Options();
  options.alpn = {"http/1.1"};
  options.authority_pem = credentials.apiserver->now->options().authority_pem;
  options.peers = tls::PeerCertificates::required;
  credentials.health_check = std::make_shared<Credentials::Current>(
      TRY(tls::Context::open(tls::Context::Side::client, std::move(options), world.entropy)));
  return {};
}

Result<> add_worker_contexts(Credentials& credentials, Loader& loader, const TlsFiles& files) {
  using enum tls::Context::Side;
  using enum tls::PeerCertificates;
  credentials.worker_client = TRY(loader.open(client, files, required, {"h2", "http/1.1"}));
  credentials.worker_server = TRY(loader.open(server, files, required, {"h2", "http/1.1"}));
  return {};
}

}  // namespace

void Credentials::take(const Credentials& fresh) {
  for (const auto& [own, other] :
       {std::pair(etcd_server, fresh.etcd_server), std::pair(peer_server, fresh.peer_server),
        std::pair(peer_client, fresh.peer_client), std::pair(etcd_client, fresh.etcd_client),
        std::pair(apiserver, fresh.apiserver), std::pair(kubelet, fresh.kubelet),
        std::pair(proxy_client, fresh.proxy_client), std::pair(health_check, fresh.health_check),
        std::pair(worker_client, fresh.worker_client),
        std::pair(worker_server, fresh.worker_server)}) {
    if (own && other) own->now = other->now;
  }
}

void report_unusable_cas(const Config& config, os::World world) {
  for (const ini::Setting& setting : config_keys()) {
    const std::string_view key = setting.key;
    if (!key.ends_with("ca-file") && !key.ends_with("cafile") &&
        !key.ends_with("certificate-authority"))
      continue;
    const std::string file(ini::text_field(setting, &config));
    if (file.empty()) continue;
    const auto pem = os::read_text_file(world.storage, file, https::ca_file_bytes_max);
    if (!pem) continue;  // whoever needs the file reports that
    const auto facts = pki::describe_bundle(*pem, file);
    Logger(world.log, "tls")
        .set_fault(protocol::faults::ca_file,
                   facts ? join(facts->skipped, "; ") : facts.error().message,
                   std::format("{}.{}", setting.section, key));
  }
}

Result<Credentials> load_credentials(const Config& config, os::World world) {
  using enum tls::Context::Side;
  using enum tls::PeerCertificates;
  const EtcdSection& etcd = config.etcd;
  const bool serves_etcd = config.has(Role::etcd);
  const bool serves_api = config.has(Role::apiserver);
  const TlsFiles& own = config.management_files;
  const ApiserverSection& api = config.apiserver;
  const bool proxies = serves_api && !api.proxy_files.certificate.empty();
  const bool peers_use_tls = serves_etcd && any_tls(etcd.options.listen_peer_urls);
  const bool etcd_uses_tls = config.external_etcd() && !api.etcd_files.authority.empty();
  const Wanted wanted[] = {
      {serves_etcd && (any_tls(etcd.listen_client_urls) || any_tls(etcd.listen_metrics_urls)),
       &Credentials::etcd_server,
       server,
       etcd.files,
       required,
       {"h2", "http/1.1"}},
      {peers_use_tls,
       &Credentials::peer_server,
       server,
       etcd.peer_files,
       required,
       {"tripod-raft/1"}},
      {peers_use_tls,
       &Credentials::peer_client,
       client,
       etcd.peer_files,
       required,
       {"tripod-raft/1"}},
      {etcd_uses_tls, &Credentials::etcd_client, client, api.etcd_files, required, {"h2"}},
      {serves_api, &Credentials::apiserver, server, api.files, optional, {"h2", "http/1.1"}},
      {config.has(Role::apiserver),
       &Credentials::kubelet,
       client,
       config.apiserver.kubelet_files,
       config.apiserver.kubelet_files.authority.empty() ? none : required,
       {"http/1.1"}},
      {!own.certificate.empty(),
       &Credentials::worker_server,
       server,
       own,
       required,
       {"h2", "http/1.1"}},
      {proxies, &Credentials::proxy_client, client, api.proxy_files, none, {"http/1.1"}},
      {config.has(Role::balancer),
       &Credentials::health_check,
       client,
       config.balancer.health_check_files,
       required,
       {"http/1.1"}},
  };
  Credentials credentials;
  ini::Problems problems;
  Loader loader(config, world);
  for (const Wanted& one : wanted) {
    if (!one.needed) continue;
    auto context = loader.open(one.side, one.files, one.peers, one.alpn);
    if (context) {
      credentials.*one.out = std::move(*context);
    } else {
      problems.add(context.error().message);
    }
  }
  if (problems.any()) return problems.error();
  TRY(add_health_check(credentials, loader, config.own_files, world));
  if (config.is_worker()) TRY(add_worker_contexts(credentials, loader, config.kubelet.files));
  return credentials;
}

Result<KubeletConnection> kubelet_connection(const Config& config, os::World world) {
  const std::string& file = config.kubelet.kubeconfig;
  auto read = kube::Kubeconfig::load(world.storage, std::span(&file, 1));
  if (!read) return wrap(config.where(&file), read.error());
  if (read->client_certificate_data.empty()) {
    return fail(ErrorCode::invalid,
                std::format("{}: expected a user with a client certificate", config.where(&file)));
  }
  auto context = tls::Context::open(tls::Context::Side::client,
                                    {.certificate_pem = read->client_certificate_data,
                                     .key_pem = read->client_key_data,
                                     .authority_pem = read->certificate_authority_data,
                                     .alpn = {"h2", "http/1.1"}},
                                    world.entropy);
  if (!context) return wrap(config.where(&file), context.error());
  return KubeletConnection{std::move(*read), std::move(*context)};
}

}  // namespace tripod::node
