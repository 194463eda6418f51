#include "platform/dns/message.h"

#include <algorithm>
#include <array>

#include "platform/base/check.h"

namespace tripod::dns {
namespace {

constexpr std::size_t header_bytes = 12;
constexpr std::size_t opt_bytes = 11;
constexpr std::size_t label_bytes_max = 63;
constexpr std::size_t name_bytes_max = 255;
constexpr int pointers_max = 64;  // in one name
constexpr unsigned pointer_bits = 0xc000;
constexpr std::size_t pointer_offset_max = 0x3fff;
constexpr std::size_t suffixes_max = 64;  // that later names can point to
constexpr std::uint32_t dnssec_ok_bit = 0x8000;

struct Flag {
  bool Message::* field;
  unsigned bit;
};
constexpr std::array<Flag, 7> flags{{{&Message::response, 0x8000},
                                     {&Message::authoritative, 0x0400},
                                     {&Message::truncated, 0x0200},
                                     {&Message::recursion_desired, 0x0100},
                                     {&Message::recursion_available, 0x0080},
                                     {&Message::authentic_data, 0x0020},
                                     {&Message::checking_disabled, 0x0010}}};

/// Types whose data may hold compressed names (RFC 3597, section 4): so many names after so many
/// bytes.
struct Layout {
  std::uint16_t type;
  std::uint8_t bytes_before;
  std::uint8_t names;
};
constexpr Layout layouts[] = {
    {2, 0, 1},  {3, 0, 1},  {4, 0, 1},  {5, 0, 1},   // NS, MD, MF, CNAME
    {6, 0, 2},  {7, 0, 1},  {8, 0, 1},  {9, 0, 1},   // SOA, MB, MG, MR
    {12, 0, 1}, {14, 0, 2}, {15, 2, 1}, {17, 0, 2},  // PTR, MINFO, MX, RP
    {18, 2, 1}, {21, 2, 1}, {26, 2, 2}, {33, 6, 1},  // AFSDB, RT, PX, SRV
};

void put_16(Bytes& out, std::size_t value) {
  out += static_cast<char>(value >> 8U & 0xffU);
  out += static_cast<char>(value & 0xffU);
}

void put_32(Bytes& out, std::uint32_t value) {
  put_16(out, value >> 16U);
  put_16(out, value);
}

void set_16(Bytes& out, std::size_t at, std::size_t value) {
  out[at] = static_cast<char>(value >> 8U & 0xffU);
  out[at + 1] = static_cast<char>(value & 0xffU);
}

/// Takes the first label, and the dot behind it, off `name`.
std::string_view take_label(std::string_view& name) {
  std::size_t end = 0;
  while (end < name.size() && name[end] != '.') end += name[end] == '\\' ? 2U : 1U;
  const std::string_view label = name.substr(0, end);
  name.remove_prefix(std::min(end + 1, name.size()));
  return label;
}

/// False when the label is empty or too long.
bool put_label(Bytes& out, std::string_view label) {
  const std::size_t start = out.size();
  out += '\0';
  for (std::size_t i = 0; i < label.size(); ++i) {
    if (label[i] == '\\' && ++i == label.size()) return false;
    out += label[i];
  }
  const std::size_t size = out.size() - start - 1;
  out[start] = static_cast<char>(size);
  return size > 0 && size <= label_bytes_max;
}

std::optional<Bytes> to_wire(std::string_view name) {
  Bytes out;
  while (!name.empty()) {
    const std::size_t before = name.size();
    const std::string_view label = take_label(name);
    const bool ends_with_dot = name.empty() && label.size() < before;
    if (!put_label(out, label) || ends_with_dot) return std::nullopt;
  }
  out += '\0';
  return out.size() <= name_bytes_max ? std::optional(std::move(out)) : std::nullopt;
}

/// After the first failure every read fails.
class Reader {
 public:
  explicit Reader(BytesView message) : message_(message) {}

  bool ok() const { return ok_; }
  BytesView take(std::size_t size) {
    ok_ = ok_ && size <= message_.size() - at_;
    if (!ok_) return {};
    at_ += size;
    return message_.substr(at_ - size, size);
  }
  std::uint16_t number_16() {
    const BytesView two = take(2);
    return static_cast<std::uint16_t>(ok_ ? byte(two, 0) << 8U | byte(two, 1) : 0);
  }
  std::uint32_t number_32() {
    const std::uint32_t high = number_16();
    return high << 16U | number_16();
  }

  /// RFC 1035, 4.1.4: labels, the last of which may be a pointer to more of them.
  std::string name() {
    std::string text;
    std::size_t at = at_;
    std::size_t wire_bytes = 1;
    for (int pointers = 0; ok_ && pointers <= pointers_max && at < message_.size();) {
      const std::size_t size = byte(message_, at++);
      if (size >= pointer_bits >> 8U && at < message_.size()) {
        if (pointers++ == 0) at_ = at + 1;
        at = (size << 8U | byte(message_, at)) & pointer_offset_max;
        continue;
      }
      if (size == 0) {
        if (pointers == 0) at_ = at;
        return text;
      }
      wire_bytes += 1 + size;
      if (size > label_bytes_max || size > message_.size() - at || wire_bytes > name_bytes_max)
        break;
      if (!text.empty()) text += '.';
      for (const char c : message_.substr(at, size)) {
        if (c == '.' || c == '\\') text += '\\';
        text += c;
      }
      at += size;
    }
    ok_ = false;
    return {};
  }

  Record record() {
    Record out{.name = name(),
               .type = static_cast<Type>(number_16()),
               .klass = number_16(),
               .ttl_s = number_32(),
               .data = {}};
    const std::size_t size = number_16();
    const std::size_t end = at_ + size;
    const auto* layout = std::ranges::find(layouts, std::to_underlying(out.type), &Layout::type);
    if (layout != std::end(layouts) && size > 0) {
      out.data = take(layout->bytes_before);
      for (int i = 0; i < layout->names; ++i) out.data += name_data(name());
    }
    ok_ = ok_ && at_ <= end;
    if (ok_) out.data += take(end - at_);
    return out;
  }

 private:
  static unsigned byte(BytesView bytes, std::size_t at) {
    return static_cast<std::uint8_t>(bytes[at]);
  }

  BytesView message_;
  std::size_t at_ = 0;
  bool ok_ = true;
};

/// Borrows the names that it has written.
class Writer {
 public:
  Bytes bytes = Bytes(header_bytes, '\0');

  void name(std::string_view text) {
    while (!text.empty()) {
      const auto known = std::ranges::find(suffixes_, text, &Suffix::text);
      if (known != suffixes_.end()) return put_16(bytes, pointer_bits | known->offset);
      if (suffixes_.size() < suffixes_max && bytes.size() <= pointer_offset_max) {
        suffixes_.push_back({text, bytes.size()});
      }
      const bool is_valid = put_label(bytes, take_label(text));
      CHECK(is_valid, "a name to encode is not valid");
    }
    bytes += '\0';
  }

  /// How many of them fit. Once one has not, no more names may be written.
  std::size_t records(const std::vector<Record>& all, std::size_t bytes_max) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const std::size_t before = bytes.size();
      name(all[i].name);
      put_16(bytes, std::to_underlying(all[i].type));
      put_16(bytes, all[i].klass);
      put_32(bytes, all[i].ttl_s);
      put_16(bytes, all[i].data.size());
      bytes += all[i].data;
      if (bytes.size() <= bytes_max) continue;
      bytes.resize(before);
      return i;
    }
    return all.size();
  }

 private:
  struct Suffix {
    std::string_view text;
    std::size_t offset;
  };
  std::vector<Suffix> suffixes_;
};

/// False: there are two, or it has a name.
bool take_edns(const Record& opt, Message& message) {
  if (message.edns || !opt.name.empty()) return false;
  message.edns = Edns{.udp_bytes = opt.klass,
                      .version = static_cast<std::uint8_t>(opt.ttl_s >> 16U),
                      .dnssec_ok = (opt.ttl_s & dnssec_ok_bit) != 0};
  message.rcode = static_cast<Rcode>(opt.ttl_s >> 24U << 4U | std::to_underlying(message.rcode));
  return true;
}

void put_edns(Bytes& out, const Edns& edns, Rcode rcode) {
  out += '\0';
  put_16(out, std::to_underlying(Type::opt));
  put_16(out, edns.udp_bytes);
  put_32(out, std::uint32_t{std::to_underlying(rcode)} >> 4U << 24U |
                  std::uint32_t{edns.version} << 16U | (edns.dnssec_ok ? dnssec_ok_bit : 0U));
  put_16(out, 0);
}

}  // namespace

std::vector<std::string> decode_names(BytesView bytes) {
  std::vector<std::string> names;
  Reader reader(bytes);
  for (std::string name = reader.name(); reader.ok(); name = reader.name()) names.push_back(name);
  return names;
}

std::optional<Message> decode_header(BytesView bytes) {
  if (bytes.size() < header_bytes) return std::nullopt;
  Reader reader(bytes);
  Message message;
  message.id = reader.number_16();
  const unsigned bits = reader.number_16();
  for (const Flag& flag : flags) message.*flag.field = (bits & flag.bit) != 0;
  message.opcode = static_cast<std::uint8_t>(bits >> 11U & 0xfU);
  message.rcode = static_cast<Rcode>(bits & 0xfU);
  return message;
}

std::optional<Message> decode(BytesView bytes) {
  auto message = decode_header(bytes);
  if (!message || bytes.size() > message_bytes_max) return std::nullopt;
  Reader reader(bytes);
  reader.take(4);
  const std::array counts{reader.number_16(), reader.number_16(), reader.number_16(),
                          reader.number_16()};
  for (unsigned i = 0; i < counts[0] && reader.ok(); ++i) {
    message->questions.push_back({.name = reader.name(),
                                  .type = static_cast<Type>(reader.number_16()),
                                  .klass = reader.number_16()});
  }
  std::size_t section = 0;
  for (auto* records : {&message->answers, &message->authorities, &message->additionals}) {
    ++section;
    for (unsigned i = 0; i < counts[section] && reader.ok(); ++i) {
      Record record = reader.record();
      if (record.type != Type::opt) {
        records->push_back(std::move(record));
      } else if (records != &message->additionals || !take_edns(record, *message)) {
        return std::nullopt;
      }
    }
  }
  if (!reader.ok()) return std::nullopt;
  return message;
}

Bytes encode(const Message& message, std::size_t bytes_max) {
  CHECK(bytes_max >= plain_udp_bytes_max && bytes_max <= message_bytes_max);
  Writer writer;
  for (const Question& question : message.questions) {
    writer.name(question.name);
    put_16(writer.bytes, std::to_underlying(question.type));
    put_16(writer.bytes, question.klass);
  }
  const std::size_t room = bytes_max - (message.edns ? opt_bytes : 0);
  const std::size_t answers = writer.records(message.answers, room);
  bool is_whole = answers == message.answers.size();
  const std::size_t authorities = is_whole ? writer.records(message.authorities, room) : 0;
  is_whole = is_whole && authorities == message.authorities.size();
  const std::size_t additionals = is_whole ? writer.records(message.additionals, room) : 0;
  Bytes out = std::move(writer.bytes);
  if (message.edns) put_edns(out, *message.edns, message.rcode);

  unsigned bits = (message.opcode & 0xfU) << 11U | (std::to_underlying(message.rcode) & 0xfU);
  for (const Flag& flag : flags) {
    if (message.*flag.field || (flag.field == &Message::truncated && !is_whole)) bits |= flag.bit;
  }
  const std::array<std::size_t, 6> header{message.id, bits,        message.questions.size(),
                                          answers,    authorities, additionals + !!message.edns};
  for (std::size_t i = 0; i < header.size(); ++i) set_16(out, 2 * i, header[i]);
  return out;
}

bool is_valid_name(std::string_view name) {
  return to_wire(name).has_value();
}

std::vector<std::string_view> labels_of(std::string_view name) {
  std::vector<std::string_view> labels;
  labels.reserve(8);
  while (!name.empty()) labels.push_back(take_label(name));
  return labels;
}

Bytes name_data(std::string_view name) {
  auto wire = to_wire(name);
  CHECK(wire.has_value(), name);
  return std::move(*wire);
}

Bytes text_data(std::string_view text) {
  CHECK(text.size() <= 255);
  return static_cast<char>(text.size()) + Bytes(text);
}

Bytes service_data(std::uint16_t priority, std::uint16_t weight, std::uint16_t service_port,
                   std::string_view target) {
  Bytes out;
  for (const std::uint16_t number : {priority, weight, service_port}) put_16(out, number);
  return out + name_data(target);
}

Bytes soa_data(std::string_view server, std::string_view mailbox, std::uint32_t serial,
               std::uint32_t negative_ttl_s) {
  // Only secondary servers read these three.
  constexpr std::uint32_t refresh_s = 7200;
  constexpr std::uint32_t retry_s = 1800;
  constexpr std::uint32_t expire_s = 86400;
  Bytes out = name_data(server) + name_data(mailbox);
  for (const std::uint32_t number : {serial, refresh_s, retry_s, expire_s, negative_ttl_s}) {
    put_32(out, number);
  }
  return out;
}

Bytes nsec_data(std::string_view next_name, const std::vector<Type>& types) {
  CHECK(!types.empty());
  Bytes bitmap(std::to_underlying(std::ranges::max(types)) / 8U + 1, '\0');
  CHECK(bitmap.size() <= 32);
  for (const Type type : types) {
    char& bits = bitmap[std::to_underlying(type) / 8U];
    bits = static_cast<char>(bits | 0x80 >> std::to_underlying(type) % 8U);
  }
  Bytes out = name_data(next_name);
  put_16(out, bitmap.size());  // window 0, and its length
  return out + bitmap;
}

std::uint32_t negative_ttl_s(const Record& soa) {
  if (soa.data.size() < 4) return 0;
  Reader minimum(BytesView(soa.data).substr(soa.data.size() - 4));
  return std::min(soa.ttl_s, minimum.number_32());
}

}  // namespace tripod::dns
