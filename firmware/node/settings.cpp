#include "firmware/node/settings.h"

#include <algorithm>
#include <format>

#include "firmware/election/elector.h"
#include "firmware/kube/client/config/kubeconfig.h"
#include "firmware/scheduler/configuration.h"
#include "platform/base/check.h"
#include "platform/https/connect.h"
#include "platform/ini/problems.h"
#include "platform/os/text_file.h"

namespace tripod::node {
namespace {

constexpr std::size_t file_bytes_max = 256 * 1024;

/// A webhook as its kubeconfig describes it; none without a file.
Result<apiserver::WebhookServer> read_webhook(os::Storage& storage, const std::string& file) {
  if (file.empty()) return apiserver::WebhookServer{};
  kube::Kubeconfig config = TRY(kube::Kubeconfig::load(storage, std::span(&file, 1)));
  if (config.certificate_authority_data.empty() && !config.certificate_authority.empty())
    return fail(ErrorCode::invalid, "certificate-authority is empty; expected the webhook's CA");
  if (config.certificate_authority_data.empty() && config.insecure_skip_tls_verify) {
    return fail(
        ErrorCode::invalid,
        "insecure-skip-tls-verify is not supported; expected certificate-authority of the cluster");
  }
  https::Url url = TRY(https::parse_url(config.server));
  return apiserver::WebhookServer{
      .service = {.host = url.host,
                  .port = url.port,
                  .server_name = std::move(config.tls_server_name),
                  .authority_pem = std::move(config.certificate_authority_data),
                  .certificate_pem = std::move(config.client_certificate_data),
                  .key_pem = std::move(config.client_key_data),
                  .host_header = host_header(url)},
      .path = std::move(url.path),
      .token = std::move(config.token)};
}

/// Unless the owner has chosen its times, a lease outlasts an election of etcd and slow writes.
/// `configured` is part of `config`.
election::Config election_options(const Config& config, const election::Config& configured,
                                  os::Entropy& entropy) {
  election::Config options = configured;
  options.identity = election::make_identity(config.name, entropy);
  if (config.sources.is_set(&config, &configured.lease_duration) ||
      config.sources.is_set(&config, &configured.renew_deadline))
    return options;
  using std::chrono::seconds;
  const auto slower = config.etcd.options.election_timeout - etcd::Options().election_timeout;
  options.extension_max = std::chrono::floor<seconds>(options.lease_duration);
  options.extension_min =
      std::clamp(std::chrono::ceil<seconds>(2 * slower), seconds(0), options.extension_max);
  return options;
}

}  // namespace

etcd::Options etcd_options(const Config& config) {
  etcd::Options options = config.etcd.options;
  if (config.joins()) {
    options.initial_cluster = config.joined_cluster;
    options.initial_cluster_state = "existing";
  }
  options.log_store.keep_format = config.on_trial;
  options.wants_vote = config.joins();
  options.healing.enabled = config.self_heal;
  options.healing.scrub_interval = config.scrub_interval;
  options.recovers_space = !config.identity_files().certificate.empty();
  return options;
}

Result<apiserver::Options> apiserver_options(const Config& config, os::World world,
                                             std::string root_ca_pem, ini::Problems* found) {
  const ApiserverSection& section = config.apiserver;
  apiserver::Options options = section.options;
  options.root_ca_pem = std::move(root_ca_pem);
  options.outgoing = https::with_cluster_cas(world.storage, std::move(options.outgoing));
  options.flags = section_values(config, "apiserver");
  options.admission.has_local_names = config.controller_manager.ingress.has_local_names;
  // No Lease states these times, so the server cannot see that the owner has shortened them.
  options.lease_renewal_delay_max = std::min<Milliseconds>(
      {options.lease_renewal_delay_max,
       config.controller_manager.leader_election.renew_deadline / 5,
       config.scheduler.leader_election.renew_deadline / 5,
       Milliseconds(config.controller_manager.node_monitor_grace_period) / 20});
  ini::Problems problems;
  const auto report = [&](const void* field, const Error& error) {
    add_file_problem(problems, config, field, error);
  };
  // None if no file is named, or if it cannot be read.
  const auto read = [&](const void* field, const std::string& file) -> std::optional<std::string> {
    if (file.empty()) return std::nullopt;
    const bool is_bundle = field == &section.oidc_ca_file;
    auto text = os::read_text_file(world.storage, file,
                                   is_bundle ? https::ca_file_bytes_max : file_bytes_max);
    if (is_bundle && text && text->empty())  // it would stand for the public CAs
      text = fail(ErrorCode::invalid, "the file is empty; expected CA certificates in PEM");
    if (text) return std::move(*text);
    report(field, text.error());
    return std::nullopt;
  };
  for (const auto& [file, content] :
       {std::pair(&section.signing_key_file, &options.service_account_signing_key),
        std::pair(&section.token_auth_file, &options.token_auth_csv),
        std::pair(&section.oidc_ca_file, &options.oidc.authority_pem),
        std::pair(&section.files.proxy_authority, &options.requestheader_ca_pem)}) {
    *content = read(file, *file).value_or("");
  }
  for (const std::string& file : section.key_files) {
    options.service_account_keys.push_back(read(&section.key_files, file).value_or(""));
  }
  const auto keep = [&](const void* field, auto parsed, auto& out) {
    if (!parsed) return report(field, parsed.error());
    out = std::move(*parsed);
  };
  for (const auto& [file, server] :
       {std::pair(&section.token_webhook_file, &options.token_webhook.server),
        std::pair(&section.access_webhook_file, &options.access_webhook.server)}) {
    keep(file, read_webhook(world.storage, *file), *server);
  }
  if (const auto text = read(&section.encryption_file, section.encryption_file)) {
    keep(&section.encryption_file, apiserver::Encryption::parse(*text, section.etcd_prefix),
         options.encryption);
  }
  if (const auto text = read(&section.audit_policy_file, section.audit_policy_file)) {
    keep(&section.audit_policy_file, apiserver::audit::Policy::parse(*text), options.audit_policy);
  }
  if (const std::string& file = section.admission_file; !file.empty()) {
    auto done = apiserver::admission::read_configuration(world.storage, file, options.admission);
    if (!done) report(&file, done.error());
  }
  if (found != nullptr) found->merge(problems);
  if (problems.any()) return problems.error();
  return options;
}

etcd::RemoteOptions etcd_remote_options(const Config& config, os::Entropy& entropy,
                                        decltype(etcd::RemoteOptions::tls) tls) {
  etcd::RemoteOptions options;
  for (const std::string& text : config.apiserver.etcd_servers) {
    auto server = parse_endpoint(text);
    CHECK(server.has_value(), "load_config() has read them");
    options.endpoints.push_back({std::move(server->host), server->port, server->tls});
  }
  options.first = entropy.next() % options.endpoints.size();  // boards spread over the members
  options.tls = std::move(tls);
  options.prefix = config.apiserver.etcd_prefix;
  // Compaction keeps at least its interval of history; a watch has to resume from within.
  options.progress_interval =
      std::min(options.progress_interval, config.apiserver.options.etcd_compaction_interval / 3);
  return options;
}

controllers::Config controller_options(const Config& config, os::Entropy& entropy,
                                       std::string root_ca_pem) {
  controllers::Config options = config.controller_manager;
  options.leader_election =
      election_options(config, config.controller_manager.leader_election, entropy);
  options.root_ca_pem = std::move(root_ca_pem);
  options.is_pod_gc_threshold_set =
      config.sources.is_set(&config, &config.controller_manager.terminated_pod_gc_threshold);
  return options;
}

Result<scheduler::Config> scheduler_options(const Config& config, os::World world,
                                            ini::Problems* found) {
  scheduler::Config options = config.scheduler;
  options.leader_election =
      election_options(config, config.scheduler.leader_election, world.entropy);
  if (const std::string& file = config.scheduler_file; !file.empty()) {
    const Result<> read =
        world.storage.read_file(file, file_bytes_max).and_then([&](const Bytes& text) {
          return scheduler::read_configuration(text, options);
        });
    if (!read && found != nullptr) add_file_problem(*found, config, &file, read.error());
    if (!read) return wrap(config.where(&file), read.error());
  }
  return options;
}

}  // namespace tripod::node
