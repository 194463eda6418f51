#include "tests/sim/failover/mirror.h"

#include <algorithm>

namespace tripod::storage::sim {
namespace {

using MirrorLink = os::ReplicaState::Link;
using Side = PendingWrite::Side;

enum class Resync : std::uint8_t { none, changed_blocks, all_blocks, refused };

/// drbd_uuid_compare() and drbd_sync_handshake(), with the policy discard-secondary.
Resync resync_between(const File& primary, const File& replica) {
  const os::CopyHeader& own = primary.header;
  const os::CopyHeader& other = replica.header;
  const auto remembers = [](const File& file, std::int64_t generation) {
    return generation != 0 && std::ranges::contains(file.history, generation);
  };
  if (other.generation == 0) return Resync::all_blocks;
  if (own.generation == other.generation) {
    const bool is_equal = other.consistent && !primary.crashed && !replica.crashed && own.base == 0;
    return is_equal ? Resync::none : Resync::changed_blocks;
  }
  if (own.generation == other.base || remembers(replica, own.generation))
    return other.consistent ? Resync::refused : Resync::all_blocks;
  if (own.base == other.generation) return Resync::changed_blocks;
  if (remembers(primary, other.generation)) return Resync::all_blocks;
  if (own.base != 0 && own.base == other.base) return Resync::changed_blocks;
  // Where both histories are empty, DRBD takes their zeros for a common ancestor.
  return std::ranges::find_first_of(primary.history, replica.history) != primary.history.end()
             ? Resync::all_blocks
             : Resync::refused;
}

void forget_base(File& file) {
  if (file.header.base != 0) file.history = {std::exchange(file.header.base, 0), file.history[0]};
}

}  // namespace

Mirror::Mirror(Kernel& own, Kernel* peer) : own_(own), peer_(peer) {
  if (peer_ != nullptr && (!peer_->device.state.active || peer_->device.peer != own_.name))
    peer_ = nullptr;
}

bool Mirror::is_connected() const {
  return own_.device.connection != 0 && peer_ != nullptr &&
         peer_->device.connection == own_.device.connection;
}

bool Mirror::access(Kernel& side, std::size_t block, bool writes) {
  Kernel::Device& device = side.device;
  if (device.dropped || device.queueing) return false;
  if (writes) device.file->unreadable.reset(block);
  device.queueing = device.file->unreadable.test(block);
  if (device.queueing || !std::exchange(side.drops_disk, false)) return !device.queueing;
  // Its own metadata stay as they are. The other side begins a generation (after_state_ch).
  device.dropped = true;
  device.file->dropped_as = device.state.attachment;
  device.file->out_of_sync.set(block);
  // on-no-data-accessible: the primary goes on only with a peer that it takes for complete.
  if (own_.device.dropped && own_.device.state.link != MirrorLink::in_sync)
    own_.device.state.suspended = true;
  if (!is_connected()) return false;
  Kernel& other = &side == &own_ ? *peer_ : own_;
  if (other.device.file->header.consistent && !other.device.dropped) {
    other.device.state.peer_dropped = true;
    other.begin_generation();
  }
  for (Kernel* each : {&side, &other}) {
    each->device.state.link = MirrorLink::syncing;
    each->device.state.verifying = false;
  }
  return false;
}

void Mirror::shake_hands() {
  File& source = *own_.device.file;
  File& target = *peer_->device.file;
  const Resync resync = resync_between(source, target);
  if (own_.device.state.session != peer_->device.state.session || resync == Resync::refused) {
    own_.device.state.link = peer_->device.state.link = MirrorLink::none;
    return;
  }
  own_.device.connection = peer_->device.connection = own_.random.next() | 1U;
  own_.device.state.suspended = own_.device.owes_generation = false;
  own_.device.state.link = peer_->device.state.link =
      resync == Resync::none ? MirrorLink::in_sync : MirrorLink::syncing;
  if (resync == Resync::none) return;
  source.out_of_sync |= resync == Resync::all_blocks ? BlockSet().set() : target.out_of_sync;
  target.out_of_sync = source.out_of_sync;
  forget_base(source);
  forget_base(target);
  source.header.base = static_cast<std::int64_t>(own_.random.next() >> 1);
  target.header = {source.header.base, 0, false};
}

void Mirror::step_resync() {
  File& source = *own_.device.file;
  File& target = *peer_->device.file;
  for (std::size_t block = 0; block < block_count; ++block) {
    if (!source.out_of_sync.test(block)) continue;
    if (own_.device.write && own_.device.write->block == block) return;
    if (!access(own_, block, false) || !access(*peer_, block, true)) return;
    target.blocks[block] = source.blocks[block];
    source.out_of_sync.reset(block);
    target.out_of_sync.reset(block);
    return;
  }
  forget_base(source);
  target.header = source.header;
  target.history = source.history;
  target.out_of_sync.reset();
  source.crashed = target.crashed = false;
  source.dropped_as = target.dropped_as = "";
  own_.device.state.link = peer_->device.state.link = MirrorLink::in_sync;
}

void Mirror::step_verification() {
  const std::size_t block = own_.device.verified_blocks;
  if (own_.device.write && own_.device.write->block == block) return;
  if (!access(own_, block, false) || !access(*peer_, block, false)) return;
  if (own_.device.file->blocks[block] != peer_->device.file->blocks[block]) {
    own_.device.file->out_of_sync.set(block);
    peer_->device.file->out_of_sync.set(block);
  }
  own_.device.state.verifying = ++own_.device.verified_blocks < block_count;
}

void Mirror::step_link() {
  const Kernel::Device& device = own_.device;
  if (device.connection != 0 && (!is_connected() || (peer_->device.queueing && device.write))) {
    if (own_.random.chance(0.1)) own_.lose_peer();
    return;
  }
  if (!device.state.primary || peer_ == nullptr || peer_->device.state.primary) return;
  for (const Kernel* side : {&own_, peer_})
    if (side->device.dropped || side->device.queueing) return;
  if (!own_.random.chance(0.5)) return;
  if (device.state.link == MirrorLink::connecting) {
    if (peer_->device.state.link == MirrorLink::connecting) shake_hands();
  } else if (device.state.link == MirrorLink::syncing) {
    step_resync();
  } else if (device.state.verifying) {
    step_verification();
  }
}

std::optional<Acknowledged> Mirror::step_write(std::optional<PendingWrite> next) {
  Kernel::Device& device = own_.device;
  if (!device.write && !device.state.suspended) device.write = next;
  if (!device.write) return std::nullopt;
  PendingWrite& write = *device.write;
  File& file = *device.file;
  if (!device.dropped) file.activity_log.set(write.block);
  const auto store = [&](Kernel& side, Side& outcome) {
    if (outcome != Side::pending || !own_.random.chance(0.7)) return;
    if (access(side, write.block, true)) {
      side.device.file->blocks[write.block] = write.number;
      outcome = Side::written;
    } else if (side.device.dropped) {
      outcome = Side::failed;
    }
  };
  store(own_, write.own);
  if (is_connected()) store(*peer_, write.peer);
  const bool waits_for_peer = device.connection != 0 && write.peer == Side::pending;
  if (write.own == Side::pending || waits_for_peer || device.state.suspended) return std::nullopt;
  // drbd_req_complete(): one side is enough.
  const PendingWrite done = *std::exchange(device.write, std::nullopt);
  if (done.peer != Side::written && !device.dropped) file.out_of_sync.set(done.block);
  const bool peer_knows = is_connected() && peer_->device.state.peer_dropped;
  if (done.own != Side::written && peer_knows) peer_->device.file->out_of_sync.set(done.block);
  if (done.own != Side::written && done.peer != Side::written) return std::nullopt;
  return Acknowledged{done.block, done.number, done.own == done.peer,
                      done.own != Side::written && !peer_knows};
}

}  // namespace tripod::storage::sim
