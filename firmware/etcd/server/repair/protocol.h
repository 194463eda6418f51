#pragma once
// What a damaged member and a healthy one say to each other, and the record by which the first
// finds the second. README.md has the formats. Pure.

#include "firmware/etcd/mvcc/books/member_book.h"
#include "firmware/etcd/mvcc/state_db/state_snapshot.h"
#include "firmware/etcd/server/upkeep/corruption.h"

namespace tripod::etcd::repair {

struct Request {
  enum class Kind : std::uint8_t {
    open_state = 1,
    read_state = 2,
    rejoin = 3,
    check_state = 4,   // whether open_state would be granted
    check_rejoin = 5,  // the same for rejoin
  };
  Kind kind = Kind::read_state;
  ClusterId cluster = 0;
  MemberId member = 0;
  std::uint64_t history = 0;    // 0: not known
  std::uint64_t index_min = 0;  // for a state: the member's log begins after it
  Revision hash_revision = 0;   // of a check: the answer has the hash at this revision, unless 0
  Bytes report = {};            // a HistoryReport of what the member knows to be committed
};

struct Response {
  std::string refusal = {};
  bool is_removed = false;  // the refusal is final
  /// read_state: the next piece of the snapshot. rejoin: a MemberRecord.
  Bytes data = {};
  SnapshotFacts facts = {};  // of open_state, without the members
  std::uint64_t size_bytes = 0;
  bool knows_checks = true;  // 0.4.0 refuses them
  PeerHash hash = {};        // of a check, without the id. `hash.hash.revision` is 0 without a hash
};

/// Who a member is and where the others are, for the day when its databases cannot tell.
struct MemberRecord {
  MemberId self = 0;
  std::uint64_t history = 0;
  ClusterDescription cluster = {};

  static constexpr std::size_t bytes_max = 64 << 10;
  static std::string path_in(const std::string& data_dir) { return data_dir + "/members"; }
};

Bytes to_bytes(const Request& request);
Bytes to_bytes(const Response& response);
Bytes to_bytes(const MemberRecord& record);
Result<Request> parse_request(BytesView bytes);
Result<Response> parse_response(BytesView bytes);
Result<MemberRecord> parse_record(BytesView bytes);

}  // namespace tripod::etcd::repair
