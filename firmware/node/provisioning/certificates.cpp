#include "firmware/node/provisioning/certificates.h"

#include <algorithm>

#include "firmware/kube/bootstrap/token.h"
#include "platform/pki/validity.h"

namespace tripod::node {
namespace {

using Files = const TlsFiles&;

constexpr CertificateUse uses[] = {
    {"apiserver", Signer::kubernetes, [](const Config& c) -> Files { return c.identity_files(); }},
    {"apiserver-kubelet-client", Signer::kubernetes,
     [](const Config& c) -> Files { return c.apiserver.kubelet_files; }},
    {"balancer", Signer::kubernetes,
     [](const Config& c) -> Files { return c.balancer.health_check_files; }},
    {"board", Signer::kubernetes, [](const Config& c) -> Files { return c.own_files; }},
    {"apiserver-etcd-client", Signer::etcd,
     [](const Config& c) -> Files { return c.apiserver.etcd_files; }},
    {"etcd-server", Signer::etcd, [](const Config& c) -> Files { return c.etcd.files; }},
    {"etcd-peer", Signer::etcd, [](const Config& c) -> Files { return c.etcd.peer_files; }},
};

constexpr CertificateUse of_worker = {"worker", Signer::kubernetes,
                                      [](const Config& c) -> Files { return c.kubelet.files; }};

constexpr CertificateUse of_kubelet = {"kubelet", Signer::kubernetes};

void add_unique(std::vector<std::string>& items, const std::string& item) {
  if (!item.empty() && std::ranges::find(items, item) == items.end()) items.push_back(item);
}

}  // namespace

std::span<const CertificateUse> certificate_uses() {
  return uses;
}

const CertificateUse& worker_use() {
  return of_worker;
}

const CertificateUse& kubelet_use() {
  return of_kubelet;
}

const CertificateUse* find_use(std::string_view name) {
  if (name == of_kubelet.name) return &of_kubelet;
  const auto found = std::ranges::find(uses, name, &CertificateUse::name);
  return found == std::end(uses) ? nullptr : found;
}

pki::CertificateRequest certificate_request(const CertificateUse& use, const std::string& board,
                                            std::vector<std::string> names) {
  if (use.name == "apiserver") {
    return {.common_name = "kube-apiserver", .names = std::move(names), .server = true};
  }
  if (use.name == "apiserver-kubelet-client") {
    return {.common_name = "kube-apiserver-kubelet-client",
            .organization = "system:masters",
            .client = true};
  }
  if (use.name == of_worker.name || use.name == of_kubelet.name) {
    return {.common_name = std::string(node_user_prefix) + board,
            .organization = std::string(nodes_group),
            .names = std::move(names),
            .server = true,
            .client = use.name == of_worker.name};
  }
  if (use.name == "balancer") {
    return {.common_name = board, .organization = "system:monitoring", .client = true};
  }
  if (use.name == "board") {
    return {.common_name = std::string(kube::board_user_prefix) + board,
            .organization = std::string(kube::boards_group),
            .client = true};
  }
  if (use.name == "apiserver-etcd-client") {
    return {.common_name = "kube-apiserver-etcd-client", .client = true};
  }
  return {.common_name = board, .names = std::move(names), .server = true, .client = true};
}

std::chrono::seconds lifetime_for(const CertificateUse& use, std::chrono::seconds configured) {
  constexpr std::chrono::seconds serving_lifetime_max = std::chrono::days(730);
  static_assert(serving_lifetime_max < pki::server_validity_max);
  return use.name == "apiserver" ? std::min(configured, serving_lifetime_max) : configured;
}

std::vector<CertificateFiles> certificate_files(const Config& config) {
  if (config.is_worker())
    return {{&of_worker, config.kubelet.files.certificate, config.kubelet.files.key}};
  std::vector<CertificateFiles> files;
  for (const CertificateUse& use : uses) {
    const TlsFiles& named = use.files(config);
    if (named.certificate.empty() || named.key.empty()) continue;
    if (use.signer == Signer::etcd && !config.etcd_ca_file.empty()) continue;
    files.push_back({&use, named.certificate, named.key});
  }
  return files;
}

std::vector<std::string> authority_files(const Config& config, Signer signer) {
  std::vector<std::string> files;
  if (signer == Signer::kubernetes) {
    add_unique(files, config.identity_files().authority);
    add_unique(files, config.balancer.health_check_files.authority);
  } else if (!config.etcd_ca_file.empty()) {
    files.push_back(config.etcd_ca_file);
  } else {
    add_unique(files, config.etcd.files.authority);
    add_unique(files, config.etcd.peer_files.authority);
    add_unique(files, config.apiserver.etcd_files.authority);
  }
  return files;
}

std::vector<std::string> shared_names(const Config& config) {
  std::vector<std::string> names;
  for (const std::string& address : config.balancer.virtual_ip) {
    names.push_back(address.substr(0, address.find('/')));
  }
  return names;
}

std::vector<std::string> board_names(const Config& config) {
  if (config.is_worker()) return {config.address()};
  std::vector<std::string> names = {config.name, "localhost", "127.0.0.1"};
  const auto add = [&](const std::string& ip) {
    if (ip != "0.0.0.0" && ip != "::") add_unique(names, ip);
  };
  if (config.has(Role::apiserver)) add(config.apiserver.options.advertise_address);
  if (config.has(Role::balancer)) add(config.balancer.options.listen.ip);
  for (const std::string& ip : shared_names(config)) add(ip);
  if (config.has(Role::etcd)) {
    const etcd::Options& etcd = config.etcd.options;
    for (const auto* urls : {&config.etcd.listen_client_urls, &etcd.advertise_client_urls,
                             &etcd.listen_peer_urls, &etcd.initial_advertise_peer_urls}) {
      for (const ini::Url& url : ini::parse_urls(*urls)) add(url.address.ip);
    }
  }
  return names;
}

}  // namespace tripod::node
