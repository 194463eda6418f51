#include "tests/sim/failover/control_plane.h"

#include <algorithm>

#include "platform/async/sync.h"

namespace tripod::storage::sim {
namespace {

std::unexpected<grpc::Status> no_leader() {
  return std::unexpected(grpc::Status{grpc::StatusCode::unavailable, "no leader"});
}

}  // namespace

bool KeyStore::apply(const etcd::TxnRequest& request) {
  for (const etcd::Compare& compare : request.compare) {
    const auto found = keys.find(compare.key);
    if ((found == keys.end() ? 0 : found->second.mod_revision) != compare.number) return false;
  }
  ++revision;
  for (const etcd::RequestOp& op : request.success) {
    if (const auto* put = std::get_if<etcd::PutRequest>(&op.request)) {
      keys[put->key] = {.key = put->key, .mod_revision = revision, .value = put->value};
      log.push_back({.type = etcd::EventType::put, .kv = keys[put->key]});
    } else {
      const Bytes& key = std::get<etcd::DeleteRangeRequest>(op.request).key;
      keys.erase(key);
      log.push_back(
          {.type = etcd::EventType::remove, .kv = {.key = key, .mod_revision = revision}});
    }
  }
  on_commit();
  return true;
}

Task<etcd::Reply<etcd::RangeResponse>> SimEtcdClient::range(etcd::RangeRequest request) {
  if (!request.serializable && !link_.has_quorum()) co_return no_leader();
  etcd::RangeResponse response{.header = {.revision = store_.revision}};
  for (const auto& [key, value] : store_.keys)
    if (key.starts_with(request.key)) response.kvs.push_back(value);
  co_return response;
}

Task<etcd::Reply<etcd::TxnResponse>> SimEtcdClient::txn(etcd::TxnRequest request) {
  if (!link_.has_quorum()) co_return no_leader();
  async::Oneshot<etcd::TxnResponse> answer;
  ++store_.open_proposals;
  simulation_.at(simulation_.now() + link_.delay(), [this, answer, history = store_.history,
                                                     request = std::move(request)]() mutable {
    --store_.open_proposals;
    if (history != store_.history || !link_.anybody_has_quorum()) return;
    const bool succeeded = store_.apply(request);
    if (!link_.has_quorum()) return;
    answer.set(etcd::TxnResponse{.header = {.revision = store_.revision}, .succeeded = succeeded});
  });
  auto response = co_await answer;
  if (!response) co_return std::unexpected(grpc::Status::from_error(response.error()));
  co_return std::move(*response);
}

class SimEtcdClient::OnlyWatch final : public etcd::Watch {
 public:
  explicit OnlyWatch(SimEtcdClient& client) : client_(client) {}
  ~OnlyWatch() override { client_.observer_ = nullptr; }
  void request_progress() override {}

 private:
  SimEtcdClient& client_;
};

std::unique_ptr<etcd::Watch> SimEtcdClient::watch(etcd::WatchCreateRequest request,
                                                  etcd::WatchObserver& observer) {
  CHECK(observer_ == nullptr);
  observer_ = &observer;
  prefix_ = request.key;
  seen_ = request.start_revision - 1;
  return std::make_unique<OnlyWatch>(*this);
}

void SimEtcdClient::notify() {
  if (observer_ == nullptr || delivery_ || seen_ == store_.revision || !link_.has_quorum()) return;
  delivery_ = clock_.call_at(clock_.now() + link_.delay(), [this, until = store_.revision] {
    delivery_.reset();
    std::vector<etcd::Event> events;
    std::ranges::copy_if(store_.log, std::back_inserter(events), [&](const etcd::Event& event) {
      return event.kv.mod_revision > seen_ && event.kv.mod_revision <= until &&
             event.kv.key.starts_with(prefix_);
    });
    seen_ = until;
    if (observer_ != nullptr && !events.empty()) observer_->on_events(until, events);
    notify();
  });
}

class SimApiTransport::LateCall final : public http::Call {
 public:
  LateCall(SimApiTransport& transport, std::unique_ptr<http::Call> call)
      : transport_(transport), call_(std::move(call)) {}

  Task<Result<>> write(Bytes data) override { return call_->write(std::move(data)); }
  void finish() override { call_->finish(); }
  Task<Result<http::ResponseHead>> head() override { return call_->head(); }
  const http::Headers& trailers() const override { return call_->trailers(); }
  Task<Result<std::optional<Bytes>>> read() override {
    auto piece = co_await call_->read();
    while (!transport_.link_.has_quorum())
      CO_TRY(co_await async::sleep_for(transport_.clock_, Milliseconds(500)));
    co_return piece;
  }

 private:
  SimApiTransport& transport_;
  std::unique_ptr<http::Call> call_;
};

Task<Result<std::unique_ptr<http::Call>>> SimApiTransport::open(http::RequestHead head,
                                                                std::optional<Bytes> body) {
  if (!link_.has_quorum()) co_return fail(ErrorCode::unavailable, "no leader");
  auto call = CO_TRY(co_await api_.open(std::move(head), std::move(body)));
  co_return std::make_unique<LateCall>(*this, std::move(call));
}

}  // namespace tripod::storage::sim
