#pragma once
// A model of one board's disk and DRBD device, after drivers/block/drbd of Linux 6.12. A volume has
// a few blocks, each of which holds the number of the write that it last got.

#include <array>
#include <bitset>
#include <memory>

#include "platform/os/replicas.h"
#include "platform/sim/random.h"

namespace tripod::storage::sim {

inline constexpr std::size_t block_count = 8;
using Blocks = std::array<std::int64_t, block_count>;
using BlockSet = std::bitset<block_count>;

/// Each one breaks a promise of os::Replicas.
enum class Bug : std::uint8_t {
  none,
  no_suspension,  // a primary goes on when it loses its peer
  no_record,      // the record beside a copy is not saved
  no_evidence,    // a dropped disk leaves no trace
};

struct File {
  Blocks blocks = {};
  std::uint64_t bytes = 0;
  BlockSet unreadable = {};  // a read of these blocks; a write heals them

  // DRBD's metadata.
  os::CopyHeader header = {};
  std::array<std::int64_t, 2> history = {};
  BlockSet out_of_sync = {};
  BlockSet activity_log = {};
  bool is_primary = false;  // still set after a crash
  bool crashed = false;

  // For the checker.
  std::string dropped_as = {};  // the attachment, until the next complete resync
  bool was_current = false;     // and no other pair of copies has been since
  bool owner_chose_it = false;  // by a restore or a promotion
};
using Files = std::map<std::int64_t, std::shared_ptr<File>>;

struct Card {
  Files files = {};
  Files kept = {};
  std::map<std::int64_t, std::string> kept_reasons = {};
  std::string dropped_attachment = {};
};

/// A write of the pod that is not complete yet.
struct PendingWrite {
  enum class Side : std::uint8_t { pending, written, failed };

  std::size_t block = 0;
  std::int64_t number = 0;
  Side own = Side::pending;
  Side peer = Side::pending;
};

struct Kernel {
  Kernel(std::string board, tripod::sim::Random& source) : name(std::move(board)), random(source) {}

  os::ReplicaState observe(std::int64_t copy) const;
  /// All jobs but `probe` and those of the file system.
  Result<std::string> run(const os::ReplicaJob& job);
  /// It has noticed that its connection is gone.
  void lose_peer();
  void begin_generation();
  void cut_power();

  std::string name;
  tripod::sim::Random& random;
  Bug bug = Bug::none;
  Card card;
  std::uint64_t capacity_bytes = std::uint64_t{1} << 30;

  // Until `stop` or a power cut.
  struct Device {
    os::ReplicaState state = {};
    std::shared_ptr<File> file = nullptr;
    bool dropped = false;
    bool queueing = false;
    bool owes_generation = false;  // it begins one when its writes resume
    std::string peer = {};
    std::uint64_t connection = 0;  // the same on both sides, while it lasts
    std::size_t verified_blocks = 0;
    std::optional<PendingWrite> write = {};
    std::optional<Blocks> snapshot = {};
    std::string pod = {};  // that runs and has the volume
  } device;

  // Until a power cut.
  std::set<std::string> users;
  bool drops_disk = false;    // at DRBD's next access
  bool disk_is_dead = false;  // no job and no server can use it

 private:
  Result<> create(const os::ReplicaJob& job);
  Result<> attach(const os::ReplicaJob& job);
  Result<> promote(std::int64_t session);
  Result<> change_files(const os::ReplicaJob& job);
  void disconnect();
  void resume();
  void stop();
  std::uint64_t spare_bytes() const;
};

}  // namespace tripod::storage::sim
