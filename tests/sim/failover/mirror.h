#pragma once
// What two kernels do between them, one small step at a time: the handshake, a resync, a comparison
// and the pod's writes. A write reaches the two disks in separate steps, so copies can diverge.

#include "tests/sim/failover/kernel.h"

namespace tripod::storage::sim {

/// A write that the pod has been told of.
struct Acknowledged {
  std::size_t block = 0;
  std::int64_t number = 0;
  bool is_on_both = false;
  /// Only the peer has it, and the link failed before the peer could learn of that.
  bool is_unprotected = false;
};

class Mirror {
 public:
  /// `peer`: the kernel that it reaches now, or null.
  Mirror(Kernel& own, Kernel* peer);

  /// Of any side: notices a lost connection. Of a primary: moves the link on.
  void step_link();
  /// Of a primary. `next`: a write to begin if none is pending.
  std::optional<Acknowledged> step_write(std::optional<PendingWrite> next);

 private:
  /// False if the disk blocks or is dropped.
  bool access(Kernel& side, std::size_t block, bool writes);
  void shake_hands();
  void step_resync();
  void step_verification();
  bool is_connected() const;

  Kernel& own_;
  Kernel* peer_;
};

}  // namespace tripod::storage::sim
