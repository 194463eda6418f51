#include "firmware/kube/dns/settings.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/dns/message.h"

namespace tripod::kube {
namespace {

/// The name, each of its parents, and the root.
std::vector<std::string_view> suffixes_of(std::string_view name) {
  std::vector<std::string_view> suffixes;
  for (const std::string_view label : dns::labels_of(name))
    suffixes.push_back(name.substr(static_cast<std::size_t>(label.data() - name.data())));
  suffixes.emplace_back();
  return suffixes;
}

/// The last label must begin with a letter, so that a mistyped address is not taken for a name.
std::optional<std::string> parse_dns_name(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  std::string name = lower(text);
  if (name.empty() || name.ends_with('.') || !dns::is_valid_name(name) ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos)
    return std::nullopt;
  if (dns::labels_of(name).back().front() < 'a') return std::nullopt;
  return name;
}

std::optional<os::Address> parse_name_server(std::string_view text) {
  std::optional<std::uint16_t> port = dns::port;
  if (const std::size_t colon = text.rfind(':');
      colon != std::string_view::npos && (colon == text.find(':') || text[colon - 1] == ']')) {
    port = to_number<std::uint16_t>(text.substr(colon + 1));
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  const auto ip = parse_ip(text);
  if (!ip || !(is_global_unicast(*ip) || is_loopback(*ip) || is_link_unicast(*ip)) ||
      port.value_or(0) == 0)
    return std::nullopt;
  return os::Address{address_text(*ip), *port};
}

std::vector<std::string> reverse_zones(const Cidr& range) {
  const bool is_ipv4 = range.family == 4;
  const unsigned label_bits = is_ipv4 ? 8 : 4;
  const auto value_of = [&](unsigned label) -> unsigned {
    const unsigned byte = range.address.at(is_ipv4 ? label : label / 2);
    return is_ipv4 ? byte : (byte >> (label % 2 == 0 ? 4U : 0U)) & 0xfU;
  };
  std::string parent = is_ipv4 ? "in-addr.arpa" : "ip6.arpa";
  const auto child = [&](unsigned value) {
    return is_ipv4 ? std::format("{}.{}", value, parent) : std::format("{:x}.{}", value, parent);
  };
  const unsigned whole_labels = range.bits / label_bits;
  for (unsigned label = 0; label < whole_labels; ++label) parent = child(value_of(label));
  if (range.bits % label_bits == 0) return {parent};
  const unsigned count = 1U << (label_bits - range.bits % label_bits);
  std::vector<std::string> zones;
  zones.reserve(count);
  for (unsigned i = 0; i < count; ++i)
    zones.push_back(child(value_of(whole_labels) / count * count + i));
  return zones;
}

Result<> check_outside_cluster(std::string_view name, std::string_view cluster_domain) {
  const auto domain = parse_dns_name(cluster_domain);
  if (!domain || !is_in_zone(name, *domain)) return {};
  return fail(ErrorCode::invalid,
              std::format("expected a name outside the cluster's domain {}", *domain));
}

template <typename Setting>
Result<Setting> parse_items(std::span<const std::string> items, std::string_view cluster_domain) {
  Setting setting;
  for (const std::string& item : items) {
    if (const Result<> added = setting.add(item, cluster_domain); !added)
      return fail(ErrorCode::invalid, std::format("\"{}\": {}", item, added.error().message));
  }
  return setting;
}

}  // namespace

bool is_in_zone(std::string_view name, std::string_view zone) {
  return std::ranges::contains(suffixes_of(name), zone);
}

Result<std::vector<std::string>> parse_zones(std::string_view text) {
  if (text == ".") return std::vector{std::string()};
  if (const auto range = parse_cidr(text)) return reverse_zones(*range);
  if (auto name = parse_dns_name(text)) return std::vector{std::move(*name)};
  return fail(ErrorCode::invalid,
              "expected a zone such as example.com, which includes the names below it, or a range "
              "such as 192.168.1.0/24");
}

Result<ForwardZones> ForwardZones::parse(std::span<const std::string> items,
                                         std::string_view cluster_domain) {
  return parse_items<ForwardZones>(items, cluster_domain);
}

Result<> ForwardZones::add(std::string_view item, std::string_view cluster_domain) {
  const std::vector<std::string_view> sides = split(item, '=');
  if (sides.size() != 2)
    return fail(ErrorCode::invalid,
                "expected ZONE=IP for each server, for example lan=192.168.1.1, lan=192.168.1.2");
  const std::vector<std::string> zones = TRY(parse_zones(trim(sides[0])));
  const auto server = parse_name_server(trim(sides[1]));
  if (!server)
    return fail(ErrorCode::invalid,
                "expected the address of one name server, for example 192.168.1.1, "
                "192.168.1.1:5353 or [fd00::1]:5353");
  for (const std::string& zone : zones) {
    TRY(check_outside_cluster(zone, cluster_domain));
    const auto known = servers.find(zone);
    if (known != servers.end() && known->second.size() == servers_max &&
        !std::ranges::contains(known->second, *server))
      return fail(ErrorCode::invalid,
                  std::format("expected at most {} servers for a zone", servers_max));
  }
  for (const std::string& zone : zones)
    if (!std::ranges::contains(servers[zone], *server)) servers[zone].push_back(*server);
  return {};
}

std::vector<os::Address>* ForwardZones::find(std::string_view name) {
  if (servers.empty()) return nullptr;
  for (const std::string_view zone : suffixes_of(name))
    if (const auto found = servers.find(zone); found != servers.end()) return &found->second;
  return nullptr;
}

Result<FixedHosts> FixedHosts::parse(std::span<const std::string> items,
                                     std::string_view cluster_domain) {
  FixedHosts parsed = TRY(parse_items<FixedHosts>(items, cluster_domain));
  for (const auto& [name, host] : parsed.hosts) {
    if (!parsed.resolves(name))
      return fail(ErrorCode::invalid,
                  std::format("\"{}={}\": the aliases form a loop or a chain of more than {}; "
                              "expected an address for {}",
                              name, host.alias, aliases_max, host.alias));
  }
  return parsed;
}

Result<> FixedHosts::add(std::string_view item, std::string_view cluster_domain) {
  const std::vector<std::string_view> sides = split(item, '=');
  const bool is_wildcard = trim(sides[0]).starts_with("*.");
  const auto name = parse_dns_name(trim(sides[0]).substr(is_wildcard ? 2 : 0));
  if (sides.size() != 2 || !name)
    return fail(ErrorCode::invalid,
                "expected NAME=IP for each address, for example nas.lan=192.168.1.5, "
                "*.example.com=192.168.1.200");
  TRY(check_outside_cluster(*name, cluster_domain));
  const auto ip = parse_ip(trim(sides[1]));
  const std::string alias = parse_dns_name(trim(sides[1])).value_or("");
  if (!ip && alias.empty())
    return fail(ErrorCode::invalid, "expected one IP address or one name after the =");
  const auto [at, is_new] =
      hosts.try_emplace(is_wildcard ? "*." + *name : *name, FixedHost{.alias = alias});
  FixedHost& host = at->second;
  if (!is_new && host.alias != alias)
    return fail(ErrorCode::invalid, "expected either addresses or one alias for a name");
  if (!ip || std::ranges::contains(host.addresses, *ip)) return {};
  host.addresses.push_back(*ip);
  if (!is_wildcard) pointers.try_emplace(reverse_zones(*ip).front(), *name);
  return {};
}

const FixedHost* FixedHosts::find(std::string_view name) const {
  for (const std::string_view suffix : suffixes_of(name)) {
    const auto found = hosts.find(std::format("{}{}", suffix == name ? "" : "*.", suffix));
    if (found != hosts.end()) return &found->second;
  }
  return nullptr;
}

bool FixedHosts::resolves(std::string_view name) const {
  for (int step = 0; step <= aliases_max; ++step) {
    const FixedHost* host = find(name);
    if (host == nullptr || host->alias.empty()) return true;
    name = host->alias;
  }
  return false;
}

}  // namespace tripod::kube
