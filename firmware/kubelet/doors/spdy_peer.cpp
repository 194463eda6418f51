#include "firmware/kubelet/doors/spdy_peer.h"

#include "platform/async/child_scope.h"
#include "platform/http/patience.h"

namespace tripod::kubelet {
namespace {

bool offers(const http::Headers& headers, std::string_view protocol) {
  if (headers.get("upgrade") != "SPDY/3.1") return false;
  return std::ranges::any_of(headers, [&](const auto& field) {
    return field.first == "x-stream-protocol-version" && field.second.contains(protocol);
  });
}

}  // namespace

Task<void> SpdyPeer::serve(std::string protocol) {
  if (!offers(exchange_.request().headers, protocol)) {
    co_await http::send(exchange_, {400, {{"content-type", "text/plain"}}},
                        share("unable to upgrade: expected " + protocol + " over SPDY/3.1"));
    co_return;
  }
  exchange_.set_body_limit(http::no_haste);
  exchange_.respond({101, {{"upgrade", "SPDY/3.1"}, {"x-stream-protocol-version", protocol}}});
  async::ChildScope writing(co_await async::current_scope());
  writing.spawn(write());
  while (true) {
    auto piece = co_await exchange_.read();
    if (!piece || !*piece) break;
    exchange_.forget_body();
    if (!session_.receive(**piece)) break;
    outbox_.notify();
    while (is_full() && co_await taken_.wait()) {
    }
  }
  writing.cancel();
  co_await writing.join();
}

Task<void> SpdyPeer::write() {
  while (true) {
    auto bytes = co_await outbox_.next();
    if (!bytes && bytes.error() != ErrorCode::closed) co_return;
    if (!bytes) break;
    if (!co_await exchange_.write(share(std::move(*bytes)))) co_return;
    on_sent();
  }
  exchange_.finish();
}

void SpdyPeer::on_stream(spdy::StreamId id, BytesView header_block) {
  const auto headers = headers_.read(header_block);
  session_.accept(id);
  if (headers) on_open(id, *headers);
}

void SpdyPeer::say(spdy::StreamId id, BytesView data) {
  session_.send(id, data);
  outbox_.notify();
}

void SpdyPeer::end(spdy::StreamId id) {
  session_.end(id);
  outbox_.notify();
}

}  // namespace tripod::kubelet
