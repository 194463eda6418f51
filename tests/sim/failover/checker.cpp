#include "tests/sim/failover/checker.h"

#include <algorithm>
#include <format>

namespace tripod::storage::sim {

namespace {

std::string differences(const Blocks& blocks, const Blocks& acknowledged) {
  std::string text;
  for (std::size_t block = 0; block < block_count; ++block) {
    if (blocks[block] < acknowledged[block])
      text += std::format("block {} has {}, not {}; ", block, blocks[block], acknowledged[block]);
  }
  return text;
}

}  // namespace

/// A block may hold a later write that was never acknowledged.
bool Checker::has_all(const Blocks& blocks, const Blocks& acknowledged) {
  return std::ranges::equal(blocks, acknowledged, [](std::int64_t held, std::int64_t wanted) {
    return held == rotten || held >= wanted;
  });
}

void Checker::require(bool holds, std::string_view what) {
  if (!holds && violation_.empty()) violation_ = what;
}

void Checker::on_acknowledged(const Kernel& kernel, const Acknowledged& write) {
  const std::int64_t session = kernel.device.state.session;
  // A frozen primary may report late what the new one had stored before it took over.
  if (session < owners_session_ || (session < writer_session_ && write.is_on_both)) return;
  require(std::exchange(writer_session_, session) <= session, "two writers");
  ++(write.is_unprotected ? unprotected_writes_ : writes_);
  if (!write.is_unprotected) acknowledged_[write.block] = write.number;
  require(kernel.device.dropped || has_all_writes(*kernel.device.file),
          "the pod's copy lacks an acknowledged write");
}

void Checker::on_promoted(const Kernel& kernel, const std::vector<const Kernel*>& absent) {
  File& file = *kernel.device.file;
  const std::int64_t session = kernel.device.state.session;
  // A job of an earlier session may run late. Its board cannot mount any more.
  if (session < writer_session_ || kernel.device.dropped) return;
  if (std::exchange(file.owner_chose_it, false)) {
    owners_session_ = writer_session_ = session;
    acknowledged_ = file.blocks;
    survivors_.clear();
  }
  if (has_all_writes(file)) return;
  // The one loss that the README admits: a drop that left no mark, while the other copy is away.
  if (!file.dropped_as.empty() && kernel.card.dropped_attachment != file.dropped_as) {
    if (std::ranges::any_of(lost_files_,
                            [this](const File& lost) { return has_all_writes(lost); })) {
      acknowledged_ = file.blocks;
      ++unprotected_writes_;
      return;
    }
    for (const Kernel* other : absent) {
      for (const auto& [id, copy] : other->card.files) {
        if (other == &kernel || !copy->header.consistent || !has_all_writes(*copy)) continue;
        survivors_.push_back({other, copy, std::exchange(acknowledged_, file.blocks)});
        return;
      }
    }
  }
  require(false, std::format("a copy that lacks an acknowledged write has become the primary: {}",
                             differences(file.blocks, acknowledged_)));
}

void Checker::on_card_lost(const Kernel& kernel) {
  for (const auto& [id, file] : kernel.card.files) lost_files_.push_back(*file);
  std::erase_if(survivors_, [&](const Survivor& each) { return each.kernel == &kernel; });
}

void Checker::check_copies(const File& primary, const File& replica) {
  require(has_all_writes(primary), "the primary lacks an acknowledged write");
  require(primary.blocks == replica.blocks, "the copies differ");
  for (const Survivor& each : survivors_) {
    const bool is_kept = std::ranges::any_of(
        each.kernel->card.kept, [&](const auto& kept) { return kept.second == each.file; });
    require(is_kept && has_all(each.file->blocks, each.acknowledged),
            "acknowledged writes are lost, and the copy that had them was not kept");
  }
}

}  // namespace tripod::storage::sim
