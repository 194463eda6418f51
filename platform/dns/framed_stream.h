#pragma once
// DNS messages over TCP: each has its length in front (RFC 1035, 4.2.2). The stream is read only
// while somebody waits for a message and all that was sent has left, so a peer cannot make either
// pile up. Loop thread only.

#include <memory>
#include <optional>

#include "platform/async/sync.h"

namespace tripod::dns {

class FramedStream final : os::StreamObserver {
 public:
  explicit FramedStream(std::unique_ptr<os::Stream> stream);

  void send(BytesView message);
  /// Fails with `closed` after the peer's last message, and with `too_large`.
  Task<Result<Bytes>> receive(std::size_t bytes_max);

 private:
  void on_data(BytesView data) override;
  void on_drained() override { changed_.notify(); }
  void on_closed(Error reason) override;

  Bytes received_;
  std::optional<Error> ended_;
  async::Signal changed_;
  std::unique_ptr<os::Stream> stream_;
};

}  // namespace tripod::dns
