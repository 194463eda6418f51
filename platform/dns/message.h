#pragma once
// DNS messages (RFC 1035) with EDNS (RFC 6891). Pure.
//
// A name is text without the last dot, in the case in which it came: "web.default.svc". The root
// is "". A dot or backslash inside a label has a backslash before it.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/base/bytes.h"

namespace tripod::dns {

inline constexpr std::uint16_t port = 53;
inline constexpr std::uint16_t class_internet = 1;
inline constexpr std::uint16_t class_any = 255;
inline constexpr std::size_t plain_udp_bytes_max = 512;  // without EDNS
inline constexpr std::uint16_t udp_bytes_max = 1232;     // fits the smallest MTU of IPv6
inline constexpr std::size_t message_bytes_max = 65535;

/// Other numbers are carried as they are.
enum class Type : std::uint16_t {
  a = 1,
  ns = 2,
  cname = 5,
  soa = 6,
  ptr = 12,
  txt = 16,
  aaaa = 28,
  srv = 33,
  opt = 41,
  nsec = 47,
  ixfr = 251,
  axfr = 252,
  any = 255,
};

enum class Rcode : std::uint16_t {
  no_error = 0,
  format_error = 1,
  server_failure = 2,
  name_error = 3,  // NXDOMAIN
  not_implemented = 4,
  refused = 5,
  bad_version = 16,  // needs EDNS
};

struct Question {
  std::string name;
  Type type = Type::a;
  std::uint16_t klass = class_internet;
  friend bool operator==(const Question&, const Question&) = default;
};

struct Record {
  std::string name;
  Type type = Type::a;
  std::uint16_t klass = class_internet;
  std::uint32_t ttl_s = 0;
  Bytes data;  // names inside are not compressed, so a record can go into another message
  friend bool operator==(const Record&, const Record&) = default;
};

/// The OPT record, without its options.
struct Edns {
  std::uint16_t udp_bytes = udp_bytes_max;
  std::uint8_t version = 0;
  bool dnssec_ok = false;
  friend bool operator==(const Edns&, const Edns&) = default;
};

struct Message {
  std::uint16_t id = 0;
  bool response = false;
  std::uint8_t opcode = 0;  // 0: a query
  bool authoritative = false;
  bool truncated = false;
  bool recursion_desired = false;
  bool recursion_available = false;
  bool authentic_data = false;
  bool checking_disabled = false;
  Rcode rcode = Rcode::no_error;
  std::vector<Question> questions;
  std::vector<Record> answers;
  std::vector<Record> authorities;
  std::vector<Record> additionals;
  std::optional<Edns> edns;
  friend bool operator==(const Message&, const Message&) = default;
};

/// Nullopt when it is malformed.
std::optional<Message> decode(BytesView bytes);
/// The first twelve bytes alone, to answer or to judge a message whose rest cannot be read.
std::optional<Message> decode_header(BytesView bytes);
/// A sequence of names that may point into each other, as DHCP sends a search list (RFC 3397). The
/// result ends before the first malformed name.
std::vector<std::string> decode_names(BytesView bytes);

/// With names compressed. Records that do not fit into `bytes_max` are left out, the last ones
/// first; if answers or authorities are among them, the message says that it is truncated.
/// Questions and EDNS are always written. Every name must be valid.
Bytes encode(const Message& message, std::size_t bytes_max = message_bytes_max);

/// Labels of 1 to 63 bytes, and 255 bytes in all.
bool is_valid_name(std::string_view name);
/// The labels as they stand in the text, escapes included. None for the root.
std::vector<std::string_view> labels_of(std::string_view name);

// The data of records. Names must be valid.
Bytes name_data(std::string_view name);  // NS, CNAME, PTR
Bytes text_data(std::string_view text);  // TXT, up to 255 bytes
Bytes service_data(std::uint16_t priority, std::uint16_t weight, std::uint16_t service_port,
                   std::string_view target);
Bytes soa_data(std::string_view server, std::string_view mailbox, std::uint32_t serial,
               std::uint32_t negative_ttl_s);
/// At least one type, and each below 256 (RFC 4034, section 4.1).
Bytes nsec_data(std::string_view next_name, const std::vector<Type>& types);
/// How long the absence of a name may be cached (RFC 2308, section 5).
std::uint32_t negative_ttl_s(const Record& soa);

}  // namespace tripod::dns
