#pragma once
// Downloads from a web server's folder with a signed release. Loop thread only.

#include <functional>
#include <set>

#include "platform/async/task.h"
#include "platform/boards/update/release_index.h"
#include "platform/https/outgoing.h"
#include "platform/os/board.h"

namespace tripod::management {

struct Channel {
  std::string url;  // from node::parse_channel_url()
  https::Outgoing outgoing;
  std::set<std::string> keys;  // from read_release_key(); each of them must have signed
  std::int64_t seen_sequence = 0;
};

/// PEM, in the same form however the file was saved. Blocks.
Result<std::string> read_release_key(os::Storage& storage, const std::string& file);

/// Fails with `denied` only for a wrong signature, and with `conflict` only for a stale index.
Task<Result<boards::ReleaseIndex>> fetch_release_index(os::World world, const Channel* channel);

/// The caller verifies what it gets. `on_progress` gets the number of bytes so far.
Task<Result<Bytes>> download(os::World world, const Channel* channel, std::string url,
                             std::size_t bytes_max,
                             std::function<void(std::size_t)> on_progress = {});

}  // namespace tripod::management
