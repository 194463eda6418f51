#pragma once
// Chains and sets of the packet filter as a value, the change from one such value to another, and
// the API's addresses and protocols as the filter wants them. Pure.

#include "firmware/kube/values/cidr.h"
#include "platform/json/items.h"
#include "platform/os/packet_filter.h"

namespace tripod::network {

namespace filter = os::filter;
using json::items_of;

struct Ruleset {
  filter::Chains chains;
  filter::Sets sets;
};

/// Both may be parts of a table, if they leave out the same: elements that neither has stay as they
/// are. A set or chain that only `before` has is removed. Sets of one name are of one kind.
filter::Change change_between(filter::Family family, const Ruleset& before, const Ruleset& after);

inline constexpr std::uint8_t tcp = 6, udp = 17, sctp = 132;

/// Of the member "protocol" of a port; TCP where it has none.
std::uint8_t protocol_of(const json::Value& port);
/// Of that member of a port; 0 where it has none.
std::uint16_t port_number(const json::Value& port, std::string_view member);

filter::Family family_of(const kube::Cidr& address);
/// In network order: 4 or 16.
Bytes bytes_of(const kube::Cidr& address);
/// As a part of the name of a chain or set: "10.0.0.1", "fd00__1".
std::string name_of_address(BytesView address);
/// Address, protocol and port, as a key. An empty address is left out.
Bytes key_of(BytesView address, std::uint8_t protocol, std::uint16_t port);

filter::InRange in_range(filter::Field field, const kube::Cidr& range, bool negated = false);
filter::InRange has_protocol(std::uint8_t protocol);
filter::InRange has_port(std::uint16_t first, std::uint16_t last);
/// 127.0.0.0/8 or ::1.
kube::Cidr loopback_of(filter::Family family);

}  // namespace tripod::network
