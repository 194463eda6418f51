#include "firmware/network/dns/zone.h"

#include <algorithm>
#include <set>

#include "firmware/kube/values/cidr.h"
#include "firmware/network/services/slices.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::network {
namespace {

using dns::Type;

constexpr std::string_view schema_version = "1.1.0";
constexpr std::string_view by_address = "dns-address";
constexpr std::string_view headless_label = "service.kubernetes.io/headless";
constexpr int aliases_max = 8;             // ExternalNames that point to one another
constexpr std::size_t records_max = 4096;  // more than fit into a message
/// SRV records that are made for one answer, repeated ones included.
constexpr std::size_t attempts_max = 4 * records_max;
constexpr std::uint16_t srv_weight = 100;

std::vector<kube::Cidr> cluster_ips(const json::Value& service) {
  std::vector<kube::Cidr> ips;
  for (const json::Value& text : json::items_of(service, "spec", "clusterIPs")) {
    if (const auto ip = kube::parse_ip(json::as_string(text))) ips.push_back(*ip);
  }
  return ips;
}

/// A ready endpoint.
struct Host {
  std::string name;  // its hostname, or its address with dashes
  kube::Cidr ip;
  bool has_hostname = false;
};

std::vector<Host> hosts_of(const json::Value& slice) {
  std::vector<Host> hosts;
  for (const json::Value& endpoint : json::items_of(slice, "endpoints")) {
    if (!is_ready(endpoint)) continue;
    const auto addresses = json::items_of(endpoint, "addresses");
    const auto ip = kube::parse_ip(addresses.empty() ? "" : json::as_string(addresses.front()));
    if (!ip) continue;
    std::string name(json::get_string(endpoint, "hostname"));
    const bool has_hostname = !name.empty();
    if (!has_hostname) {
      name = kube::address_text(*ip);
      std::ranges::replace(name, ip->family == 4 ? '.' : ':', '-');
    }
    hosts.push_back({std::move(name), *ip, has_hostname});
  }
  return hosts;
}

/// Those with a reverse name. Other endpoints have none, which keeps the index small.
std::vector<Host> named_hosts_of(const json::Value& slice, bool is_headless) {
  std::vector<Host> hosts = hosts_of(slice);
  if (!is_headless) std::erase_if(hosts, [](const Host& host) { return !host.has_hostname; });
  return hosts;
}

/// Only the slices of Services with a selector say whether they are.
bool may_be_headless(const json::Value& slice) {
  return json::find(slice, "metadata", "labels", headless_label) != nullptr ||
         kube::label(slice, "endpointslice.kubernetes.io/managed-by") !=
             "endpointslice-controller.k8s.io";
}

/// "10-244-1-7", "fd00--7".
std::optional<kube::Cidr> parse_dashed(std::string_view label) {
  for (const char separator : {'.', ':'}) {
    std::string text(label);
    std::ranges::replace(text, '-', separator);
    if (const auto ip = kube::parse_ip(text)) return ip;
  }
  return std::nullopt;
}

/// "7.1.244.10.in-addr.arpa", or 32 hexadecimal digits before "ip6.arpa". In lower case.
std::optional<kube::Cidr> parse_reverse(std::string_view name) {
  const bool is_v4 = name.ends_with(".in-addr.arpa");
  if (!is_v4 && !name.ends_with(".ip6.arpa")) return std::nullopt;
  const std::vector<std::string_view> labels = dns::labels_of(name);
  const std::size_t count = is_v4 ? 4 : 32;
  if (labels.size() != count + 2) return std::nullopt;
  std::string text;
  for (std::size_t i = count; i-- > 0;) {
    if (labels[i].contains(':') || (!is_v4 && labels[i].size() != 1)) return std::nullopt;
    text += labels[i];
    if (i > 0 && (is_v4 || i % 4 == 0)) text += is_v4 ? '.' : ':';
  }
  return kube::parse_ip(text);
}

/// The numbers of the ports that `labels` name: none (all ports), "_tcp", or "_http" and "_tcp".
std::vector<std::uint16_t> ports_named(std::span<const json::Value> ports,
                                       std::span<const std::string_view> labels) {
  std::vector<std::uint16_t> numbers;
  for (const json::Value& port : ports) {
    const std::string_view name = json::get_string(port, "name");
    if (!labels.empty()) {
      if (name.empty() || labels.back().substr(1) != lower(json::get_string(port, "protocol")))
        continue;
      if (labels.size() == 2 && labels.front().substr(1) != name) continue;
    }
    numbers.push_back(static_cast<std::uint16_t>(json::get_int(port, "port").value_or(0)));
  }
  std::ranges::sort(numbers);
  numbers.erase(std::ranges::unique(numbers).begin(), numbers.end());
  return numbers;
}

dns::Record record(std::string_view name, Type type, Bytes data) {
  return {.name = std::string(name),
          .type = type,
          .ttl_s = ClusterZone::ttl_s,
          .data = std::move(data)};
}

dns::Record address_record(std::string_view name, const kube::Cidr& ip) {
  return record(name, ip.family == 4 ? Type::a : Type::aaaa,
                Bytes(ip.address.begin(), ip.address.begin() + (ip.family == 4 ? 4 : 16)));
}

}  // namespace

/// The search for one name.
struct ClusterZone::Lookup {
  std::string name;  // as it was asked
  Type type;
  ZoneAnswer& out;
  std::string alias = {};  // the name is a CNAME for this one
  /// An endpoint may be in two slices, and a host has an address in each family.
  std::set<Bytes> seen = {};
  std::size_t attempts = 0;

  bool wants(Type asked) const { return type == asked || type == Type::any; }
  bool is_full() const { return seen.size() >= records_max || attempts >= attempts_max; }
  void add(dns::Record one) {
    if (is_full()) return;
    if (wants(one.type) && seen.insert(one.data).second) out.answers.push_back(std::move(one));
  }
  void add_service(const std::string& target, std::span<const std::uint16_t> ports,
                   const kube::Cidr& ip) {
    if (type != Type::srv || ports.empty() || is_full() || !dns::is_valid_name(target)) return;
    for (const std::uint16_t port : ports) {
      if (is_full()) break;
      ++attempts;
      add(record(name, Type::srv, dns::service_data(0, srv_weight, port, target)));
    }
    dns::Record address = address_record(target, ip);
    if (seen.insert(target + address.data).second) out.additionals.push_back(std::move(address));
  }
  void add_external(std::string_view target) {
    if (target.ends_with('.')) target.remove_suffix(1);
    if (const auto ip = kube::parse_ip(target)) return add(address_record(name, *ip));
    if (target.empty() || !dns::is_valid_name(target)) {
      out.rcode = dns::Rcode::server_failure;
      return;
    }
    out.answers.push_back(record(name, Type::cname, dns::name_data(target)));
    if (!wants(Type::cname)) alias = target;
  }
};

ClusterZone::ClusterZone(std::string_view domain, kube::Store& services, kube::Store& slices,
                         const kube::Store& namespaces)
    : domain_(lower(domain)),
      domain_labels_(dns::labels_of(domain).size()),
      services_(services),
      slices_(slices),
      namespaces_(namespaces) {
  CHECK(dns::is_valid_name("hostmaster." + domain_), domain);
  using Values = std::vector<std::string>;
  services.add_index(std::string(by_address), [](const json::Value& service, Values& out) {
    for (const kube::Cidr& ip : cluster_ips(service)) out.push_back(kube::address_text(ip));
  });
  slices.add_index(std::string(by_address), [](const json::Value& slice, Values& out) {
    for (const Host& host : named_hosts_of(slice, may_be_headless(slice)))
      out.push_back(kube::address_text(host.ip));
  });
}

bool ClusterZone::contains(std::string_view name) const {
  if (name.size() < domain_.size()) return false;
  const std::string_view end = name.substr(name.size() - domain_.size());
  if (lower(end) != domain_) return false;
  const std::vector<std::string_view> labels = dns::labels_of(name);
  return labels.size() >= domain_labels_ &&
         labels[labels.size() - domain_labels_].data() == end.data();
}

std::optional<ZoneAnswer> ClusterZone::answer(const dns::Question& question) const {
  if (!contains(question.name)) return find_reverse(question);
  ZoneAnswer out;
  std::string name = question.name;
  for (int aliases = 0; aliases <= aliases_max; ++aliases) {
    const std::size_t before = out.answers.size();
    Lookup lookup{.name = std::move(name), .type = question.type, .out = out};
    if (!find(lookup)) out.rcode = dns::Rcode::name_error;
    out.endpoints += lookup.attempts;
    if (out.answers.size() == before) out.authorities.push_back(soa());
    if (lookup.alias.empty()) return out;
    name = std::move(lookup.alias);
    if (contains(name)) continue;
    out.continues_at = std::move(name);
    return out;
  }
  out.rcode = dns::Rcode::server_failure;
  out.answers.clear();
  return out;
}

bool ClusterZone::find(Lookup& lookup) const {
  const std::string name = lower(lookup.name);
  const std::vector<std::string_view> all = dns::labels_of(name);
  const Labels labels = Labels(all).first(all.size() - domain_labels_);
  if (labels.empty()) {
    lookup.add(soa());
    const std::string server = "kube-dns.kube-system.svc." + domain_;
    if (dns::is_valid_name(server)) lookup.add(record(domain_, Type::ns, dns::name_data(server)));
    return true;
  }
  const Labels before = labels.first(labels.size() - 1);
  if (labels.back() == "svc") return find_service(lookup, before);
  if (labels.back() == "pod") return find_pod(lookup, before);
  if (labels.back() != "dns-version" || !before.empty()) return false;
  lookup.add(record(lookup.name, Type::txt, dns::text_data(schema_version)));
  return true;
}

bool ClusterZone::find_pod(Lookup& lookup, Labels labels) const {
  if (labels.empty()) return true;
  if (labels.size() > 2 || !namespaces_.contains(labels.back())) return false;
  if (labels.size() == 1) return true;
  const auto ip = parse_dashed(labels.front());
  if (ip) lookup.add(address_record(lookup.name, *ip));
  return ip.has_value();
}

bool ClusterZone::find_service(Lookup& lookup, Labels labels) const {
  if (labels.size() < 2) return labels.empty() || namespaces_.contains(labels.back());
  const kube::ObjectPtr service =
      services_.get(kube::make_key(labels.back(), labels[labels.size() - 2]));
  if (!service) return false;
  labels = labels.first(labels.size() - 2);
  if (json::get_string(*service, "spec", "type") == "ExternalName") {
    if (labels.empty()) lookup.add_external(json::get_string(*service, "spec", "externalName"));
    return labels.empty();
  }
  const auto is_of_port = [](std::string_view label) { return label.starts_with('_'); };
  if (labels.empty() ? lookup.type == Type::srv : std::ranges::all_of(labels, is_of_port)) {
    return labels.size() <= 2 && find_ports(lookup, *service, labels);
  }
  if (!labels.empty()) return labels.size() == 1 && find_hosts(lookup, *service, labels.front());
  const std::vector<kube::Cidr> ips = cluster_ips(*service);
  for (const kube::Cidr& ip : ips) lookup.add(address_record(lookup.name, ip));
  return !ips.empty() || find_hosts(lookup, *service, "");
}

/// An empty `host` is every one.
bool ClusterZone::find_hosts(Lookup& lookup, const json::Value& service,
                             std::string_view host) const {
  bool exists = false;
  for (const kube::ObjectPtr& slice : slices_.by_index(by_service, kube::key_of(service))) {
    lookup.out.endpoints += json::items_of(*slice, "endpoints").size();
    for (const Host& each : hosts_of(*slice)) {
      if (!host.empty() && each.name != host) continue;
      exists = true;
      lookup.add(address_record(lookup.name, each.ip));
    }
  }
  return exists;
}

bool ClusterZone::find_ports(Lookup& lookup, const json::Value& service, Labels labels) const {
  const std::string name = name_of_service(service);
  const bool has_records = labels.size() != 1;  // "_tcp.web" only has names below it
  if (const std::vector<kube::Cidr> ips = cluster_ips(service); !ips.empty()) {
    lookup.out.endpoints += json::items_of(service, "spec", "ports").size();
    const auto ports = ports_named(json::items_of(service, "spec", "ports"), labels);
    for (const kube::Cidr& ip : ips) {
      if (has_records) lookup.add_service(name, ports, ip);
    }
    return labels.empty() || !ports.empty();
  }
  bool exists = false;
  for (const kube::ObjectPtr& slice : slices_.by_index(by_service, kube::key_of(service))) {
    lookup.out.endpoints += json::items_of(*slice, "ports").size();
    auto ports = ports_named(json::items_of(*slice, "ports"), labels);
    // Members of a StatefulSet find their peers this way, also when the Service has no port.
    if (ports.empty() && labels.empty()) ports = {0};
    if (ports.empty()) continue;
    lookup.out.endpoints += json::items_of(*slice, "endpoints").size();
    for (const Host& host : hosts_of(*slice)) {
      exists = true;
      if (has_records) lookup.add_service(host.name + "." + name, ports, host.ip);
    }
  }
  return exists;
}

std::optional<ZoneAnswer> ClusterZone::find_reverse(const dns::Question& question) const {
  const auto ip = parse_reverse(lower(question.name));
  if (!ip) return std::nullopt;
  const std::string address = kube::address_text(*ip);
  ZoneAnswer out;
  std::set<std::string> names;
  for (const kube::ObjectPtr& service : services_.by_index(by_address, address)) {
    names.insert(name_of_service(*service));
  }
  // Anybody who may write a slice can name a cluster IP in it: the Service's name wins.
  for (const kube::ObjectPtr& slice :
       names.empty() ? slices_.by_index(by_address, address) : std::vector<kube::ObjectPtr>()) {
    out.endpoints += json::items_of(*slice, "endpoints").size();
    const kube::ObjectPtr service = services_.get(service_key_of(*slice));
    if (!service) continue;
    for (const Host& host : named_hosts_of(*slice, cluster_ips(*service).empty())) {
      if (host.ip == *ip) names.insert(host.name + "." + name_of_service(*service));
    }
  }
  if (names.empty()) return std::nullopt;
  Lookup lookup{.name = question.name, .type = question.type, .out = out};
  for (const std::string& name : names) {
    if (dns::is_valid_name(name))
      lookup.add(record(question.name, Type::ptr, dns::name_data(name)));
  }
  return out;
}

std::string ClusterZone::name_of_service(const json::Value& service) const {
  return std::format("{}.{}.svc.{}", kube::name_of(service), kube::namespace_of(service), domain_);
}

dns::Record ClusterZone::soa() const {
  // Nobody transfers this zone, so its serial number need not change.
  return record(domain_, Type::soa,
                dns::soa_data("ns.dns." + domain_, "hostmaster." + domain_, 1, ttl_s));
}

}  // namespace tripod::network
