#include "firmware/etcd/peer/discover.h"

#include "firmware/etcd/peer/dial.h"
#include "platform/async/sync.h"

namespace tripod::etcd::peer {
namespace {

Task<Result<Bytes>> ask(os::World world, PeerTls tls, os::Address address) {
  GuestConnection connection;
  CO_TRY(co_await connection.open(world, std::move(tls), std::move(address)));
  co_return co_await connection.call(FrameType::who, {}, FrameType::cluster);
}

}  // namespace

GuestConnection::~GuestConnection() {
  if (link_) link_->close({ErrorCode::closed, "answered"});
}

Task<Result<>> GuestConnection::open(os::World world, PeerTls tls, os::Address address) {
  auto stream = CO_TRY(co_await connect_to_peer(&world.network, address));
  if (tls.connect) stream = CO_TRY(co_await tls.connect(std::move(stream), address.ip));
  link_ = std::make_shared<Link>(world.executor, std::move(stream), Link::Limits{});
  link_->start(
      [this](FrameType type, BytesView payload) { answer_.set(std::pair(type, Bytes(payload))); },
      [this](const Error& reason) { answer_.fail(reason); });
  co_return Result<>{};
}

Task<Result<Bytes>> GuestConnection::call(FrameType type, Bytes request, FrameType answer_type) {
  answer_ = {};
  if (!link_->send(type, std::move(request), true))
    co_return fail(ErrorCode::closed, "the connection is closed");
  auto answer = CO_TRY(co_await answer_);
  if (answer.first == answer_type) co_return std::move(answer.second);
  co_return fail(ErrorCode::denied, "refused: " + answer.second.substr(0, 300));
}

Task<Result<Bytes>> ask_cluster(os::World world, PeerTls tls, os::Address address,
                                Duration timeout) {
  co_return co_await async::with_timeout(world.clock, timeout,
                                         ask(world, std::move(tls), std::move(address)));
}

}  // namespace tripod::etcd::peer
