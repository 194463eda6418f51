#include "firmware/node/balancing/etcd_record.h"

#include "firmware/etcd/api/operations.h"

namespace tripod::node {
namespace {

std::unexpected<Error> unavailable(const grpc::Status& status) {
  return fail(ErrorCode::unavailable, status.message);
}

}  // namespace

Task<Result<balancer::SharedRecord::Entry>> EtcdRecord::read() {
  if (!watched_ && changed_) {
    watched_ = true;
    etcd::WatchCreateRequest request;
    request.key = Bytes(key_);
    watch_ = store_.watch(std::move(request), *this);
  }
  etcd::RangeRequest request;
  request.key = Bytes(key_);
  auto found = co_await store_.range(std::move(request));
  if (!found) co_return unavailable(found.error());
  if (found->kvs.empty()) co_return Entry{};
  co_return Entry{found->kvs.front().mod_revision, std::move(found->kvs.front().value)};
}

Task<Result<std::int64_t>> EtcdRecord::replace(std::int64_t version, std::string text) {
  etcd::TxnRequest request{.exemption = etcd::AlarmExemption::all};
  request.compare.push_back(etcd::at_mod_revision(Bytes(key_), version));
  request.success.push_back(etcd::put_op(Bytes(key_), std::move(text)));
  auto done = co_await store_.txn(std::move(request));
  if (!done) co_return unavailable(done.error());
  co_return done->succeeded ? done->header.revision : 0;
}

void EtcdRecord::on_events(etcd::Revision, const std::vector<etcd::Event>& events) {
  if (!events.empty() && changed_) changed_();
}

void EtcdRecord::on_cancelled(etcd::Revision, grpc::Status) {
  watched_ = false;
}

}  // namespace tripod::node
