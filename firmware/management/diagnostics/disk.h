#pragma once
// Shows and frees the space of the data directory. Paths are relative to it. Calls block.

#include "firmware/management/host.h"
#include "platform/json/json.h"
#include "platform/os/storage.h"

namespace tripod::management {

/// {entries: [{path, bytes}]}: the 50 largest in the folder.
Result<json::Value> disk_usage(os::Storage& storage, const Layout& layout, const std::string& path);
/// Only what the board runs without: data of pods, logs, snapshots and replaced etcd data.
Result<> check_removable(const std::string& path);
/// Checks that first.
Result<> remove_from_disk(const Layout& layout, const std::string& path);

}  // namespace tripod::management
