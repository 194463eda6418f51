#include "platform/boards/net/mdns/mdns_message.h"

#include <cstring>

#include "platform/base/text.h"

namespace tripod::boards {
namespace {

constexpr std::size_t records_max = 128;
/// Of a class. In a question: "answer by unicast". In a record: "replace what you have cached".
constexpr std::uint16_t top_bit = 0x8000;
constexpr std::uint32_t ttl_s = 120;
constexpr std::uint32_t ttl_legacy_s = 10;
constexpr std::string_view owner_key = "owner=";

bool asks_for_addresses(const dns::Question& question) {
  const int asked = question.klass & ~top_bit;
  return (question.type == DnsType::a || question.type == DnsType::aaaa ||
          question.type == DnsType::any) &&
         (asked == dns::class_internet || asked == dns::class_any);
}

std::vector<MdnsMessage::Record> address_records(const std::vector<dns::Record>& records) {
  std::vector<MdnsMessage::Record> found;
  for (const dns::Record& record : records) {
    Ip ip{.v6 = record.type == DnsType::aaaa};
    if ((!ip.v6 && record.type != DnsType::a) || record.data.size() != (ip.v6 ? 16 : 4)) continue;
    if (record.ttl_s == 0) continue;  // withdrawn (section 10.1)
    std::memcpy(ip.octets.data(), record.data.data(), record.data.size());
    found.push_back({.name = lower(record.name), .ip = ip});
  }
  return found;
}

DnsType address_type_of(const Ip& ip) {
  return ip.v6 ? DnsType::aaaa : DnsType::a;
}

dns::Record owner_record(const std::string& name, const MdnsOwner& owner) {
  std::string text = std::string(owner_key) + std::to_string(owner.priority);
  for (const std::string& group : owner.groups) text += "," + group;
  return {.name = name, .type = DnsType::txt, .ttl_s = ttl_s, .data = dns::text_data(text)};
}

std::optional<MdnsOwner> owner_in(const dns::Record& record) {
  if (record.type != DnsType::txt || record.data.empty()) return std::nullopt;
  const BytesView text =
      BytesView(record.data).substr(1, static_cast<std::uint8_t>(record.data[0]));
  if (!text.starts_with(owner_key)) return std::nullopt;
  const auto parts = split(text.substr(owner_key.size()), ',');
  const auto priority = to_number<std::uint8_t>(parts[0]);
  if (!priority) return std::nullopt;
  return MdnsOwner{*priority, std::vector<std::string>(parts.begin() + 1, parts.end())};
}

}  // namespace

std::optional<MdnsMessage> decode_mdns(BytesView bytes) {
  if (bytes.size() > mdns_bytes_max) return std::nullopt;
  auto whole = dns::decode(bytes);
  if (!whole || whole->opcode != 0) return std::nullopt;
  if (whole->questions.size() > records_max || whole->answers.size() > records_max) {
    return std::nullopt;
  }
  MdnsMessage message{.id = whole->id, .response = whole->response, .questions = {}, .records = {}};
  for (const dns::Question& question : whole->questions) {
    auto& questions = asks_for_addresses(question) ? message.questions : message.other_questions;
    questions.push_back({.name = lower(question.name),
                         .type = question.type,
                         .wants_unicast = (question.klass & top_bit) != 0});
  }
  // A known answer counts only during the first half of its life (section 7.1).
  if (!whole->response)
    std::erase_if(whole->answers, [](const dns::Record& known) { return known.ttl_s < ttl_s / 2; });
  message.records = address_records(whole->answers);
  message.proposed = address_records(whole->authorities);
  for (const dns::Record& record : whole->response ? whole->additionals : whole->authorities) {
    if (auto owner = owner_in(record)) message.owners[lower(record.name)] = std::move(*owner);
  }
  return message;
}

Bytes encode_mdns_probe(const std::string& name, const std::vector<Ip>& addresses,
                        const std::optional<MdnsOwner>& owner) {
  dns::Message message;
  if (!dns::is_valid_name(name)) return dns::encode(message);
  // Not "by unicast": pods may share the port, and only one socket would get the answer (15.1).
  message.questions = {{.name = name, .type = DnsType::any}};
  for (const Ip& ip : addresses) {
    message.authorities.push_back(
        {.name = name, .type = address_type_of(ip), .ttl_s = ttl_s, .data = ip.bytes()});
  }
  if (owner) message.authorities.push_back(owner_record(name, *owner));
  return dns::encode(message);
}

Bytes encode_mdns(const MdnsAnswer& answer) {
  dns::Message message;
  message.id = answer.legacy_id.value_or(0);
  message.response = true;
  message.authoritative = true;
  if (!dns::is_valid_name(answer.name)) return dns::encode(message);
  if (answer.legacy_id) message.questions = {{.name = answer.name, .type = answer.legacy_type}};
  const auto record = [&answer](DnsType type, Bytes data) {
    return dns::Record{.name = answer.name,
                       .type = type,
                       .klass = answer.legacy_id ? dns::class_internet
                                                 : std::uint16_t{dns::class_internet | top_bit},
                       .ttl_s = answer.legacy_id ? ttl_legacy_s : ttl_s,
                       .data = std::move(data)};
  };
  std::vector<DnsType> types;
  for (const Ip& ip : answer.addresses) {
    types.push_back(address_type_of(ip));
    message.answers.push_back(record(types.back(), ip.bytes()));
  }
  if (answer.owner) types.push_back(DnsType::txt);
  if (answer.denies_other_types && !types.empty()) {
    message.additionals.push_back(record(DnsType::nsec, dns::nsec_data(answer.name, types)));
    if (answer.legacy_id && answer.legacy_type != DnsType::any) {
      std::erase_if(message.answers,
                    [&](const dns::Record& each) { return each.type != answer.legacy_type; });
    }
  }
  if (answer.owner) {
    message.additionals.push_back(owner_record(answer.name, *answer.owner));
    message.additionals.back().klass |= top_bit;
  }
  return dns::encode(message);
}

Bytes encode_mdns_goodbye(const std::string& name, const std::vector<Ip>& addresses) {
  dns::Message message{.response = true, .authoritative = true};
  if (!dns::is_valid_name(name)) return dns::encode(message);
  // The cache-flush bit would also remove what the name's next holder has announced.
  for (const Ip& ip : addresses)
    message.answers.push_back({.name = name, .type = address_type_of(ip), .data = ip.bytes()});
  return dns::encode(message);
}

}  // namespace tripod::boards
