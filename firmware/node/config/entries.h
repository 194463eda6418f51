#pragma once
// A configuration from entries that come from no file. Pure.

#include "firmware/node/config/config.h"

namespace tripod::node {

/// As load_config().
Result<Config> load_entries(std::span<const ini::Entry> entries);

}  // namespace tripod::node
