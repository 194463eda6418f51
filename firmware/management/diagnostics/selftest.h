#pragma once
// The measurements of `tripod selftest` on the board. Calls block.

#include "firmware/management/host.h"

namespace tripod::management {

/// Writes and syncs in the data directory for ten seconds at most, and reads back.
void measure_disk(const Layout& layout, protocol::SelftestReport& report);
void describe_machine(protocol::SelftestReport& report);

}  // namespace tripod::management
