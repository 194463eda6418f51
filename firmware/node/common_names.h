#pragma once
// Finds the servers that this board will accept by their common name, before it connects to them.

#include "firmware/node/config/config.h"
#include "platform/os/board.h"

namespace tripod::node {

/// Sets tls::common_name_fault for each server whose own certificate is in a CA file of the
/// settings, and has no alternative name. Blocks.
void report_common_names(const Config& config, os::World world);

}  // namespace tripod::node
