// The HTTP/2 server against bytes that a well-behaved client would not send.

#include <gtest/gtest.h>

#include "platform/http/server.h"
#include "tests/unit/platform/http/support.h"

namespace tripod::http {
namespace {

using namespace std::chrono_literals;
using namespace test;

enum FrameType : std::uint8_t {
  data_frame = 0,
  headers_frame = 1,
  rst_stream_frame = 3,
  settings_frame = 4,
  ping_frame = 6,
  go_away_frame = 7,
  continuation_frame = 9
};

Bytes frame(FrameType type, std::uint8_t flags, std::uint32_t stream, BytesView payload) {
  Bytes out;
  for (const int shift : {16, 8, 0}) out += static_cast<char>(payload.size() >> shift & 0xff);
  out += static_cast<char>(type);
  out += static_cast<char>(flags);
  for (const int shift : {24, 16, 8, 0}) out += static_cast<char>(stream >> shift & 0xff);
  return out + Bytes(payload);
}

Bytes preface() {
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings_frame, 0, 0, {});
}

/// HPACK without compression (RFC 7541 section 6.2.2).
Bytes literal(BytesView name, BytesView value) {
  Bytes out(1, '\0');
  for (const BytesView text : {name, value}) {
    if (text.size() < 127) {
      out += static_cast<char>(text.size());
    } else {
      out += '\x7f';
      std::size_t rest = text.size() - 127;
      for (; rest >= 128; rest /= 128) out += static_cast<char>(rest % 128 | 128);
      out += static_cast<char>(rest);
    }
    out += text;
  }
  return out;
}

Bytes request(std::string_view path) {
  return literal(":method", "GET") + literal(":scheme", "http") + literal(":authority", "h") +
         literal(":path", path);
}

struct SeenFrame {
  std::uint8_t type;
  std::uint8_t flags;
  std::uint32_t stream;
  Bytes payload;
};

std::vector<SeenFrame> frames_of(BytesView bytes) {
  std::vector<SeenFrame> frames;
  auto number = [&](std::size_t at, std::size_t size) {
    std::uint32_t value = 0;
    for (std::size_t i = 0; i < size; ++i)
      value = value << 8 | static_cast<unsigned char>(bytes[at + i]);
    return value;
  };
  while (bytes.size() >= 9) {
    const std::size_t size = number(0, 3);
    frames.push_back({static_cast<std::uint8_t>(bytes[3]), static_cast<std::uint8_t>(bytes[4]),
                      number(5, 4), Bytes(bytes.substr(9, size))});
    bytes.remove_prefix(std::min(9 + size, bytes.size()));
  }
  return frames;
}

class Http2ServerTest : public testing::Test {
 protected:
  ~Http2ServerTest() override {
    peers.clear();
    executor.run();
    if (server) EXPECT_TRUE(run(executor, finished(server->drain(clock.now()))).has_value());
  }
  RawPeer& connect(std::string alpn = {}) {
    if (!server) {
      ledger.emplace(shares);
      TlsAccept accept;
      if (strangers) accept = show_nothing;
      server = std::make_unique<Server>(
          executor, clock, handler, limits, Logger(sink, "http"), std::move(accept),
          Admission{.ledger = &*ledger, .caller_of = {}, .rates = &rates});
    }
    auto pair = make_pair_of_streams(executor, std::move(alpn));
    near = pair.near.get();
    server->accept(std::move(pair.near));
    peers.push_back(std::make_unique<RawPeer>(std::move(pair.far)));
    executor.run();
    return *peers.back();
  }
  /// In place of a TLS handshake.
  static Task<Result<std::unique_ptr<os::Stream>>> show_nothing(std::unique_ptr<os::Stream> peer) {
    co_return std::move(peer);
  }
  std::vector<SeenFrame> talk(RawPeer& peer, Bytes bytes) {
    peer.received.clear();
    peer.stream->write(std::move(bytes));
    executor.run();
    return frames_of(peer.received);
  }
  static int count(const std::vector<SeenFrame>& frames, FrameType type) {
    return static_cast<int>(std::ranges::count(frames, type, &SeenFrame::type));
  }

  QueueExecutor executor;
  ManualClock clock{executor};
  NullSink sink;
  TestHandler handler;
  Limits limits;
  quota::Limits shares;
  quota::Rates rates;
  bool strangers = false;  // come over TLS, without a certificate
  std::optional<quota::Ledger> ledger;
  std::unique_ptr<Server> server;
  std::vector<std::unique_ptr<RawPeer>> peers;
  MemoryStream* near = nullptr;
};

TEST_F(Http2ServerTest, answers_in_one_write) {
  RawPeer& peer = connect();
  talk(peer, preface());
  const std::size_t writes = near->writes;
  auto frames = talk(peer, frame(headers_frame, 5, 1, request("/a?b")) +
                               frame(headers_frame, 5, 3, request("/c")));
  ASSERT_EQ(frames.size(), 4U);
  EXPECT_EQ(frames[0].type, headers_frame);
  EXPECT_EQ(count(frames, data_frame), 2);
  EXPECT_EQ(std::ranges::find(frames, data_frame, &SeenFrame::type)->payload, "GET /a b h");
  EXPECT_EQ(near->writes, writes + 1);
}

TEST_F(Http2ServerTest, speaks_first_when_alpn_says_h2) {
  RawPeer& peer = connect("h2");
  const auto frames = frames_of(peer.received);
  ASSERT_FALSE(frames.empty());
  EXPECT_EQ(frames[0].type, settings_frame);
}

TEST_F(Http2ServerTest, answers_pings) {
  RawPeer& peer = connect();
  talk(peer, preface());
  const auto frames = talk(peer, frame(ping_frame, 0, 0, "12345678"));
  ASSERT_EQ(frames.size(), 1U);
  EXPECT_EQ(frames[0].type, ping_frame);
  EXPECT_EQ(frames[0].flags, 1);
  EXPECT_EQ(frames[0].payload, "12345678");
}

TEST_F(Http2ServerTest, takes_values_with_whitespace_at_their_ends) {
  RawPeer& peer = connect();
  talk(peer, preface());
  const Bytes block = request("/a") + literal("authorization", "Bearer x ") + literal("x", "\t y");
  const auto frames = talk(peer, frame(headers_frame, 5, 1, block));
  EXPECT_EQ(count(frames, rst_stream_frame), 0);
  EXPECT_EQ(count(frames, data_frame), 1);
}

TEST_F(Http2ServerTest, oversized_heads_are_431) {
  RawPeer& peer = connect();
  talk(peer, preface());
  Bytes block = request("/a");
  for (int i = 0; i < 100; ++i) block += literal("x", "y");
  auto frames = talk(peer, frame(headers_frame, 5, 1, block));
  ASSERT_EQ(count(frames, headers_frame), 1);
  EXPECT_NE(frames[0].payload.find("431"), Bytes::npos) << "not indexed in HPACK's static table";
  EXPECT_EQ(handler.started, 0);
  EXPECT_EQ(count(talk(peer, frame(headers_frame, 5, 3, request("/a"))), data_frame), 1);
}

TEST_F(Http2ServerTest, a_reset_cancels_the_handler) {
  RawPeer& peer = connect();
  talk(peer, preface() + frame(headers_frame, 5, 1, request("/slow")));
  EXPECT_EQ(handler.cancelled, 0);
  talk(peer, frame(rst_stream_frame, 0, 1, Bytes("\0\0\0\x08", 4)));
  EXPECT_EQ(handler.cancelled, 1);
}

TEST_F(Http2ServerTest, an_upload_to_an_answered_request_is_stopped) {
  RawPeer& peer = connect();
  talk(peer, preface());
  const auto frames = talk(peer, frame(headers_frame, 4, 1, request("/early")));
  ASSERT_EQ(count(frames, data_frame), 1);
  ASSERT_EQ(frames.back().type, rst_stream_frame);
  EXPECT_EQ(frames.back().payload, Bytes(4, '\0'));  // NO_ERROR
}

TEST_F(Http2ServerTest, rapid_resets_end_the_connection) {
  RawPeer& peer = connect();
  talk(peer, preface());
  Bytes flood;
  for (std::uint32_t id = 1; id < 6000; id += 2) {
    flood += frame(headers_frame, 5, id, request("/slow"));
    flood += frame(rst_stream_frame, 0, id, Bytes("\0\0\0\x08", 4));
  }
  EXPECT_EQ(count(talk(peer, flood), go_away_frame), 1);
  EXPECT_TRUE(peer.closed);
  EXPECT_EQ(handler.cancelled, handler.started);
  EXPECT_LT(handler.started, 1500);
}

TEST_F(Http2ServerTest, a_ping_flood_that_reads_nothing_ends_the_connection) {
  RawPeer& peer = connect();
  talk(peer, preface());
  peer.stream->set_reading(false);
  Bytes flood;
  for (int i = 0; i < 2000; ++i) flood += frame(ping_frame, 0, 0, "12345678");
  for (int i = 0; i < 30 && server->connections() > 0; ++i) talk(peer, flood);
  EXPECT_LT(near == nullptr ? 0U : peer.stream->queued_bytes(), 100'000U);
  peer.stream->set_reading(true);
  executor.run();
  EXPECT_TRUE(peer.closed);
}

TEST_F(Http2ServerTest, refused_streams_do_not_pile_up_for_a_peer_that_reads_nothing) {
  limits.streams_per_connection_max = 1;
  RawPeer& peer = connect();
  talk(peer, preface() + frame(settings_frame, 1, 0, {}));
  peer.stream->set_reading(false);
  talk(peer, frame(headers_frame, 5, 1, request("/big/500")));
  Bytes flood;
  for (std::uint32_t id = 3; id < 50'000; id += 2) {
    flood += frame(headers_frame, 5, id, request("/slow"));
  }
  talk(peer, flood);
  EXPECT_LT(peer.stream->queued_bytes(), 500'000U);
  peer.stream->set_reading(true);
  executor.run();
  EXPECT_TRUE(peer.closed);
}

TEST_F(Http2ServerTest, streams_are_bounded) {
  limits.streams_per_connection_max = 10;
  RawPeer& peer = connect();
  talk(peer, preface());
  Bytes many;
  for (std::uint32_t id = 1; id < 60; id += 2)
    many += frame(headers_frame, 5, id, request("/slow"));
  const auto frames = talk(peer, many);
  EXPECT_EQ(handler.started, 10);
  EXPECT_GT(count(frames, rst_stream_frame) + count(frames, go_away_frame), 0);
}

TEST_F(Http2ServerTest, nonsense_ends_the_connection) {
  RawPeer& peer = connect("h2");
  talk(peer, "GET / HTTP/1.1\r\nHost: h\r\n\r\n");
  EXPECT_TRUE(peer.closed);
  RawPeer& second = connect();
  talk(second, preface());
  EXPECT_EQ(count(talk(second, frame(data_frame, 0, 1, "x")), go_away_frame), 1);
  EXPECT_TRUE(second.closed);
}

TEST_F(Http2ServerTest, unfinished_heads_are_timed_out) {
  RawPeer& peer = connect();
  talk(peer, preface() + frame(headers_frame, 1, 1, request("/a")));
  clock.advance(25s);
  EXPECT_TRUE(peer.closed);
  EXPECT_EQ(handler.started, 0);
}

// --- what a peer may make the server hold (platform/quota) ---

constexpr auto plain = quota::Caller::component;  // whoever comes without TLS
/// SETTINGS with an initial window of 0: no answer's body may be sent.
Bytes closed_window() {
  return frame(settings_frame, 0, 0, Bytes("\0\x04\0\0\0\0", 6));
}

TEST_F(Http2ServerTest, strangers_have_few_streams) {
  strangers = true;
  RawPeer& peer = connect("h2");
  talk(peer, preface());
  Bytes many;
  for (std::uint32_t id = 1; id < 200; id += 2) {
    many += frame(headers_frame, 5, id, request("/slow"));
  }
  talk(peer, many);
  EXPECT_EQ(handler.started, 32);
}

TEST_F(Http2ServerTest, a_stranger_that_asks_too_often_is_not_listened_to) {
  strangers = true;
  RawPeer& peer = connect("h2");
  talk(peer, preface());
  std::uint32_t id = 1;
  const auto ask = [&](int times) {
    Bytes some;
    for (int i = 0; i < times; ++i, id += 2) some += frame(headers_frame, 5, id, request("/a"));
    return count(talk(peer, some), data_frame);
  };
  int answered = 0;
  for (int i = 0; i < 30; ++i) answered += ask(10);
  EXPECT_GE(answered, 180) << "a second's worth at once";
  EXPECT_LE(answered, 210);
  peer.received.clear();
  clock.advance(2s);
  EXPECT_EQ(answered + count(frames_of(peer.received), data_frame), 300) << "late, but not refused";
}

TEST_F(Http2ServerTest, answers_that_nobody_reads_end) {
  RawPeer& peer = connect();
  talk(peer, preface() + closed_window());
  talk(peer, frame(headers_frame, 5, 1, request("/a")));
  EXPECT_GT(ledger->held(quota::Resource::bytes, plain), 0U);
  clock.advance(15s);
  EXPECT_EQ(count(frames_of(peer.received), rst_stream_frame), 0);
  clock.advance(20s);
  EXPECT_EQ(count(frames_of(peer.received), rst_stream_frame), 1);
  EXPECT_EQ(ledger->held(quota::Resource::bytes, plain), 0U);
}

TEST_F(Http2ServerTest, an_answered_request_whose_body_never_comes_ends) {
  RawPeer& peer = connect();
  talk(peer, preface());
  talk(peer, frame(headers_frame, 4, 1, request("/a") + literal("content-length", "9999")));
  EXPECT_GT(ledger->held(quota::Resource::bytes, plain), 0U);
  clock.advance(35s);
  EXPECT_EQ(count(frames_of(peer.received), rst_stream_frame), 1);
  EXPECT_EQ(ledger->held(quota::Resource::bytes, plain), 0U);
}

TEST_F(Http2ServerTest, heads_count_while_their_requests_are_under_way) {
  shares.set(quota::Resource::bytes, plain, {100'000, 100'000});
  RawPeer& peer = connect();
  talk(peer, preface());
  Bytes many;
  for (std::uint32_t id = 1; id < 40; id += 2) {
    many += frame(headers_frame, 5, id, request("/slow") + literal("x", Bytes(14'000, 'x')));
  }
  const auto frames = talk(peer, many);
  EXPECT_EQ(handler.started, 7);
  EXPECT_EQ(count(frames, headers_frame), 13) << "the others are told to come later";
  EXPECT_LT(ledger->held(quota::Resource::bytes, plain), 120'000U);
}

TEST_F(Http2ServerTest, bodies_count_until_their_requests_are_answered) {
  shares.set(quota::Resource::bytes, plain, {50'000, 50'000});
  RawPeer& peer = connect();
  talk(peer, preface());
  Bytes first, second;
  for (int i = 0; i < 4; ++i) first += frame(data_frame, 0, 1, Bytes(15'000, 'a'));
  talk(peer, frame(headers_frame, 4, 1, request("/echo")) + first);
  second = frame(headers_frame, 4, 3, request("/echo")) + frame(data_frame, 1, 3, "b");
  auto frames = talk(peer, second);
  ASSERT_EQ(count(frames, headers_frame), 1);
  EXPECT_NE(frames[0].payload.find("429"), Bytes::npos);
  frames = talk(peer, frame(rst_stream_frame, 0, 1, Bytes("\0\0\0\x08", 4)));
  EXPECT_EQ(ledger->held(quota::Resource::bytes, plain), 0U);
  frames = talk(peer, frame(headers_frame, 4, 5, request("/echo")) + frame(data_frame, 1, 5, "c"));
  EXPECT_EQ(count(frames, data_frame), 1);
}

TEST_F(Http2ServerTest, a_request_with_a_token_counts_for_its_user) {
  strangers = true;
  shares.set(quota::Resource::bytes, quota::Caller::stranger, {20'000, 20'000});
  RawPeer& peer = connect("h2");
  talk(peer, preface());
  talk(peer, frame(headers_frame, 4, 1, request("/token-echo")));
  for (int i = 0; i < 4; ++i) talk(peer, frame(data_frame, 0, 1, Bytes(15'000, 'a')));
  EXPECT_EQ(ledger->held(quota::Resource::bytes, quota::Caller::stranger), 0U);
  EXPECT_GE(ledger->held(quota::Resource::bytes, quota::Caller::user), 60'000U);
  talk(peer, frame(headers_frame, 4, 3, request("/slow")));
  EXPECT_GT(ledger->held(quota::Resource::bytes, quota::Caller::stranger), 0U)
      << "the next request of the connection has shown no token";
}

TEST_F(Http2ServerTest, a_body_that_does_not_come_fails_its_request) {
  RawPeer& peer = connect();
  talk(peer, preface() + frame(headers_frame, 4, 1, request("/echo")));
  talk(peer, frame(headers_frame, 4, 3, request("/echo")));
  for (int second = 0; second < 40; ++second) {
    clock.advance(1s);
    talk(peer, frame(data_frame, 0, 3, Bytes(2000, 'x')));
  }
  EXPECT_EQ(handler.ended, 1) << "the other one comes slowly, but it comes";
}

TEST_F(Http2ServerTest, answers_count_until_they_are_taken) {
  shares.set(quota::Resource::bytes, plain, {200'000, 200'000});
  RawPeer& peer = connect();
  talk(peer, preface() + closed_window());
  Bytes many;
  for (std::uint32_t id = 1; id < 100; id += 2) {
    many += frame(headers_frame, 5, id, request("/big/10"));
  }
  const auto frames = talk(peer, many);
  EXPECT_LT(ledger->held(quota::Resource::bytes, plain), 320'000U);
  EXPECT_EQ(count(frames, headers_frame) + count(frames, rst_stream_frame), 50);
}

TEST_F(Http2ServerTest, a_reader_may_take_its_time_while_there_is_room) {
  shares.set(quota::Resource::bytes, plain, {1'000'000, 1'000'000});
  RawPeer& peer = connect();
  talk(peer, preface() + closed_window());
  talk(peer, frame(headers_frame, 5, 1, request("/patient")));
  clock.advance(35s);
  EXPECT_EQ(count(frames_of(peer.received), rst_stream_frame), 0);
  quota::Holding others(ledger->owner(plain, "others"), quota::Resource::bytes);
  others.set(1'000'000);
  clock.advance(35s);
  EXPECT_EQ(count(frames_of(peer.received), rst_stream_frame), 1);
}

TEST_F(Http2ServerTest, draining_tells_peers_and_finishes_what_runs) {
  RawPeer& peer = connect();
  talk(peer, preface() + frame(headers_frame, 4, 1, request("/echo")));
  std::optional<bool> drained;
  Scope scope(executor);
  scope.spawn(keep(finished(server->drain(clock.now() + 5s)), &drained));
  peer.received.clear();
  executor.run();
  EXPECT_EQ(count(frames_of(peer.received), go_away_frame), 1);
  EXPECT_FALSE(peer.closed);
  const auto frames = talk(peer, frame(data_frame, 1, 1, "tail"));
  EXPECT_EQ(count(frames, data_frame), 1);
  EXPECT_EQ(count(frames, go_away_frame), 1);
  EXPECT_TRUE(peer.closed);
  peers.clear();
  executor.run();
  EXPECT_TRUE(drained.has_value());
}

TEST_F(Http2ServerTest, a_response_may_end_the_connection_after_the_streams_that_have_begun) {
  RawPeer& peer = connect();
  talk(peer, preface() + frame(headers_frame, 4, 1, request("/echo")));
  EXPECT_EQ(count(talk(peer, frame(headers_frame, 5, 3, request("/last"))), go_away_frame), 1);
  EXPECT_EQ(count(talk(peer, frame(headers_frame, 5, 5, request("/last"))), data_frame), 0);
  EXPECT_FALSE(peer.closed);
  EXPECT_EQ(count(talk(peer, frame(data_frame, 1, 1, "tail")), data_frame), 1);
  EXPECT_TRUE(peer.closed);
}

}  // namespace
}  // namespace tripod::http
