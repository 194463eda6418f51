#pragma once
// Multicast DNS (RFC 6762 on RFC 1035): as much of it as it takes to answer for a name's
// addresses, and to notice that somebody else answers for it, too. Pure.

#include <map>
#include <optional>
#include <vector>

#include "platform/boards/net/ip.h"
#include "platform/dns/message.h"

namespace tripod::boards {

using DnsType = dns::Type;

/// For a name that several hosts can stand in for: who claims it. It travels beside the addresses
/// as the TXT record "owner=PRIORITY,GROUP,...", so that hosts tell their peers from strangers.
struct MdnsOwner {
  /// Among peers, the highest takes the name. With 0, a host also yields to other groups.
  std::uint8_t priority = 0;
  std::vector<std::string> groups = {};  // peers have at least one in common

  friend bool operator==(const MdnsOwner&, const MdnsOwner&) = default;
};

struct MdnsMessage {
  std::uint16_t id = 0;
  bool response = false;
  struct Question {
    std::string name;  // lower case, without the last dot: "board-1.local"
    DnsType type = DnsType::any;
    bool wants_unicast = false;  // section 5.4
  };
  std::vector<Question> questions;  // for addresses
  struct Record {
    std::string name;
    Ip ip;
  };
  std::vector<Record> records;                   // addresses among the answers
  std::vector<Record> proposed;                  // of a probe: those among the authorities
  std::map<std::string, MdnsOwner> owners = {};  // by name
  std::vector<Question> other_questions = {};
};

inline constexpr std::size_t mdns_bytes_max = 9000;

/// Nothing when it is malformed.
std::optional<MdnsMessage> decode_mdns(BytesView message);

struct MdnsAnswer {
  std::string name;
  std::vector<Ip> addresses;
  /// For a plain resolver that asked from another port: its own id and question come back, and it
  /// does not keep the answer for long.
  std::optional<std::uint16_t> legacy_id;
  DnsType legacy_type = DnsType::a;
  std::optional<MdnsOwner> owner = {};
  /// An NSEC record says that the name has no other types, so that no client waits for an address
  /// of the other family (section 6.1).
  bool denies_other_types = false;
};
Bytes encode_mdns(const MdnsAnswer& answer);
/// Tells caches to drop these records (section 10.1).
Bytes encode_mdns_goodbye(const std::string& name, const std::vector<Ip>& addresses);
Bytes encode_mdns_probe(const std::string& name, const std::vector<Ip>& addresses,
                        const std::optional<MdnsOwner>& owner = {});

}  // namespace tripod::boards
