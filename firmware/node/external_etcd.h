#pragma once
// What an API server sees of its external etcd: the status of each endpoint, the members, and the
// records of the boards. It asks only when a report is wanted. Loop thread only; stop() before it
// dies.

#include "firmware/etcd/remote/remote_client.h"
#include "firmware/node/config/config.h"
#include "firmware/protocol/member_report.h"
#include "platform/async/sync.h"

namespace tripod::node {

class ExternalEtcd {
 public:
  /// `config` and `remote` outlive it.
  ExternalEtcd(const Config& config, etcd::RemoteClient& remote, os::World world);

  /// Takes less than three seconds, and hardly waits for an endpoint that has failed before. It has
  /// the last known members and records if etcd does not answer. `store` is null until the API
  /// server knows its prefix.
  Task<protocol::MemberReport> report(etcd::Client* store);
  Task<void> stop();

 private:
  struct Probe {
    protocol::EndpointReport last;
    bool is_running = false;
  };

  Task<void> probe(std::size_t index);
  Task<Result<>> wait_for_probes(bool include_failed);
  Task<Result<>> read_membership(etcd::Client* store);

  const Config& config_;
  etcd::RemoteClient& remote_;
  os::Clock& clock_;
  std::vector<Probe> probes_;  // in the order of [apiserver] etcd-servers
  etcd::MemberListResponse members_;
  std::optional<std::vector<protocol::BoardRecord>> records_;
  async::Signal probe_ended_;
  Scope scope_;
};

}  // namespace tripod::node
