// What either side says on a WebSocket: the same messages however the bytes
// are cut.

#include "platform/base/check.h"
#include "platform/websocket/frames.h"

namespace {

using namespace tripod;

struct Trace final : websocket::Sink {
  void on_message(BytesView piece, bool begins) override {
    if (begins) text += "message ";
    text += piece;
  }
  void on_ping(BytesView payload) override {
    CHECK(payload.size() <= 125);
    text.append("ping ").append(payload);
  }
  void on_close() override { text += "close "; }
  std::string text;
};

std::string told(BytesView input, std::size_t piece, websocket::Sender sender) {
  Trace trace;
  websocket::Reader reader(trace, sender);
  while (!input.empty()) {
    const BytesView next = input.substr(0, piece);
    input.remove_prefix(next.size());
    if (reader.receive(next)) continue;
    trace.text += "failed";
    break;
  }
  return trace.text;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  for (const auto sender : {websocket::Sender::client, websocket::Sender::server})
    CHECK(told(input, size, sender) == told(input, 1, sender));
  return 0;
}
