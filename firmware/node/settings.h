#pragma once
// What components are told beside the file: what this start of the board found out or drew.

#include "firmware/etcd/remote/endpoints.h"
#include "firmware/node/config/problems.h"
#include "platform/os/board.h"

namespace tripod::node {

etcd::Options etcd_options(const Config& config);
/// Reads the files of keys and tokens. `root_ca_pem` is what pods verify the server by.
/// `found`, if given, gets the problems of a failure.
Result<apiserver::Options> apiserver_options(const Config& config, os::World world,
                                             std::string root_ca_pem,
                                             ini::Problems* found = nullptr);
/// Of an external cluster; `tls` makes its TLS sessions.
etcd::RemoteOptions etcd_remote_options(const Config& config, os::Entropy& entropy,
                                        decltype(etcd::RemoteOptions::tls) tls);
controllers::Config controller_options(const Config& config, os::Entropy& entropy,
                                       std::string root_ca_pem);
Result<scheduler::Config> scheduler_options(const Config& config, os::World world,
                                            ini::Problems* found = nullptr);

}  // namespace tripod::node
