#include "firmware/etcd/server/repair/protocol.h"

#include <array>
#include <format>

#include "firmware/etcd/api/wire.h"
#include "platform/base/hash/crc32c.h"

namespace tripod::etcd::repair {
namespace {

using Fields = std::array<wire::Field, 15>;  // by number

Result<Fields> fields_of(BytesView bytes) {
  Fields fields;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.next(field);)
    if (field.number < fields.size()) fields[field.number] = field;
  if (!reader.ok()) return fail(ErrorCode::invalid, "malformed message of a repair");
  return fields;
}

/// As the fields from `field` on.
Bytes from_numbers(std::initializer_list<std::uint64_t> numbers, std::uint32_t field = 1) {
  Bytes out;
  for (const std::uint64_t number : numbers) wire::append_number(out, field++, number);
  return out;
}

std::uint64_t number_of(Revision revision) {
  return static_cast<std::uint64_t>(revision);
}

Revision revision_in(const wire::Field& field) {
  return static_cast<Revision>(field.value);
}

constexpr std::size_t checksum_digits = 8;

std::string checksum_of(BytesView bytes) {
  Crc32c crc;
  crc.add(bytes);
  return std::format("{:08x}", crc.value());
}

}  // namespace

Bytes to_bytes(const Request& request) {
  Bytes out = from_numbers({std::to_underlying(request.kind), request.cluster, request.member,
                            request.history, request.index_min, number_of(request.hash_revision)});
  wire::append_bytes(out, 7, request.report);
  return out;
}

Result<Request> parse_request(BytesView bytes) {
  const Fields fields = TRY(fields_of(bytes));
  if (fields[1].value == 0 || fields[1].value > std::to_underlying(Request::Kind::check_rejoin))
    return fail(ErrorCode::unsupported, "unknown kind of repair");
  return Request{static_cast<Request::Kind>(fields[1].value),
                 fields[2].value,
                 fields[3].value,
                 fields[4].value,
                 fields[5].value,
                 revision_in(fields[6]),
                 Bytes(fields[7].bytes)};
}

Bytes to_bytes(const Response& response) {
  const SnapshotFacts& facts = response.facts;
  Bytes out = from_numbers({facts.cluster, facts.index, facts.term, facts.members_index,
                            response.size_bytes, response.is_removed ? 1U : 0U});
  wire::append_bytes(out, 7, response.refusal);
  wire::append_bytes(out, 8, response.data);
  const PeerHash& own = response.hash;
  return out + from_numbers({response.knows_checks ? 1U : 0U, number_of(own.revision),
                             own.hash.hash, number_of(own.hash.compact_revision),
                             number_of(own.hash.revision), own.is_copy ? 1U : 0U},
                            9);
}

Result<Response> parse_response(BytesView bytes) {
  const Fields fields = TRY(fields_of(bytes));
  return Response{
      .refusal = std::string(fields[7].bytes),
      .is_removed = fields[6].value != 0,
      .data = Bytes(fields[8].bytes),
      .facts = {fields[1].value, fields[2].value, fields[3].value, fields[4].value, {}, {}},
      .size_bytes = fields[5].value,
      .knows_checks = fields[9].value != 0,
      .hash = {.hash = {static_cast<std::uint32_t>(fields[11].value), revision_in(fields[12]),
                        revision_in(fields[13])},
               .revision = revision_in(fields[10]),
               .is_copy = fields[14].value != 0}};
}

Bytes to_bytes(const MemberRecord& record) {
  Bytes out = from_numbers({record.self, record.history});
  wire::append_bytes(out, 3, encode(record.cluster));
  return checksum_of(out) + out;
}

Result<MemberRecord> parse_record(BytesView bytes) {
  const BytesView content = bytes.substr(std::min(checksum_digits, bytes.size()));
  if (!bytes.starts_with(checksum_of(content)))
    return fail(ErrorCode::corrupt, "the list of members does not match its checksum");
  const Fields fields = TRY(fields_of(content));
  ClusterDescription cluster = TRY(decode_description(fields[3].bytes));
  return MemberRecord{fields[1].value, fields[2].value, std::move(cluster)};
}

}  // namespace tripod::etcd::repair
