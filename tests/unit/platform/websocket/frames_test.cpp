#include "platform/websocket/frames.h"

#include <gtest/gtest.h>

namespace tripod::websocket {
namespace {

struct Notes final : Sink {
  void on_message(BytesView piece, bool begins) override {
    text += std::format("{}{}", begins ? "|" : "", piece);
  }
  void on_ping(BytesView payload) override { text += std::format("<ping {}>", payload); }
  void on_close() override { text += "<close>"; }
  std::string text;
};

// RFC 6455, section 5.7: "Hello", and a ping of the same.
const Bytes hello("\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58", 11);
const Bytes ping("\x89\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58", 11);
/// A mask of zeros leaves the payload as it is.
Bytes frame(int first, BytesView payload) {
  Bytes out{static_cast<char>(first)};
  if (payload.size() < 126) {
    out += static_cast<char>(0x80 | payload.size());
  } else {
    out += '\xfe';
    out += static_cast<char>(payload.size() >> 8);
    out += static_cast<char>(payload.size() & 255);
  }
  return out + Bytes(4, '\0') + Bytes(payload);
}

TEST(WebSocket, reads_the_frames_of_the_standard) {
  Notes notes;
  Reader reader(notes);
  ASSERT_TRUE(reader.receive(hello + ping + hello).has_value());
  EXPECT_EQ(notes.text, "|Hello<ping Hello>|Hello");
}

TEST(WebSocket, takes_bytes_one_by_one_and_messages_in_parts) {
  Notes notes;
  Reader reader(notes);
  const Bytes large(300, 'x');
  for (const char c : frame(0x02, "a") + ping + frame(0x80, "b") + frame(0x82, "") +
                          frame(0x82, large) + frame(0x88, "\x03\xe8")) {
    ASSERT_TRUE(reader.receive(Bytes(1, c)).has_value());
  }
  EXPECT_EQ(notes.text, "|a<ping Hello>b||" + large + "<close>");
}

TEST(WebSocket, refuses_what_no_client_may_send) {
  for (const Bytes& bad : {Bytes("\x81\x05Hello", 7), frame(0x83, "x"), frame(0xc1, "x"),
                           frame(0x89, Bytes(126, 'x'))}) {
    Notes notes;
    Reader reader(notes);
    EXPECT_FALSE(reader.receive(bad + hello).has_value()) << to_hex(bad);
  }
}

TEST(WebSocket, writes_heads_of_every_size) {
  const auto head = [](std::size_t size) {
    Bytes out;
    append_head(out, Opcode::binary, size);
    return to_hex(out);
  };
  EXPECT_EQ(head(5), "8205");
  EXPECT_EQ(head(256), "827e0100");
  EXPECT_EQ(head(65536), "827f0000000000010000");
}

TEST(WebSocket, a_client_masks_its_frames) {
  const Mask mask{'\x37', '\xfa', '\x21', '\x3d'};
  Bytes out;
  append_masked(out, Opcode::text, "Hello", mask);
  EXPECT_EQ(out, hello);
  const Bytes large(70'001, 'x');
  append_masked(out, Opcode::binary, large, mask);
  Notes notes;
  Reader reader(notes);
  for (std::size_t at = 0; at < out.size(); at += 21)
    ASSERT_TRUE(reader.receive(out.substr(at, 21)));
  EXPECT_EQ(notes.text, "|Hello|" + large);
}

TEST(WebSocket, a_server_must_not_mask_its_frames) {
  Notes notes;
  Reader reader(notes, Sender::server);
  ASSERT_TRUE(reader.receive(Bytes("\x81\x05Hello\x88\x00", 9)));
  EXPECT_EQ(notes.text, "|Hello<close>");
  EXPECT_FALSE(reader.receive(hello));
}

TEST(WebSocket, proves_that_it_read_the_key) {
  EXPECT_EQ(accept_key("dGhlIHNhbXBsZSBub25jZQ=="), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}

}  // namespace
}  // namespace tripod::websocket
