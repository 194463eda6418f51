#include "firmware/apiserver/admission/service_addresses.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/service_families.h"
#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apiserver {

namespace {

constexpr std::string_view address_prefix = "/registry/ipaddresses/";
constexpr std::string_view port_prefix = "/registry/ranges/servicenodeports/";

Bytes address_key(std::string_view address) {
  return std::format("{}{}", address_prefix, address);
}
Bytes port_key(std::int64_t port) {
  return std::format("{}{}", port_prefix, port);
}

kube::StatusError refuse(const json::Value& service, kube::FieldError error) {
  return kube::errors::invalid({"", "Service"}, kube::name_of(service), {std::move(error)});
}

kube::StatusError refuse_address(const json::Value& service, std::string_view address,
                                 std::string_view why) {
  json::Array addresses{json::Value(json::String(address))};
  return refuse(service, kube::invalid("spec.clusterIPs", json::Value(std::move(addresses)),
                                       std::format("failed to allocate IP {}: {}", address, why)));
}

std::string_view type_of(const json::Value& service) {
  return json::get_string(service, "spec", "type");
}

bool wants_node_ports(const json::Value& service) {
  const json::Value* allocate = json::find(service, "spec", "allocateLoadBalancerNodePorts");
  if (type_of(service) == "LoadBalancer")
    return !allocate || !allocate->is_bool() || allocate->get_bool();
  return type_of(service) == "NodePort";
}

/// Where nodes say whether they have pods of a service whose traffic stays on its node.
bool lacks_health_port(const json::Value& service) {
  return type_of(service) == "LoadBalancer" &&
         json::get_string(service, "spec", "externalTrafficPolicy") == "Local" &&
         json::get_int(service, "spec", "healthCheckNodePort").value_or(0) == 0;
}

/// A port of it is to be any that is free.
bool needs_choice(const json::Value& service) {
  if (lacks_health_port(service)) return true;
  const json::Array* ports = json::get_array(service, "spec", "ports");
  return wants_node_ports(service) && ports != nullptr &&
         std::ranges::any_of(*ports, [](const json::Value& port) {
           return json::get_int(port, "nodePort").value_or(0) == 0;
         });
}

/// How many addresses of the range are chosen from: its first million at most.
std::uint32_t size_of(const kube::Cidr& range) {
  return 1U << std::min((range.family == 4 ? 32 : 128) - range.bits, 20U);
}

std::string address_at(kube::Cidr range, std::uint32_t number) {
  for (std::size_t at = range.family == 4 ? 3 : 15; number != 0; --at, number >>= 8U)
    range.address[at] |= static_cast<std::uint8_t>(number);
  return kube::address_text(range);
}

/// Neither the range's own address nor, of IPv4, its last one.
bool is_in(const kube::Cidr& range, const kube::Cidr& ip) {
  const std::string text = kube::address_text(ip);
  return range.contains(ip) && text != address_at(range, 0) &&
         (range.family != 4 || text != address_at(range, ~0U >> range.bits));
}

/// An address that the client names. Returns why it cannot have it, or nothing.
std::string objection_to(std::string_view wanted, std::span<const kube::Cidr> ranges,
                         const Claims& claims) {
  const auto ip = kube::parse_ip(wanted);
  // Another spelling would be another key.
  if (ip && kube::address_text(*ip) != wanted)
    return std::format("expected it as {}", kube::address_text(*ip));
  if (ip &&
      std::ranges::any_of(ranges, [&ip](const kube::Cidr& range) { return is_in(range, *ip); }))
    return claims.known_taken.contains(address_key(wanted)) ? "provided IP is already allocated"
                                                            : "";
  std::vector<std::string> valid;
  for (const kube::Cidr& range : ranges)
    valid.push_back(std::format("{}/{}", kube::address_text(range), range.bits));
  return std::format("the provided IP ({}) is not in the valid range. The range of valid IPs is {}",
                     wanted, join(valid, ", "));
}

}  // namespace

std::string ipv4_text(std::uint32_t address) {
  return std::format("{}.{}.{}.{}", address >> 24, (address >> 16) & 255, (address >> 8) & 255,
                     address & 255);
}

std::optional<std::uint32_t> parse_ipv4(std::string_view text) {
  std::uint32_t address = 0;
  for (int i = 0; i < 4; ++i) {
    const auto part = take_number<unsigned>(text);
    if (!part || *part > 255) return std::nullopt;
    address = address << 8 | *part;
    if (i < 3) {
      if (!text.starts_with('.')) return std::nullopt;
      text.remove_prefix(1);
    }
  }
  return text.empty() ? std::optional(address) : std::nullopt;
}

Result<AddressRange> AddressRange::parse(std::string_view cidr) {
  const auto wrong = [&] {
    return fail(ErrorCode::invalid, std::format("service-cluster-ip-range \"{}\": expected an IPv4 "
                                                "range of /12 to /28, such as 10.96.0.0/16",
                                                cidr));
  };
  const std::size_t slash = cidr.find('/');
  if (slash == cidr.npos) return wrong();
  const auto address = parse_ipv4(cidr.substr(0, slash));
  const auto bits = to_number<unsigned>(cidr.substr(slash + 1));
  if (!address || !bits || *bits < 12 || *bits > 28) return wrong();
  AddressRange range;
  range.size = 1U << (32 - *bits);
  range.base = *address & ~(range.size - 1);
  range.text = std::format("{}/{}", ipv4_text(range.base), *bits);
  return range;
}

std::vector<kube::Cidr> ServiceAddresses::ranges() const {
  std::vector<kube::Cidr> found{*kube::parse_cidr(options_.cluster_ips.text)};
  for (const auto& [name, object] : ranges_.objects()) {
    const auto range = json::parse(*object->json.read());
    if (!range || kube::is_deleting(*range) || kube::condition_status(*range, "Ready") != "True")
      continue;
    for (const json::Value& text : json::items_of(*range, "spec", "cidrs")) {
      const auto more = kube::parse_cidr(json::as_string(text));
      if (more && more->bits > 0 && size_of(*more) >= 4 && !std::ranges::contains(found, *more))
        found.push_back(*more);
    }
  }
  return found;
}

ServiceAddresses::Holding ServiceAddresses::holding_of(const json::Value* service) {
  Holding holding;
  if (!service || !service->is_object()) return holding;
  const std::string_view first = json::get_string(*service, "spec", "clusterIP");
  if (type_of(*service) != "ExternalName" && !first.empty() && first != "None") {
    holding.addresses.emplace(first);
    for (const json::Value& address : json::items_of(*service, "spec", "clusterIPs"))
      holding.addresses.emplace(json::as_string(address));
  }
  if (const auto port = json::get_int(*service, "spec", "healthCheckNodePort").value_or(0))
    holding.ports.insert(port);
  if (const json::Array* ports = json::get_array(*service, "spec", "ports")) {
    for (const json::Value& port : *ports) {
      if (const auto number = json::get_int(port, "nodePort").value_or(0))
        holding.ports.insert(number);
    }
  }
  return holding;
}

ServiceAddresses::Taken ServiceAddresses::taken(const Claims& claims) {
  Taken taken;
  auto before = std::exchange(read_, {});
  for (const auto& [key, object] : services_.objects()) {
    const auto known = before.find(key);
    Read& read = read_[key];
    if (known != before.end() && known->second.revision == object->revision) {
      read = std::move(known->second);
    } else {
      const auto service = json::parse(*object->json.read());
      read = {object->revision, holding_of(service ? &*service : nullptr)};
    }
    taken.addresses.insert(read.holding.addresses.begin(), read.holding.addresses.end());
    taken.ports.insert(read.holding.ports.begin(), read.holding.ports.end());
  }
  for (const Bytes& key : claims.known_taken) {
    if (key.starts_with(address_prefix)) {
      taken.addresses.insert(key.substr(address_prefix.size()));
    } else {
      const std::string_view port = std::string_view(key).substr(port_prefix.size());
      taken.ports.insert(to_number<std::int64_t>(port).value_or(0));
    }
  }
  return taken;
}

std::optional<std::string> ServiceAddresses::choose(const kube::Cidr& range, const Taken& taken) {
  // As upstream, the lower part of the range is left to those who ask for an address by name.
  const std::uint32_t size = size_of(range);
  const std::uint32_t reserved =
      size <= 16 ? 0 : std::clamp(size / 16, std::uint32_t{16}, std::uint32_t{256});
  const std::uint32_t usable = size - 2;
  const std::uint32_t count = usable - reserved;
  const auto start = static_cast<std::uint32_t>(random() % count);
  for (std::uint32_t i = 0; i < usable; ++i) {
    // The upper part first, from a random place on; then the lower one.
    const std::uint32_t offset = 1 + (i < count ? reserved + (start + i) % count : i - count);
    if (std::string address = address_at(range, offset); !taken.addresses.contains(address))
      return address;
  }
  return std::nullopt;
}

kube::Outcome<> ServiceAddresses::settle_addresses(json::Value& service, const json::Value* old,
                                                   const Claims& claims) {
  const std::vector<kube::Cidr> ranges = this->ranges();
  if (auto error =
          settle_families(service, old, std::ranges::contains(ranges, 6, &kube::Cidr::family)))
    return std::unexpected(refuse(service, std::move(*error)));
  const Holding before = holding_of(old);
  const auto given = json::items_of(service, "spec", "clusterIPs");
  json::Array addresses;
  for (const json::Value& family : json::items_of(service, "spec", "ipFamilies")) {
    std::string address(addresses.empty() ? json::get_string(service, "spec", "clusterIP") : "");
    if (!addresses.empty() && addresses.size() < given.size())
      address = json::as_string(given[addresses.size()]);
    if (address.empty()) {
      const Taken in_use = taken(claims);
      for (const kube::Cidr& range : ranges) {
        if (address.empty() && (range.family == 4) == (json::as_string(family) == "IPv4"))
          address = choose(range, in_use).value_or("");
      }
      if (address.empty())
        return std::unexpected(
            kube::errors::internal_error("failed to allocate a serviceIP: range is full"));
    } else if (address != "None" && address.contains(':') != (json::as_string(family) == "IPv6")) {
      return std::unexpected(
          refuse_address(service, address,
                         std::format("expected an {} value as indicated by `ipFamilies[{}]`",
                                     json::as_string(family), addresses.size())));
    } else if (address != "None" && !before.addresses.contains(address)) {
      if (const std::string why = objection_to(address, ranges, claims); !why.empty())
        return std::unexpected(refuse_address(service, address, why));
    }
    addresses.emplace_back(address);
    if (address == "None") break;
  }
  json::set(service, {"spec", "clusterIP"}, addresses.front());
  json::set(service, {"spec", "clusterIPs"}, std::move(addresses));
  return {};
}

kube::Outcome<std::int64_t> ServiceAddresses::choose_port(Taken& taken) {
  const std::int64_t first = options_.node_port_first;
  const auto count = static_cast<std::uint64_t>(options_.node_port_last - first + 1);
  const std::uint64_t start = random() % count;
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::int64_t candidate = first + static_cast<std::int64_t>((start + i) % count);
    if (taken.ports.insert(candidate).second) return candidate;
  }
  return std::unexpected(
      kube::errors::internal_error("failed to allocate a nodePort: range is full"));
}

kube::Outcome<> ServiceAddresses::settle_ports(json::Value& service, const Holding& old,
                                               const Claims& claims, Taken& taken) {
  json::Value* ports = json::find(service, "spec", "ports");
  if (!ports || !ports->is_array()) return {};
  const std::int64_t first = options_.node_port_first;
  const std::int64_t last = options_.node_port_last;
  std::size_t index = 0;
  for (json::Value& port : ports->get_array()) {
    const kube::FieldPath path = kube::FieldPath("spec.ports").index(index++).child("nodePort");
    const std::int64_t wanted = json::get_int(port, "nodePort").value_or(0);
    if (wanted == 0) {
      json::set(port, {"nodePort"}, json::Value(TRY(choose_port(taken))));
      continue;
    }
    if (old.ports.contains(wanted)) continue;
    if (wanted < first || wanted > last) {
      return std::unexpected(refuse(
          service,
          kube::invalid(
              path, json::Value(wanted),
              std::format(
                  "provided port is not in the valid range. The range of valid ports is {}-{}",
                  first, last))));
    }
    if (claims.known_taken.contains(port_key(wanted))) {
      return std::unexpected(refuse(
          service, kube::invalid(path, json::Value(wanted), "provided port is already allocated")));
    }
  }
  return {};
}

void ServiceAddresses::diff(const json::Value& service, const Holding& before, const Holding& after,
                            Claims& claims) {
  for (const std::string& address : before.addresses) {
    if (!after.addresses.contains(address)) claims.releases.push_back(address_key(address));
  }
  for (const std::string& address : after.addresses) {
    if (!before.addresses.contains(address)) {
      std::array<std::byte, 16> bytes{};
      world_.entropy.fill(bytes);
      const json::Value record = {
          {"apiVersion", "networking.k8s.io/v1"},
          {"kind", "IPAddress"},
          {"metadata",
           {{"name", address},
            {"uid", make_uuid(bytes)},
            {"creationTimestamp", to_rfc3339(world_.clock.wall_now())},
            {"labels",
             {{"ipaddress.kubernetes.io/ip-family", address.contains(':') ? "IPv6" : "IPv4"},
              {"ipaddress.kubernetes.io/managed-by", "ipallocator.k8s.io"}}}}},
          {"spec",
           {{"parentRef",
             {{"resource", "services"},
              {"namespace", json::String(kube::namespace_of(service))},
              {"name", json::String(kube::name_of(service))}}}}}};
      claims.claims.push_back({address_key(address), json::serialize(record)});
    }
  }
  for (std::int64_t port : before.ports) {
    if (!after.ports.contains(port)) claims.releases.push_back(port_key(port));
  }
  for (std::int64_t port : after.ports) {
    if (!before.ports.contains(port))
      claims.claims.push_back({port_key(port), kube::key_of(service)});
  }
}

kube::Outcome<> ServiceAddresses::allocate(json::Value& object, const json::Value* old,
                                           Claims& claims) {
  const Holding before = holding_of(old);
  if (!object.is_object()) {
    diff(*old, before, {}, claims);
    return {};
  }
  Taken in_use = needs_choice(object) ? taken(claims) : Taken();
  if (type_of(object) == "ExternalName") {
    for (std::string_view key : {"clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"}) {
      json::erase(object, {"spec", key});
    }
  } else {
    TRY(settle_addresses(object, old, claims));
  }
  if (wants_node_ports(object)) {
    TRY(settle_ports(object, before, claims, in_use));
  }
  if (lacks_health_port(object))
    json::set(object, {"spec", "healthCheckNodePort"}, json::Value(TRY(choose_port(in_use))));
  diff(object, before, holding_of(&object), claims);
  return {};
}

}  // namespace tripod::apiserver
