#include "firmware/network/dns/local_zone.h"

#include <algorithm>

#include "firmware/kube/values/cidr.h"
#include "platform/base/text.h"

namespace tripod::network {
namespace {

constexpr const char* home_zone = "home.arpa";
constexpr std::uint32_t local_host_ttl_s = 60;
constexpr std::uint32_t missing_host_ttl_s = 5;  // an owner tries a name while its Ingress is made

/// As RFC 6303, section 3, has it for zones that are served locally.
dns::Record local_soa(const std::string& zone) {
  return {.name = zone,
          .type = dns::Type::soa,
          .ttl_s = missing_host_ttl_s,
          .data = dns::soa_data(zone, "nobody.invalid", 1, missing_host_ttl_s)};
}

dns::Record host_record(const kube::Cidr& ip) {
  const bool is_ipv4 = ip.family == 4;
  return {.type = is_ipv4 ? dns::Type::a : dns::Type::aaaa,
          .ttl_s = local_host_ttl_s,
          .data = Bytes(ip.address.begin(), ip.address.begin() + (is_ipv4 ? 4 : 16))};
}

/// For a name that exists, and has these records.
ZoneAnswer select_records(std::vector<dns::Record> records, const dns::Question& question,
                          const std::string& zone) {
  ZoneAnswer out;
  for (dns::Record& each : records) {
    each.name = question.name;
    if (question.type == each.type || question.type == dns::Type::any)
      out.answers.push_back(std::move(each));
  }
  if (out.answers.empty()) out.authorities.push_back(local_soa(zone));
  return out;
}

}  // namespace

std::optional<ZoneAnswer> answer_local_host(const kube::LocalHostTable& table,
                                            const dns::Question& question) {
  if (table.hosts.empty() || question.name.contains('\\')) return std::nullopt;
  const kube::LocalHost* host = table.match(lower(question.name));
  if (host == nullptr || host->addresses.empty()) return std::nullopt;
  std::vector<dns::Record> records;
  for (const std::string& text : host->addresses) {
    if (const auto ip = kube::parse_ip(text)) records.push_back(host_record(*ip));
  }
  const bool is_mdns = kube::local_zone_of(host->host) == kube::LocalZone::mdns;
  return select_records(std::move(records), question, is_mdns ? "local" : home_zone);
}

std::optional<ZoneAnswer> answer_fixed_host(const kube::FixedHosts& hosts,
                                            const dns::Question& question) {
  if (hosts.hosts.empty()) return std::nullopt;
  const std::string name = lower(question.name);
  const auto name_record = [&](dns::Type type, const std::string& target) {
    return dns::Record{.name = question.name,
                       .type = type,
                       .ttl_s = local_host_ttl_s,
                       .data = dns::name_data(target)};
  };
  if (const auto pointer = hosts.pointers.find(name); pointer != hosts.pointers.end())
    return select_records({name_record(dns::Type::ptr, pointer->second)}, question, name);
  const kube::FixedHost* host = hosts.find(name);
  if (host == nullptr) return std::nullopt;
  if (!host->alias.empty()) {
    const bool is_final = question.type == dns::Type::cname || question.type == dns::Type::any;
    return ZoneAnswer{.answers = {name_record(dns::Type::cname, host->alias)},
                      .continues_at = is_final ? "" : host->alias};
  }
  // Only the addresses are fixed: cert-manager, for one, needs the domain's real SOA and TXT.
  constexpr dns::Type fixed_types[] = {dns::Type::a, dns::Type::aaaa, dns::Type::cname,
                                       dns::Type::any};
  if (!std::ranges::contains(fixed_types, question.type)) return std::nullopt;
  std::vector<dns::Record> records;
  std::ranges::transform(host->addresses, std::back_inserter(records), host_record);
  return select_records(std::move(records), question, name);
}

ZoneAnswer answer_home_arpa(const kube::LocalHostTable& table, const dns::Question& question) {
  const std::string name = lower(question.name);
  const std::vector<std::string_view> labels = dns::labels_of(name);
  if (labels.size() < 2 || labels.back() != "arpa" || labels[labels.size() - 2] != "home")
    return {.rcode = dns::Rcode::refused};
  if (name == home_zone) {
    const dns::Record server{
        .type = dns::Type::ns, .ttl_s = local_host_ttl_s, .data = dns::name_data(home_zone)};
    return select_records({local_soa(home_zone), server}, question, home_zone);
  }
  if (auto found = answer_local_host(table, question)) return std::move(*found);
  // NXDOMAIN would deny the names below this one, too (RFC 8020).
  const std::string suffix = "." + name;
  const bool has_hosts_below = std::ranges::any_of(
      table.hosts, [&](const kube::LocalHost& each) { return each.host.ends_with(suffix); });
  return {.rcode = has_hosts_below ? dns::Rcode::no_error : dns::Rcode::name_error,
          .authorities = {local_soa(home_zone)}};
}

}  // namespace tripod::network
