#include "firmware/etcd/local_client.h"

#include "firmware/etcd/mvcc/watch_hub.h"

namespace tripod::etcd {
namespace {

/// Hands events on as they come: the observer takes them at once, so the watch is always ready.
class LocalWatch final : public Watch, WatchSink {
 public:
  LocalWatch(Member& member, const WatchCreateRequest& request, WatchObserver& observer)
      : prev_kv_(request.prev_kv),
        observer_(observer),
        watch_(member.watches().add(WatchParameters::of(request), *this)) {}

  void request_progress() override { watch_->request_progress(); }

 private:
  bool ready() const override { return true; }
  void on_events(Revision revision, const Events& events) override {
    std::vector<Event> out;
    out.reserve(events.size());
    for (const SharedEvent& event : events) {
      const Event& whole = event->event();
      out.push_back({.type = whole.type, .kv = whole.kv});
      if (prev_kv_) out.back().prev_kv = whole.prev_kv;
    }
    // What is told of is complete up to the last event, or, of progress, up to the store's
    // revision.
    observer_.on_events(events.empty() ? revision : events.back()->revision(), out);
  }
  void on_compacted(Revision compact_revision) override {
    observer_.on_cancelled(compact_revision, outcome::compacted.status());
  }

  bool prev_kv_;
  WatchObserver& observer_;
  std::unique_ptr<HubWatch> watch_;
};

}  // namespace

Task<Reply<RangeResponse>> LocalClient::range(RangeRequest request) {
  return member_.range(std::move(request), Credentials::board());
}
Task<Reply<PutResponse>> LocalClient::put(PutRequest request) {
  return member_.put(std::move(request), Credentials::board());
}
Task<Reply<DeleteRangeResponse>> LocalClient::delete_range(DeleteRangeRequest request) {
  return member_.delete_range(std::move(request), Credentials::board());
}
Task<Reply<TxnResponse>> LocalClient::txn(TxnRequest request) {
  return member_.txn(std::move(request), Credentials::board());
}
Task<Reply<CompactionResponse>> LocalClient::compact(CompactionRequest request) {
  return member_.compact(std::move(request), Credentials::board());
}
Task<Reply<LeaseGrantResponse>> LocalClient::lease_grant(LeaseGrantRequest request) {
  return member_.lease_grant(std::move(request), Credentials::board());
}
Task<Reply<LeaseRevokeResponse>> LocalClient::lease_revoke(LeaseRevokeRequest request) {
  return member_.lease_revoke(std::move(request), Credentials::board());
}
Task<Reply<LeaseKeepAliveResponse>> LocalClient::lease_keep_alive(LeaseKeepAliveRequest request) {
  return member_.lease_keep_alive(request, Credentials::board());
}
Task<Reply<StatusResponse>> LocalClient::status() {
  co_return member_.status();
}
Task<Reply<Revision>> LocalClient::read_revision() {
  return member_.read_revision();
}
Task<Reply<MemberListResponse>> LocalClient::member_list(MemberListRequest request) {
  return member_.member_list(request, Credentials::board());
}
Task<Reply<MemberAddResponse>> LocalClient::member_add(MemberAddRequest request) {
  return member_.member_add(std::move(request), Credentials::board());
}
Task<Reply<MemberRemoveResponse>> LocalClient::member_remove(MemberRemoveRequest request) {
  return member_.member_remove(request, Credentials::board());
}

/// After the same time, etcd ends the watches that require a leader.
bool LocalClient::has_lost_leader() const {
  return member_.without_leader().value_or(Duration()) >= 3 * member_.options().election_timeout;
}

std::unique_ptr<Watch> LocalClient::watch(WatchCreateRequest request, WatchObserver& observer) {
  return std::make_unique<LocalWatch>(member_, request, observer);
}

}  // namespace tripod::etcd
