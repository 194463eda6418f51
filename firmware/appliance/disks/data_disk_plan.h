#pragma once
// What to do with the disk that [board] data-disk names, when the board does not use it yet. Pure.

#include "platform/base/result.h"

namespace tripod::appliance {

enum class DiskContent : std::uint8_t {
  blank,
  own,  // the data of a board with this name, in this cluster
  foreign,
};

struct DataDiskFacts {
  DiskContent content = DiskContent::foreign;
  bool card_has_data = false;
  bool format_requested = false;
  bool factory_reset = false;
};

enum class DataDiskStep : std::uint8_t {
  format,  // with a copy of what the card holds
  adopt,
};

/// Fails with `conflict` where either step would lose data.
inline Result<DataDiskStep> plan_data_disk(const DataDiskFacts& facts) {
  if (facts.content == DiskContent::blank || facts.format_requested) return DataDiskStep::format;
  if (facts.content == DiskContent::foreign)
    return fail(ErrorCode::conflict, "it is not blank, and is not this board's data disk");
  if (facts.factory_reset) return DataDiskStep::format;
  if (!facts.card_has_data) return DataDiskStep::adopt;
  return fail(ErrorCode::conflict,
              "both it and the card hold data of this board. To keep those of the disk, flash the "
              "card again");
}

}  // namespace tripod::appliance
