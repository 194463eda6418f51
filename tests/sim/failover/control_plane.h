#pragma once
// etcd and the Kubernetes API as one board sees them. Each is one store in memory. A board reaches
// them while it has a quorum, sees changes late, and its writes are committed late or never, also
// after it has died.

#include "firmware/etcd/client.h"
#include "platform/http/message.h"
#include "platform/sim/simulation.h"

namespace tripod::storage::sim {

struct KeyStore {
  /// False if a comparison fails.
  bool apply(const etcd::TxnRequest& request);

  std::map<Bytes, etcd::KeyValue> keys;
  std::vector<etcd::Event> log;
  etcd::Revision revision = 1;
  std::uint64_t history = 1;
  int open_proposals = 0;
  std::function<void()> on_commit;
};

struct Connectivity {
  std::function<bool()> has_quorum;  // this board
  std::function<bool()> anybody_has_quorum;
  std::function<Duration()> delay;
};

class SimEtcdClient final : public etcd::Client {
 public:
  SimEtcdClient(KeyStore& store, tripod::sim::Simulation& simulation, os::Clock& clock,
                Connectivity connectivity)
      : store_(store), simulation_(simulation), clock_(clock), link_(std::move(connectivity)) {}

  Task<etcd::Reply<etcd::RangeResponse>> range(etcd::RangeRequest request) override;
  Task<etcd::Reply<etcd::TxnResponse>> txn(etcd::TxnRequest request) override;
  std::unique_ptr<etcd::Watch> watch(etcd::WatchCreateRequest request,
                                     etcd::WatchObserver& observer) override;
  /// Sends the events that the watch has not seen yet.
  void notify();

  // Replicated volumes do not use these.
  Task<etcd::Reply<etcd::PutResponse>> put(etcd::PutRequest) override { fatal("put"); }
  Task<etcd::Reply<etcd::DeleteRangeResponse>> delete_range(etcd::DeleteRangeRequest) override {
    fatal("delete_range");
  }
  Task<etcd::Reply<etcd::CompactionResponse>> compact(etcd::CompactionRequest) override {
    fatal("compact");
  }
  Task<etcd::Reply<etcd::LeaseGrantResponse>> lease_grant(etcd::LeaseGrantRequest) override {
    fatal("lease_grant");
  }
  Task<etcd::Reply<etcd::LeaseRevokeResponse>> lease_revoke(etcd::LeaseRevokeRequest) override {
    fatal("lease_revoke");
  }
  Task<etcd::Reply<etcd::LeaseKeepAliveResponse>> lease_keep_alive(
      etcd::LeaseKeepAliveRequest) override {
    fatal("lease_keep_alive");
  }
  Task<etcd::Reply<etcd::StatusResponse>> status() override { fatal("status"); }
  Task<etcd::Reply<etcd::Revision>> read_revision() override { fatal("read_revision"); }

 private:
  class OnlyWatch;

  KeyStore& store_;
  tripod::sim::Simulation& simulation_;
  os::Clock& clock_;
  Connectivity link_;
  etcd::WatchObserver* observer_ = nullptr;
  Bytes prefix_;
  etcd::Revision seen_ = 0;
  std::unique_ptr<os::Operation> delivery_;
};

class SimApiTransport final : public http::Transport {
 public:
  SimApiTransport(http::Transport& api, os::Clock& clock, Connectivity connectivity)
      : api_(api), clock_(clock), link_(std::move(connectivity)) {}

  Task<Result<std::unique_ptr<http::Call>>> open(http::RequestHead head,
                                                 std::optional<Bytes> body) override;

 private:
  class LateCall;

  http::Transport& api_;
  os::Clock& clock_;
  Connectivity link_;
};

}  // namespace tripod::storage::sim
