#include "firmware/node/common_names.h"

#include "firmware/alerts/formats.h"
#include "firmware/kube/client/config/kubeconfig.h"
#include "firmware/node/config/registries.h"
#include "firmware/protocol/faults.h"
#include "platform/https/connect.h"
#include "platform/os/text_file.h"
#include "platform/pki/authority.h"
#include "platform/tls/common_name.h"

namespace tripod::node {
namespace {

static_assert(tls::common_name_fault.name == protocol::faults::common_name.name);

using Texts = std::vector<std::string>;

/// Of those URLs that use TLS. They may have a user and a password.
Texts hosts_of(const Texts& urls) {
  Texts hosts;
  for (const std::string& url : urls) {
    if (const auto request = alerts::request_for(url); request && request->url.tls)
      hosts.push_back(request->url.host);
  }
  return hosts;
}

Texts registry_urls(const Config& config) {
  Texts urls;
  const auto places = parse_mirrors(config.registries.mirrors);
  if (!places) return urls;
  for (const kubelet::RegistryPlace& place : *places)
    urls.insert(urls.end(), place.urls.begin(), place.urls.end());
  return urls;
}

void report_servers(os::World world, const std::string& pem, const Texts& hosts) {
  for (const std::string& server : pki::servers_by_common_name(pem, hosts))
    tls::report_common_name(world.log, server, true);
}

void report_webhook(os::World world, const std::string& file) {
  if (file.empty()) return;
  const auto webhook = kube::Kubeconfig::load(world.storage, std::span(&file, 1));
  if (!webhook) return;
  const std::string& name = webhook->tls_server_name;
  report_servers(world, webhook->certificate_authority_data,
                 name.empty() ? hosts_of({webhook->server}) : Texts{name});
}

}  // namespace

void report_common_names(const Config& config, os::World world) {
  const std::pair<std::string, Texts> urls_by_file[] = {
      {config.alerts.webhook_ca_file, {config.alerts.webhook, config.alerts.heartbeat_url}},
      {config.apiserver.oidc_ca_file, {config.apiserver.options.oidc.issuer_url}},
      {config.backup.s3_ca_file, {config.backup.s3_endpoint}},
      {config.registries.ca_file, registry_urls(config)}};
  // Whoever needs a file reports that it cannot be read.
  const auto report_file = [&](const std::string& file, const Texts& urls) {
    if (file.empty() || file == https::public_ca_file) return;
    if (const auto pem = os::read_text_file(world.storage, file, https::ca_file_bytes_max))
      report_servers(world, *pem, hosts_of(urls));
  };
  Texts all_urls = {config.update.channel};
  for (const auto& [file, urls] : urls_by_file) {
    report_file(file, urls);
    all_urls.insert(all_urls.end(), urls.begin(), urls.end());
  }
  report_file(config.outgoing_ca_file, all_urls);
  report_webhook(world, config.apiserver.token_webhook_file);
  report_webhook(world, config.apiserver.access_webhook_file);
}

}  // namespace tripod::node
