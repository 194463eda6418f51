#pragma once
// What one key of a configuration alone cannot tell: sections that contradict each other, a timing
// that cannot work, certificates without their keys. A board does not start with any of it.

#include "firmware/node/config/problems.h"

namespace tripod::node {

ini::Problems find_contradictions(const Config& config);
/// Only those of a controller manager or a scheduler that runs as a process of its own.
ini::Problems find_elected_contradictions(const Config& config);

/// Fails on an address that all boards cannot share ("192.168.1.10/24"), as far as this board's
/// configuration tells.
Result<> check_shared_address(const Config& config, const std::string& text);

}  // namespace tripod::node
