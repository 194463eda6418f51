#pragma once
// What the boards agree on about one replicated volume: one key of etcd, changed only by
// compare-and-swap.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace tripod::storage {

struct Copy {
  std::string board = {};  // empty: there is none
  std::int64_t id = 0;  // names its file, so that a file of an earlier copy is never taken for it
  std::string attachment = {};  // the one that may take part in the session
  std::uint64_t reserved_bytes = 0;
  std::int64_t synced_session = 0;  // the last one in which both copies were current, if known

  bool operator==(const Copy&) const = default;
};

/// Asks a board whether its copy has gone on alone from that generation of the data.
struct CopyCheck {
  std::string board;
  std::int64_t copy = 0;
  std::int64_t generation = 0;

  bool operator==(const CopyCheck&) const = default;
};

enum class Phase : std::uint8_t { creating, formatting, ready, deleting };

struct Record {
  std::string claim = {};       // "namespace/name"
  std::string volume_uid = {};  // of the PersistentVolume whose release may delete it
  std::string source = {};      // the folder on the primary that it is filled from
  std::string secret = {};      // authenticates the two sides
  std::int64_t index = 0;       // chooses its device and port
  Phase phase = Phase::creating;
  std::uint64_t size_bytes = 0;
  std::uint64_t requested_bytes = 0;  // becomes the size once both copies have reserved it

  Copy primary = {};  // has every acknowledged write, and alone may acknowledge more
  Copy replica = {};
  /// Rises with each change of the copies, and whenever the replica may miss a write.
  std::int64_t session = 1;
  bool replica_current = false;  // it has every acknowledged write. Set at most once in a session
  bool primary_lost = false;     // its board has no usable file
  bool pristine = true;          // no replica has joined yet
  bool mounted = false;
  std::string wanted_by = {};  // a board without a copy on which a pod waits

  /// That of etcd, which changes with a restore. The record may then be outdated, until all boards
  /// have `compared` it with the one beside their copy.
  std::string history = {};
  std::set<std::string> compared = {};

  // Releases up to 0.2.0 drop the following fields when they write the record. That never lets a
  // stale copy count as current.

  std::int64_t restored_session = 0;  // the newest one that those boards knew
  bool primary_complete = false;      // although it is lost, its file has every acknowledged write
  std::vector<CopyCheck> pending_checks = {};
  std::string waiting_attachment = {};  // of the primary, which has asked the other copies

  Copy previous = {};                 // the replica before this one, until this one is current
  std::int64_t previous_session = 0;  // in which it was current; 0: it may have missed writes

  bool damaged = false;               // the file system cannot be mounted without a repair
  std::int64_t verify_at = 0;         // when to compare the copies, in seconds since 1970
  std::int64_t verified_at = 0;       // when that was last completed
  std::uint64_t differing_bytes = 0;  // what it found
  bool replica_differs = false;       // and the replica has yet to act on that

  /// Its copy may lack an acknowledged write, so only an administrator can put it to use.
  bool primary_is_stale() const { return primary_lost && !primary_complete; }
  /// The primary does not write until these boards have said that they have nothing newer.
  std::vector<std::string> awaited_boards() const;
  bool primary_waits() const { return !awaited_boards().empty(); }
  bool is_awaited(const CopyCheck& check) const;
  /// The first that this board has to answer. Null: there is none.
  const CopyCheck* check_for(std::string_view board) const;
  void drop_checks_of(const Copy& copy);
  /// Another copy has every acknowledged write.
  bool has_successor() const { return replica_current || previous_session > 0; }
  /// Null: that board has none.
  const Copy* copy_of(std::string_view board) const;
  /// The replica counts as stale from now on.
  void begin_session();

  bool operator==(const Record&) const = default;
};

std::string encode(const Record& record);
/// Nothing for another format.
std::optional<Record> decode(std::string_view text);

}  // namespace tripod::storage
