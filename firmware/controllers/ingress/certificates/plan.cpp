#include "firmware/controllers/ingress/certificates/plan.h"

#include <algorithm>

#include "firmware/kube/client/objects.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/check.h"
#include "platform/base/hash/sha256.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

/// A wildcard and a long name are no names of objects.
std::string certificate_object_name(const std::string& suffix) {
  constexpr std::size_t suffix_bytes_max = 200;
  if (suffix.empty()) return "tripod-local";
  const bool is_plain = !suffix.contains('*') && suffix.size() <= suffix_bytes_max;
  return "tripod-local." + (is_plain ? suffix : to_hex(sha256(suffix)).substr(0, 32));
}

/// Whether a certificate with `name` serves all requests for `host`.
bool name_covers(std::string_view name, std::string_view host) {
  return name == host || (name.starts_with("*.") && kube::hosts_overlap(name, host));
}

bool is_public_host(std::string_view host) {
  return kube::local_zone_of(host) == kube::LocalZone::none;
}

/// Adds the Secrets to fill, and notes the hosts that need no other certificate.
void plan_named_secrets(const IngressTls& ingress, const ForeignSecrets& foreign,
                        const kube::LocalHostTable& table, CertificatePlan& plan, HostSet& served) {
  bool is_loaded = true;  // Traefik stops at the first Secret of an Ingress that is missing
  for (const IngressTls::Entry& entry : ingress.entries) {
    if (const auto other = foreign.find(entry.secret); other != foreign.end()) {
      if (entry.lists_hosts || other->second.empty())
        served.insert(entry.hosts.begin(), entry.hosts.end());
      for (const kube::LocalHost& each : table.hosts) {
        const auto covers = [&](const std::string& name) { return name_covers(name, each.host); };
        if (each.name_space == ingress.name_space && std::ranges::any_of(other->second, covers))
          served.insert(each.host);
      }
    } else if (entry.hosts.empty() || entry.has_public_host) {
      is_loaded = false;
    } else {
      plan.secrets[entry.secret].insert(entry.hosts.begin(), entry.hosts.end());
      if (is_loaded) served.insert(entry.hosts.begin(), entry.hosts.end());
    }
  }
}

}  // namespace

IngressTls IngressTls::read(const json::Value& ingress, const kube::LocalHostTable& table) {
  IngressTls tls{.name_space = std::string(kube::namespace_of(ingress)),
                 .class_name = std::string(json::get_string(ingress, "spec", "ingressClassName"))};
  const std::vector<std::string> all = kube::ingress_hosts(ingress);
  for (const std::string& host : all) {
    if (table.is_owner(tls.name_space, host) && !table.is_reserved(host)) tls.hosts.insert(host);
  }
  const std::string_view annotated = kube::annotation(ingress, "kubernetes.io/ingress.class");
  if (kube::is_dns1123_label(annotated)) tls.annotated_class = annotated;
  tls.opts_out = kube::annotation(ingress, local_certificate_mark) == "false";
  tls.asks_cert_manager = !kube::annotation(ingress, "cert-manager.io/issuer").empty() ||
                          !kube::annotation(ingress, "cert-manager.io/cluster-issuer").empty() ||
                          kube::annotation(ingress, "kubernetes.io/tls-acme") == "true";
  for (const json::Value& each : json::items_of(ingress, "spec", "tls")) {
    const std::string_view secret = json::get_string(each, "secretName");
    if (secret.empty() || tls.entries.size() == named_secrets_max) continue;
    Entry entry{.secret = kube::make_key(tls.name_space, secret)};
    for (const json::Value& listed : json::items_of(each, "hosts")) {
      const std::string_view name = json::as_string(listed);
      entry.lists_hosts = true;
      if (is_public_host(name)) entry.has_public_host = true;
      std::ranges::copy_if(tls.hosts, std::inserter(entry.hosts, entry.hosts.end()),
                           [&](const std::string& host) { return name_covers(name, host); });
    }
    if (!entry.lists_hosts) {
      entry.hosts = tls.hosts;
      entry.has_public_host = std::ranges::any_of(all, is_public_host);
    }
    tls.entries.push_back(std::move(entry));
  }
  return tls;
}

CertificatePlan plan_certificates(std::vector<IngressTls> ingresses, ForeignSecrets foreign,
                                  const kube::LocalHostTable& table) {
  // Several Ingresses may name one Secret, and each of them can rule out that it is filled.
  std::set<std::string> for_public_hosts;
  for (const IngressTls& ingress : ingresses) {
    for (const IngressTls::Entry& entry : ingress.entries) {
      if (ingress.asks_cert_manager || ingress.opts_out) foreign.try_emplace(entry.secret);
      if (entry.has_public_host) for_public_hosts.insert(entry.secret);
    }
  }
  CertificatePlan plan;
  HostSet served;
  for (IngressTls& ingress : ingresses) {
    for (IngressTls::Entry& entry : ingress.entries)
      entry.has_public_host = for_public_hosts.contains(entry.secret);
    if (ingress.opts_out) served.insert(ingress.hosts.begin(), ingress.hosts.end());
    plan_named_secrets(ingress, foreign, table, plan, served);
  }
  for (const auto& [secret, hosts] : plan.secrets) {
    for (const std::string& host : hosts)
      CHECK(table.is_owner(kube::split_key(secret).first, host));
  }
  for (const IngressTls& ingress : ingresses) {
    for (const std::string& host : ingress.hosts) {
      if (served.contains(host)) continue;
      const std::string name = certificate_object_name(host);
      plan.secrets[kube::make_key(certificates_namespace, name)] = {host};
      plan.by_class[ingress.class_name].insert(name);
      if (!ingress.annotated_class.empty()) plan.by_class[ingress.annotated_class].insert(name);
    }
  }
  return plan;
}

json::Value make_tls_ingress(const std::string& class_name, const std::set<std::string>& secrets) {
  json::Value ingress =
      kube::make_object({"networking.k8s.io", "v1", "Ingress"}, certificates_namespace,
                        certificate_object_name(class_name));
  kube::set_label(ingress, local_certificate_mark, "true");
  if (!class_name.empty())
    json::set(ingress, {"spec", "ingressClassName"}, json::Value(class_name));
  // The API demands a rule. Without hosts in spec.tls, this Ingress claims no local name.
  json::ensure_array(ingress, {"spec", "rules"})
      .push_back(json::Object{{"host", "certificates.invalid"}});
  json::Array& tls = json::ensure_array(ingress, {"spec", "tls"});
  for (const std::string& name : secrets) tls.push_back(json::Object{{"secretName", name}});
  return ingress;
}

bool is_tls_ingress(const json::Value& ingress) {
  return kube::namespace_of(ingress) == certificates_namespace &&
         kube::label(ingress, local_certificate_mark) == "true";
}

}  // namespace tripod::controllers
