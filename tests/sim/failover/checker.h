#pragma once
// What the pod may rely on (firmware/storage/README.md): one writer at a time, and every
// acknowledged write on whichever copy it gets next.

#include "tests/sim/failover/mirror.h"

namespace tripod::storage::sim {

/// In a block that a disk has changed by itself.
inline constexpr std::int64_t rotten = -1;

class Checker {
 public:
  /// A copy whose writes the volume lacks, although no board could know.
  struct Survivor {
    const Kernel* kernel = nullptr;
    std::shared_ptr<File> file;
    Blocks acknowledged = {};
  };

  void on_acknowledged(const Kernel& kernel, const Acknowledged& write);
  /// `absent`: the kernels of boards that have lately been unable to answer.
  void on_promoted(const Kernel& kernel, const std::vector<const Kernel*>& absent);
  /// Before its files go.
  void on_card_lost(const Kernel& kernel);
  /// Once all faults have ended and the volume is healthy.
  void check_copies(const File& primary, const File& replica);
  void require(bool holds, std::string_view what);

  bool has_all_writes(const File& file) const { return has_all(file.blocks, acknowledged_); }
  const std::vector<Survivor>& survivors() const { return survivors_; }
  const std::string& violation() const { return violation_; }
  int writes() const { return writes_; }
  int unprotected_writes() const { return unprotected_writes_; }

 private:
  static bool has_all(const Blocks& blocks, const Blocks& acknowledged);

  Blocks acknowledged_ = {};
  std::int64_t writer_session_ = 0;
  std::int64_t owners_session_ = 0;  // in which the owner last chose a copy
  std::vector<Survivor> survivors_;
  std::vector<File> lost_files_;  // with their cards
  int writes_ = 0;
  int unprotected_writes_ = 0;
  std::string violation_;  // the first
};

}  // namespace tripod::storage::sim
