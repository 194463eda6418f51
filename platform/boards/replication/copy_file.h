#pragma once
// The file that holds a copy. Calls block.

#include "platform/boards/replication/layout.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {

/// Fails unless the data directory overwrites files in place, so that a full disk fails no write.
Result<> check_file_system(const Layout& layout);
/// Fills in what is on the disk.
Result<> observe_files(const Layout& layout, std::int64_t copy, os::ReplicaState& state);
/// The file appears whole or not at all.
Result<> create_copy(const Layout& layout, const os::ReplicaJob& job);
Result<> reserve(const Layout& layout, const std::string& file, std::int64_t bytes);
/// May be repeated.
Result<> commit_staged(const Layout& layout, std::int64_t copy);
void remove_staged(const Layout& layout);
Result<> flush(const std::string& path);
/// Each write waits for stable storage from now on, also one of a loop device.
Result<> set_synchronous(const std::string& file);
Result<> prune(const Layout& layout, std::int64_t kept_copy);
Result<> set_aside(const Layout& layout);

}  // namespace tripod::boards::replication
