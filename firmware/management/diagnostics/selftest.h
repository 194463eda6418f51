#pragma once
// The measurements of `tripod selftest` on the board. Calls block.

#include "firmware/management/profile.h"

namespace tripod::management {

/// Writes and syncs in the data directory for ten seconds at most, and reads back.
void measure_disk(os::Storage& storage, const Layout& layout, protocol::SelftestReport& report);
Result<> describe_machine(os::Storage& storage, protocol::SelftestReport& report);

}  // namespace tripod::management
