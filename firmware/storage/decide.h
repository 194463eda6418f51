#pragma once
// What a board does next about one volume. Pure. README.md has the safety argument; it holds
// however old the record is, and whatever `boards` says.

#include <map>
#include <variant>

#include "firmware/storage/steps/transitions.h"
#include "platform/os/replicas.h"

namespace tripod::storage {

using Verb = os::ReplicaJob::Verb;

enum class Presence : std::uint8_t {
  up,
  down,
  overdue,  // down for longer than [storage] rebuild-delay
  removed,
};

/// The members of the cluster that run pods. One that cannot hold copies counts as down.
using Boards = std::map<std::string, Presence, std::less<>>;
Presence presence_of(const Boards& boards, std::string_view board);

struct View {
  std::string self;
  os::ReplicaState local = {};
  Boards boards = {};
  std::string history = {};          // of etcd
  std::optional<Record> saved = {};  // beside the copy
  bool wanted = false;               // by a pod on this board
  bool file_system_busy = false;     // one of its jobs runs
  bool transfers = false;            // a snapshot is read, or a copy is imported
  bool has_turn = true;              // preferred boards have had their time to fill a vacancy
  bool may_resync = true;            // few other volumes do so now
  bool keeps_failing = false;        // its disk, or the attempts to attach the copy
  bool handshake_fails = false;      // again and again, in one session
  /// Of copy_to_inspect(), read since the record and the attachment last changed.
  std::optional<os::CopyHeader> header = {};
  bool replica_is_silent = false;    // the board that the primary waits for is fenced, or late
  bool has_open_write = false;       // an earlier write of this board may still replace the record
  std::int64_t failed_copy = 0;      // the last one whose disk has reported an error
  bool failed_again = false;         // and not for the first time
  bool repairs = false;              // an administrator has asked for that
  std::optional<bool> damaged = {};  // by the last mount or repair

  struct Verification {
    std::int64_t interval_s = 0;  // 0: never
    std::int64_t now_s = 0;       // since 1970
    bool has_turn = false;        // no other volume keeps the disk busy
    bool has_begun = false;       // and the copies have been in sync ever since
  };
  Verification verification = {};
};

struct Wait {};
struct Erase {};
/// A Record is to replace the one that it was decided from.
using Step = std::variant<Wait, Verb, Record, Erase>;

Step next_step(const Record& record, const View& view);
/// Whether a new copy fits here, if need be in place of a stale one.
bool has_space(const Record& record, const View& view);
/// The bytes that this board is about to take for a new or larger copy, if it lacks them; else 0.
std::uint64_t needed_room(const Record& record, const View& view);
/// The job that runs beside next_step().
std::optional<Verb> next_file_system_job(const Record& record, const View& view);
/// Pods of this board may use it now.
bool is_usable(const Record& record, const View& view);
/// The copy is older than the record says: the board's disk is from a backup.
bool is_rolled_back(const Record& record, const View& view);
/// Another board may become the replica.
bool has_vacancy(const Record& record, const Boards& boards);

}  // namespace tripod::storage
