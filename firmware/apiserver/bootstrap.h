#pragma once
// What every cluster has from the start, made and kept by the API servers themselves: the system
// namespaces, the `kubernetes` Service, its Endpoints and EndpointSlice with the addresses of all
// servers that are alive, what others read of the cluster, and the periodic compaction of etcd's
// history.
//
// Runs until its scope is cancelled; every server runs it, and they agree through etcd.

#include <string>

#include "firmware/apiserver/cluster_documents.h"
#include "firmware/apiserver/default_roles.h"
#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

class Bootstrap {
 public:
  struct Options {
    std::string advertise_address;
    std::int64_t port = 6444;  // signed, as numbers of objects are
    std::string service_address;
    ClusterFacts cluster;
    Duration compaction_interval = std::chrono::minutes(5);
  };

  Bootstrap(Options options, const Backend& backend)
      : options_(std::move(options)),
        backend_(backend),
        roles_(backend),
        log_(backend.world.log, "apiserver.bootstrap") {}

  /// Namespaces, Service and default roles, then the endpoints and the identity Lease.
  Task<void> run();
  /// The rules of cluster roles that gather others'.
  Task<void> keep_roles() { return roles_.keep_gathering(); }
  /// As upstream, one server of all compacts what is older than the interval.
  Task<void> compact();
  /// Takes this server out of the endpoints, as a clean stop does.
  Task<void> withdraw();
  /// The namespaces, the Service and the default roles are there.
  bool done() const { return done_; }

 private:
  Task<bool> ensure(const char* group, const char* plural, json::Value object);
  Task<bool> create_basics();
  Task<bool> write_documents();
  Task<void> announce();
  Task<grpc::Reply<etcd::RangeResponse>> read_servers();
  /// True once the endpoints name no server of the cluster that this one was restored from.
  Task<bool> replace_restored_endpoints();
  Task<void> publish();
  Task<void> settle(const char* group, const char* plural, json::Value wanted);
  json::Value service() const;

  Options options_;
  const Backend& backend_;
  DefaultRoles roles_;
  Logger log_;
  bool done_ = false;
  bool documents_written_ = false;
  etcd::LeaseId lease_ = 0;
  MonotonicTime announced_{};
};

}  // namespace tripod::apiserver
