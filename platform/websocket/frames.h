#pragma once
// WebSocket frames (RFC 6455, section 5). Messages pass piece by piece as they come. Pure.

#include <array>
#include <string>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::websocket {

enum class Opcode : std::uint8_t { more = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };

enum class Sender : std::uint8_t { client, server };
using Mask = std::array<char, 4>;

/// Called from within Reader::receive.
class Sink {
 public:
  virtual ~Sink() = default;
  /// `begins`: the first piece of a message. A message may have empty pieces.
  virtual void on_message(BytesView piece, bool begins) = 0;
  /// To be answered with a pong of the same payload.
  virtual void on_ping(BytesView payload) = 0;
  virtual void on_close() = 0;
};

class Reader {
 public:
  explicit Reader(Sink& sink, Sender sender = Sender::client) : sink_(sink), sender_(sender) {}
  /// Fails with `invalid` on what that side may not send.
  Result<> receive(BytesView data);

 private:
  Result<> begin_frame();
  void take_payload(BytesView& data);

  Sink& sink_;
  Sender sender_;
  Bytes head_;  // of a frame, as far as it has come
  Bytes control_;
  std::uint64_t payload_left_ = 0;
  Mask mask_{};
  std::size_t masked_ = 0;  // bytes of this frame
  Opcode opcode_ = Opcode::more;
  bool inside_ = false;  // a frame
  bool begins_ = false;  // a message
};

/// The head of a whole message or control frame of so many bytes, which are to follow it.
void append_head(Bytes& out, Opcode opcode, std::size_t size);
/// A whole frame of a client. Each needs a new, unpredictable mask.
void append_masked(Bytes& out, Opcode opcode, BytesView payload, Mask mask);

/// Sec-WebSocket-Accept for a Sec-WebSocket-Key (section 4.2.2).
std::string accept_key(std::string_view key);

}  // namespace tripod::websocket
