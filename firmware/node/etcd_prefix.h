#pragma once
// Which reading of [apiserver] etcd-prefix has the cluster's objects (config/stored_data.h).

#include <string>

#include "firmware/etcd/client.h"
#include "firmware/node/config/config.h"
#include "platform/os/board.h"

namespace tripod::node {

/// The prefix to use. Asks etcd only if the line can be read in several ways, and then waits for
/// its answer. Fails when the objects that it finds leave the prefix ambiguous.
Task<Result<std::string>> find_etcd_prefix(const Config* config, etcd::Client* etcd,
                                           os::World world);

}  // namespace tripod::node
