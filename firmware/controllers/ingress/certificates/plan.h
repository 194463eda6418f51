#pragma once
// Which Secrets get a certificate for which local hosts. Pure.
//
// A Secret that spec.tls names is filled, unless it is somebody else's. Every other host gets a
// Secret in kube-system. An Ingress without a backend names these, which makes Traefik load them.

#include <map>

#include "firmware/controllers/ingress/certificates/host_certificate.h"
#include "firmware/kube/ingress/local_hosts.h"

namespace tripod::controllers {

inline constexpr std::string_view certificates_namespace = "kube-system";
/// Entries of spec.tls in one namespace. Further ones count as absent.
inline constexpr std::size_t named_secrets_max = 256;

/// What an Ingress asks for. It has only hosts that its namespace owns.
struct IngressTls {
  struct Entry {
    std::string secret;  // "namespace/name"
    HostSet hosts = {};
    bool lists_hosts = false;  // otherwise `hosts` are all of the Ingress
    bool has_public_host = false;
  };

  static IngressTls read(const json::Value& ingress, const kube::LocalHostTable& table);

  std::string name_space;
  std::string class_name;
  std::string annotated_class = {};  // by kubernetes.io/ingress.class, which needs no IngressClass
  HostSet hosts = {};
  std::vector<Entry> entries = {};
  bool asks_cert_manager = false;
  bool opts_out = false;
};

/// The Secrets of others, by "namespace/name", with the names in their certificates.
using ForeignSecrets = std::map<std::string, std::vector<std::string>>;

struct CertificatePlan {
  std::map<std::string, HostSet> secrets;  // by "namespace/name"
  /// The names of the Secrets in certificates_namespace, by the IngressClass that must load them.
  std::map<std::string, std::set<std::string>> by_class;
};

CertificatePlan plan_certificates(std::vector<IngressTls> ingresses, ForeignSecrets foreign,
                                  const kube::LocalHostTable& table);
/// The Ingress that names these Secrets.
json::Value make_tls_ingress(const std::string& class_name, const std::set<std::string>& secrets);
bool is_tls_ingress(const json::Value& ingress);

}  // namespace tripod::controllers
