#pragma once
// This machine's copies of block devices that the kernel mirrors to one other machine.
//
// What users of it rely on: a primary that was in sync and loses its peer completes no further
// write until the peer is back or `promote` is run. Nor does one that reaches no complete copy.
// A completed write is on stable storage on each side, unless the kernel has dropped one side's
// disk: then the other side goes on alone, in a new generation (CopyHeader). Only two sides with
// the same session connect.

#include <map>
#include <set>

#include "platform/os/storage.h"
#include "platform/os/volume_helper.h"

namespace tripod::os {

/// The copy that an import fills. Creating it replaces an earlier one.
inline constexpr std::int64_t staged_copy = -1;

struct ReplicaState {
  enum class Link : std::uint8_t { none, connecting, syncing, in_sync };

  // On the disk.
  bool exists = false;  // the copy that was asked about
  std::uint64_t reserved_bytes = 0;
  std::uint64_t other_bytes = 0;  // of other copies of this volume
  std::uint64_t spare_bytes = 0;  // what volumes may still take
  bool has_transfer = false;      // a staged copy or a snapshot
  std::set<std::int64_t> copies = {};
  std::map<std::int64_t, std::string> kept = {};  // by `keep`: paths below the data directory
  std::string dropped_attachment = {};            // of the last `mark_dropped`

  // Until `stop` or a reboot.
  bool active = false;  // `attach` has begun
  std::int64_t attached_copy = 0;
  std::string attachment = {};  // unique for each `attach`; empty: that or `stop` was interrupted
  std::int64_t session = 0;     // of the last `promote` or `connect`
  Link link = Link::none;
  bool primary = false;
  bool suspended = false;
  bool consistent = false;    // it is not in the middle of a resync
  bool failed = false;        // its disk has reported an error; if not `consistent`, it is dropped
  bool peer_dropped = false;  // connected to a side whose disk is dropped
  bool verifying = false;
  bool formatted = false;  // `format` has succeeded
  bool mounted = false;
  bool file_system_stopped = false;  // it is mounted, but has seen an error

  std::uint64_t mapped_bytes = 0;  // what this side offers
  std::uint64_t device_bytes = 0;  // what both sides have agreed on
  std::uint64_t file_system_bytes = 0;
  std::uint64_t out_of_sync_bytes = 0;
  std::uint64_t used_bytes = 0;  // while it is mounted
  int used_percent = 0;          // of the space or of the inodes, whichever is more
};

/// What a copy's file says of its data. Two copies that are in sync have the same generation.
struct CopyHeader {
  std::int64_t generation = 0;
  /// The generation from which it went on without its peer. 0 after a complete resync.
  std::int64_t base = 0;
  bool consistent = false;
};

struct ReplicaJob {
  enum class Verb : std::uint8_t {
    probe,          // fails with what this machine lacks
    create_zeroed,  // a consistent copy. Two of one generation need no initial resync
    create_blank,   // a copy that needs a full resync
    commit,         // the staged copy becomes `copy`
    reserve,        // disk space for `bytes`
    prune,          // deletes all copies but `copy`; with 0, all that is kept of the volume
    set_aside,      // moves the volume's files to the orphans
    attach,         // as a replica without a connection
    promote,        // disconnects, becomes the primary, and completes writes without the peer
    connect,        //
    extend,         // offers `bytes`
    resize,         // to what both sides offer
    stop,           // kills the users, so that none sees a held write complete, and detaches
    take_snapshot,  //
    end_transfer,   // removes the snapshot and the staged copy
    inspect,        // says the three numbers of `copy`'s CopyHeader, with spaces between them
    keep,           // gives `copy` a second name among the orphans, which has the word `source`
    remove_kept,    // deletes those names
    mark_dropped,   // notes the attachment `source` on the disk. Runs beside the others
    verify,         // begins to compare the copies; what differs counts as out of sync
    // These wait while writes are suspended, so they run beside the others.
    format,  // with the contents of the folder `source`, if any
    mount,   // fails with `corrupt` if the file system needs `repair`
    unmount,
    grow_file_system,
    repair,  // says what it has changed
  };

  Verb verb = Verb::probe;
  std::string volume = {};
  std::int64_t copy = 0;
  std::int64_t minor = 0;
  std::int64_t session = 0;
  std::int64_t bytes = 0;
  std::int64_t generation = 0;
  std::int64_t port = 0;
  std::int64_t resync_mib_per_second = 0;
  std::string own_ip = {};
  std::string peer_ip = {};
  std::string secret = {};
  std::string source = {};
};

/// Data of a volume, after a run of zeros.
struct Extent {
  std::uint64_t offset = 0;
  Bytes data;
};

class Replicas {
 public:
  virtual ~Replicas() = default;

  // For the loop thread.

  /// In a process of its own, as VolumeHelper::run().
  [[nodiscard]] virtual std::unique_ptr<Operation> run(const ReplicaJob& job,
                                                       VolumeHelper::Done done) = 0;
  /// Differs from the last answer when the kernel has changed the state of any copy.
  virtual std::string fingerprint() = 0;
  /// The folder that users get.
  virtual std::string path_of(const std::string& volume) = 0;
  /// A user is a part of the name of a control group. They are kept until a reboot.
  virtual Result<std::set<std::string>> users(const std::string& volume) = 0;
  virtual Result<> set_user(const std::string& volume, const std::string& user, bool uses) = 0;
  virtual Lane& lane() = 0;
  virtual Lane& transfer_lane() = 0;

  // For lane(), and for start-up.

  virtual Result<std::vector<std::string>> volumes() = 0;
  /// Where its copies and record.json are or would be. Undoes `set_aside`.
  virtual std::string folder_of(const std::string& volume) = 0;
  /// Replaces record.json, whole or not at all. After one success it works on a full disk, too.
  virtual Result<> save_record(const std::string& volume, const std::string& text) = 0;
  virtual Result<ReplicaState> observe(const std::string& volume, std::int64_t copy) = 0;

  // For transfer_lane(). A read of a bad sector blocks until `stop`.

  /// The first data at or after `offset`, before `end`. They are empty after a long run of zeros.
  virtual Result<Extent> read_snapshot(const std::string& volume, std::uint64_t offset,
                                       std::uint64_t end) = 0;
  virtual Result<> write_staged(const std::string& volume, const Extent& extent) = 0;
};

}  // namespace tripod::os
