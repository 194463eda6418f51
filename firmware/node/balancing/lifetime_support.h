#pragma once
// Whether the holder of the virtual IP may keep it for longer than a second at a time. Releases up
// to 0.2.0 would take the address too early then. So each board with a raised election timeout
// registers in etcd, and the longer lifetime is allowed once all boards have. Loop thread only.

#include <set>

#include "firmware/etcd/client.h"
#include "firmware/etcd/member.h"
#include "firmware/kube/client/client.h"

namespace tripod::node {

class LifetimeSupport {
 public:
  /// All of it outlives this. `own_ip` is the address of this board's API server.
  LifetimeSupport(etcd::Client& store, const etcd::Member& member, kube::Client& api,
                  std::string own_ip)
      : store_(store), member_(member), api_(api), own_ip_(std::move(own_ip)) {}

  /// Until its scope is cancelled. A board that may still be rolled back must not register.
  Task<void> run(bool registers);
  /// A member that was added counts at once.
  bool is_everywhere() const;

 private:
  Task<void> refresh(bool registers);

  etcd::Client& store_;
  const etcd::Member& member_;
  kube::Client& api_;
  std::string own_ip_;
  std::set<Bytes> keys_;
  bool covers_api_servers_ = false;  // also those that are no members
};

}  // namespace tripod::node
