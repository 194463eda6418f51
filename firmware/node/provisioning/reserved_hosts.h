#pragma once
// The names of the control plane, which no Ingress may have (firmware/kube/ingress/local_hosts.h).
// Loop thread only.

#include <string>
#include <vector>

#include "firmware/etcd/member.h"
#include "firmware/kube/client/client.h"
#include "firmware/node/config/config.h"
#include "firmware/node/credentials.h"

namespace tripod::node {

/// Those of this board, with its hostname and the names in its API server's certificate, and those
/// of the other members, witnesses included. `member` may be null.
std::vector<std::string> reserved_hosts(const Config& config, const Credentials& credentials,
                                        os::World world, const etcd::Member* member);

/// Keeps this board's in an annotation of the table, so that they stay reserved while another board
/// leads or this one is off. Until its scope is cancelled.
Task<void> publish_reserved_hosts(const Config* config, const Credentials* credentials,
                                  os::World world, kube::Client* api);

}  // namespace tripod::node
