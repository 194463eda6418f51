#pragma once
// The names of the cluster: "Kubernetes DNS-Based Service Discovery", version 1.1.0
// (docs/specification.md of kubernetes/dns). Pure but for reading the stores.
//
// Beyond the specification it answers as CoreDNS does with kubeadm's configuration, because charts
// rely on that: endpoints of every Service have names, SRV of a Service's own name lists all its
// ports, and a-b-c-d.NAMESPACE.pod is that address whether or not a pod has it.

#include <span>

#include "firmware/kube/client/store.h"
#include "platform/dns/message.h"

namespace tripod::network {

struct ZoneAnswer {
  dns::Rcode rcode = dns::Rcode::no_error;
  std::vector<dns::Record> answers;
  std::vector<dns::Record> authorities;
  std::vector<dns::Record> additionals;
  /// The answers end with a CNAME to this name outside the cluster. The caller asks for the rest.
  std::string continues_at;
  /// How many endpoints, ports and pairs of them were looked at: what the answer has cost.
  std::size_t endpoints = 0;
};

class ClusterZone {
 public:
  static constexpr std::uint32_t ttl_s = 5;

  /// Adds its indexes to the stores, which must be empty and outlive it. `slices` needs the
  /// index of services/slices.h besides.
  ClusterZone(std::string_view domain, kube::Store& services, kube::Store& slices,
              const kube::Store& namespaces);

  /// The name is the cluster's domain, or below it.
  bool contains(std::string_view name) const;
  /// Nullopt: others know. That is so for names outside the domain, except for the reverse names of
  /// cluster IPs and of named endpoints.
  std::optional<ZoneAnswer> answer(const dns::Question& question) const;

 private:
  using Labels = std::span<const std::string_view>;
  struct Lookup;

  /// These return whether the name exists. `labels` are those before their part of the name.
  bool find(Lookup& lookup) const;
  bool find_pod(Lookup& lookup, Labels labels) const;
  bool find_service(Lookup& lookup, Labels labels) const;
  bool find_hosts(Lookup& lookup, const json::Value& service, std::string_view host) const;
  bool find_ports(Lookup& lookup, const json::Value& service, Labels labels) const;
  std::optional<ZoneAnswer> find_reverse(const dns::Question& question) const;
  std::string name_of_service(const json::Value& service) const;
  dns::Record soa() const;

  std::string domain_;  // lower case
  std::size_t domain_labels_;
  const kube::Store& services_;
  const kube::Store& slices_;
  const kube::Store& namespaces_;
};

}  // namespace tripod::network
