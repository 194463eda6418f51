#include "firmware/network/filter/ruleset.h"

namespace tripod::network {
namespace {

/// Puts what `from` has and `other` has not, or with another value, into `into[name]`.
void collect_missing(const std::string& name, const filter::Set& from, const filter::Set& other,
                     filter::Sets& into) {
  filter::Set missing{.key = from.key, .values = from.values};
  for (const auto& element : from.elements) {
    const auto found = other.elements.find(element.first);
    if (found == other.elements.end() || found->second != element.second)
      missing.elements.insert(missing.elements.end(), element);
  }
  if (!missing.elements.empty()) into[name] = std::move(missing);
}

}  // namespace

filter::Change change_between(filter::Family family, const Ruleset& before, const Ruleset& after) {
  filter::Change change{.family = family};
  for (const auto& [name, chain] : after.chains) {
    const auto old = before.chains.find(name);
    if (old == before.chains.end()) {
      change.new_chains[name] = chain;
    } else if (old->second != chain) {
      change.rewritten_chains[name] = chain;
    }
  }
  for (const auto& [name, set] : after.sets) {
    const auto old = before.sets.find(name);
    if (old == before.sets.end()) {
      change.new_sets[name] = set;
      continue;
    }
    collect_missing(name, old->second, set, change.removed_elements);
    collect_missing(name, set, old->second, change.added_elements);
  }
  for (const auto& [name, chain] : before.chains)
    if (!after.chains.contains(name)) change.removed_chains.push_back(name);
  for (const auto& [name, set] : before.sets) {
    if (after.sets.contains(name)) continue;
    change.removed_sets.push_back(name);
    // Older kernels count a map's jumps until the transaction has ended.
    if (set.values == filter::Set::Values::chains)
      collect_missing(name, set, {}, change.removed_elements);
  }
  return change;
}

std::uint8_t protocol_of(const json::Value& port) {
  const std::string_view name = json::get_string(port, "protocol");
  if (name == "UDP") return udp;
  return name == "SCTP" ? sctp : tcp;
}

std::uint16_t port_number(const json::Value& port, std::string_view member) {
  return static_cast<std::uint16_t>(json::get_int(port, member).value_or(0));
}

filter::Family family_of(const kube::Cidr& address) {
  return address.family == 4 ? filter::Family::ipv4 : filter::Family::ipv6;
}

Bytes bytes_of(const kube::Cidr& address) {
  return {address.address.begin(), address.address.begin() + (address.family == 4 ? 4 : 16)};
}

std::string name_of_address(BytesView address) {
  kube::Cidr ip{.family = address.size() == 4 ? 4 : 6};
  std::ranges::copy(address, ip.address.begin());
  std::string text = kube::address_text(ip);
  std::ranges::replace(text, ':', '_');  // nft(8) reads no colon in a name
  return text;
}

Bytes key_of(BytesView address, std::uint8_t protocol, std::uint16_t port) {
  Bytes key(address);
  filter::append_field(key, Bytes(1, static_cast<char>(protocol)));
  filter::append_field(key, filter::port_bytes(port));
  return key;
}

filter::InRange in_range(filter::Field field, const kube::Cidr& range, bool negated) {
  const Bytes address = bytes_of(range);
  return {field, filter::masked(address, range.bits), filter::masked(address, range.bits, true),
          negated};
}

filter::InRange has_protocol(std::uint8_t protocol) {
  const Bytes number(1, static_cast<char>(protocol));
  return {filter::Field::protocol, number, number};
}

filter::InRange has_port(std::uint16_t first, std::uint16_t last) {
  return {filter::Field::port, filter::port_bytes(first), filter::port_bytes(last)};
}

kube::Cidr loopback_of(filter::Family family) {
  return *kube::parse_cidr(family == filter::Family::ipv4 ? "127.0.0.0/8" : "::1/128");
}

}  // namespace tripod::network
