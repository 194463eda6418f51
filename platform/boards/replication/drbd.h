#pragma once
// The DRBD resource of one volume. Calls block.

#include <optional>

#include "platform/boards/replication/layout.h"
#include "platform/os/replicas.h"

namespace tripod::boards::replication {

/// The text of /proc/drbd; empty until the module is loaded.
std::string drbd_status();
/// Fills in what `status` says of one device. False: it is not there, or has no disk. Pure.
bool parse_drbd_status(std::string_view status, std::string_view minor, os::ReplicaState& state);

/// Of the output of `drbdmeta get-gi`. Pure.
std::optional<os::CopyHeader> parse_copy_header(std::string_view text);

/// Loads no module.
Result<> probe(const Layout& layout);
Result<> attach(const Layout& layout, const os::ReplicaJob& job);
Result<> promote(const Layout& layout, const os::ReplicaJob& job);
Result<> connect(const Layout& layout, const os::ReplicaJob& job);
Result<> resize(const Layout& layout);
Result<> verify(const Layout& layout);
/// The copy need not be attached.
Result<std::string> inspect(const Layout& layout, std::int64_t copy);
/// The first part of stop(). It ends what waits for a failed disk, so it must not wait for that.
Result<> release_failed_disk(const Layout& layout);
/// May be repeated after a failure or an interruption, also of attach().
Result<> stop(const Layout& layout);

}  // namespace tripod::boards::replication
