// Addresses: URLs as Go's net/url reads them, IP addresses and their ranges.

#include <algorithm>
#include <format>

#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/cel/functions/url.h"
#include "firmware/kube/names.h"
#include "firmware/kube/values/cidr.h"

namespace tripod::kube::cel {

namespace {

using Arguments = std::span<const Value>;

Value to_url(Run& run, Arguments a) {
  const std::string_view text = a[0].text();
  const auto url = parse_url(text);
  if (url) {
    const std::string path = escape_path(url->path);
    if (path == url->path) return of_text(text, Kind::url);
    std::string whole(text);
    whole.replace(static_cast<std::size_t>(url->path.data() - text.data()), url->path.size(), path);
    return run.text(whole, Kind::url);
  }
  return run.fail(std::format("URL parse error during conversion from string: parse {}: {}",
                              go_quote(text), url.error()));
}
Value is_url(Run&, Arguments a) {
  return of_bool(parse_url(a[0].text()).has_value());
}

template <std::string_view Url::* part>
Value part_of_url(Run& run, Arguments a) {
  return run.text((*parse_url(a[0].text())).*part);
}
Value scheme_of(Run& run, Arguments a) {
  return run.text(parse_url(a[0].text())->scheme);
}
Value path_of(Run& run, Arguments a) {
  return run.text(escape_path(parse_url(a[0].text())->path));
}

Value query_of(Run& run, Arguments a) {
  std::vector<std::pair<std::string, std::vector<Value>>> pairs;
  const Url url = *parse_url(a[0].text());
  constexpr std::size_t bytes_of_each = 128;
  const auto count = static_cast<std::size_t>(std::ranges::count(url.query, '&')) + 1;
  if (!run.take_bytes(count * bytes_of_each)) return run.no_overload();
  for (const auto& [key, value] : split_query(url.query)) {
    std::size_t at = 0;
    while (at < pairs.size() && pairs[at].first != key) ++at;
    if (!run.take_steps(std::uint64_t{at} * (1 + key.size() / 64))) return run.no_overload();
    if (at == pairs.size()) pairs.emplace_back(key, std::vector<Value>());
    pairs[at].second.push_back(run.text(value));
  }
  std::vector<Value> entries;
  for (const auto& [key, values] : pairs) {
    entries.push_back(run.text(key));
    entries.push_back(run.list(values));
  }
  return run.map(entries);
}

std::string wrong_ip(std::string_view text, const std::optional<Cidr>& ip) {
  if (ip) return std::format("IPv4-mapped IPv6 address {} is not allowed", go_quote(text));
  if (text.contains('%') && parse_ip(text.substr(0, text.find('%'))))
    return std::format("IP address {} with zone value is not allowed", go_quote(text));
  return std::format(
      "IP Address {} parse error during conversion from string: ParseAddr({}): unable to parse IP",
      go_quote(text), go_quote(text));
}

Value to_ip(Run& run, Arguments a) {
  const auto ip = parse_ip(a[0].text());
  if (!ip || is_mapped(*ip)) return run.fail(wrong_ip(a[0].text(), ip));
  return run.opaque(Kind::ip, *ip);
}
Value is_ip(Run&, Arguments a) {
  const auto ip = parse_ip(a[0].text());
  return of_bool(ip && !is_mapped(*ip));
}
Value is_canonical(Run& run, Arguments a) {
  const Value ip = to_ip(run, a);
  return ip.is_error() ? ip : of_bool(address_text(ip.as<Cidr>()) == a[0].text());
}
Value family(Run&, Arguments a) {
  return of_int(a[0].as<Cidr>().family);
}

template <bool (*test)(const Cidr&)>
Value is(Run&, Arguments a) {
  return of_bool(test(a[0].as<Cidr>()));
}

std::optional<Cidr> read_cidr(std::string_view text) {
  auto cidr = parse_cidr(text);
  return cidr && !is_mapped(*cidr) ? cidr : std::nullopt;
}
Value to_cidr(Run& run, Arguments a) {
  if (const auto cidr = read_cidr(a[0].text())) return run.opaque(Kind::cidr, *cidr);
  return run.fail(std::format(
      "network address parse error during conversion from string: network address parse error "
      "during conversion from string: netip.ParsePrefix({}): invalid prefix",
      go_quote(a[0].text())));
}
Value is_cidr(Run&, Arguments a) {
  return of_bool(read_cidr(a[0].text()).has_value());
}

template <Value (*read)(Run&, Arguments)>
Value range_contains(Run& run, Arguments a) {
  const Value other = a[1].kind == Kind::text ? read(run, a.subspan(1)) : a[1];
  // Upstream does not tell what is wrong with an address.
  if (other.is_error()) return read == to_ip ? run.no_overload() : other;
  const Cidr &range = a[0].as<Cidr>(), &inner = other.as<Cidr>();
  return of_bool(range.bits <= inner.bits && range.contains(inner));
}
Value address_of(Run& run, Arguments a) {
  Cidr ip = a[0].as<Cidr>();
  ip.bits = ip.family == 4 ? 32 : 128;
  return run.opaque(Kind::ip, ip);
}
Value prefix_length(Run&, Arguments a) {
  return of_int(a[0].as<Cidr>().bits);
}
Value masked(Run& run, Arguments a) {
  Cidr cidr = a[0].as<Cidr>();
  for (std::size_t bit = cidr.bits; bit < cidr.address.size() * 8; ++bit)
    cidr.address[bit / 8] &= static_cast<std::uint8_t>(~(0x80U >> bit % 8));
  return run.opaque(Kind::cidr, cidr);
}

constexpr Function table[] = {
    {"url", "s:U", to_url, Cost::text},
    {"isURL", "s:b", is_url},
    {"getScheme", ".U:s", scheme_of},
    {"getHost", ".U:s", part_of_url<&Url::host>},
    {"getHostname", ".U:s", part_of_url<&Url::host_name>},
    {"getPort", ".U:s", part_of_url<&Url::port>},
    {"getEscapedPath", ".U:s", path_of},
    {"getQuery", ".U:MsLs", query_of},
    {"ip", "s:I", to_ip, Cost::text},
    {"isIP", "s:b", is_ip, Cost::text},
    {"ip.isCanonical", "s:b", is_canonical, Cost::text_twice},
    {"family", ".I:i", family},
    {"isUnspecified", ".I:b", is<is_unspecified>},
    {"isLoopback", ".I:b", is<is_loopback>},
    {"isLinkLocalMulticast", ".I:b", is<is_link_multicast>},
    {"isLinkLocalUnicast", ".I:b", is<is_link_unicast>},
    {"isGlobalUnicast", ".I:b", is<is_global_unicast>},
    {"cidr", "s:C", to_cidr, Cost::text},
    {"isCIDR", "s:b", is_cidr, Cost::text},
    {"containsIP", ".Cs:b .CI:b", range_contains<to_ip>, Cost::address},
    {"containsCIDR", ".Cs:b .CC:b", range_contains<to_cidr>, Cost::range},
    {"ip", ".C:I", address_of},
    {"prefixLength", ".C:i", prefix_length},
    {"masked", ".C:C", masked},
};

}  // namespace

std::span<const Function> networks() {
  return table;
}

}  // namespace tripod::kube::cel
