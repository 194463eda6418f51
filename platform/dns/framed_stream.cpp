#include "platform/dns/framed_stream.h"

#include "platform/dns/message.h"

namespace tripod::dns {

FramedStream::FramedStream(std::unique_ptr<os::Stream> stream) : stream_(std::move(stream)) {
  stream_->start(*this);
}

void FramedStream::send(BytesView message) {
  CHECK(message.size() <= message_bytes_max);
  Bytes frame{static_cast<char>(message.size() >> 8U), static_cast<char>(message.size() & 0xffU)};
  frame += message;
  stream_->write(std::move(frame));
}

Task<Result<Bytes>> FramedStream::receive(std::size_t bytes_max) {
  while (true) {
    if (ended_ && *ended_ != ErrorCode::closed) co_return std::unexpected(*ended_);
    const bool all_sent = stream_->queued_bytes() == 0;
    if (all_sent && received_.size() >= 2) {
      const std::size_t size = std::size_t{static_cast<std::uint8_t>(received_[0])} << 8U |
                               static_cast<std::uint8_t>(received_[1]);
      if (size > bytes_max) co_return fail(ErrorCode::too_large, "a DNS message is too long");
      if (received_.size() >= 2 + size) {
        Bytes message = received_.substr(2, size);
        received_.erase(0, 2 + size);
        co_return message;
      }
    }
    if (all_sent && ended_) co_return std::unexpected(*ended_);
    if (all_sent) stream_->set_reading(true);
    CO_TRY(co_await changed_.wait());
  }
}

void FramedStream::on_data(BytesView data) {
  received_ += data;
  stream_->set_reading(false);
  changed_.notify();
}

void FramedStream::on_closed(Error reason) {
  ended_ = std::move(reason);
  changed_.notify();
}

}  // namespace tripod::dns
