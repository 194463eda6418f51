// Requests on their way through the API server to something behind it, over connections in memory.

#include "firmware/apiserver/doors/carry.h"

#include <gtest/gtest.h>

#include "platform/http/gzip.h"
#include "platform/http/server.h"
#include "tests/unit/firmware/support/test_world.h"
#include "tests/unit/platform/http/support.h"

namespace tripod::apiserver {
namespace {

using namespace http::test;

constexpr std::string_view page = "<a href=\"/rewriteme\">test</a>";

/// Behind the door: shows what reached it, or sends on to somewhere else, or has a page.
struct Behind final : http::Handler {
  static Task<void> show_page(http::Exchange* exchange, std::string_view path) {
    http::ResponseHead head{200, {{"content-type", "text/html; charset=utf-8"}}};
    Bytes body(page);
    if (path == "/page/text") head.headers.set("content-type", "text/plain");
    if (path == "/page/part") head.status = 206;
    if (path == "/page/other") head.headers.add("content-encoding", "br");
    if (path == "/page/gzip" || path == "/page/broken") {
      head.headers.add("content-encoding", "gzip");
      http::GzipWriter gzip;
      body.clear();
      gzip.write(page, body);
      gzip.finish(body);
      if (path == "/page/broken") body.resize(body.size() - 9);
    }
    co_await http::send(*exchange, std::move(head), share(std::move(body)));
  }
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    const http::RequestHead asked = exchange->request();
    if (asked.path == "/moved") {
      co_await http::send(*exchange, {302, {{"location", "/login?a=b"}}}, share(""));
      co_return;
    }
    if (asked.path.starts_with("/page")) {
      co_await show_page(exchange.get(), asked.path);
      co_return;
    }
    std::string text = std::format("{} {}?{}\n", asked.method, asked.path, asked.query);
    for (const auto& [name, value] : asked.headers) text += std::format("{}: {}\n", name, value);
    auto body = co_await http::read_all(*exchange, 1 << 20);
    text += body ? *body : body.error().message;
    co_await http::send(*exchange, {200, {{"x-own", "yes"}}}, share(std::move(text)));
  }
};

struct Front final : http::Handler {
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    const std::unique_ptr<http::Exchange> kept = std::move(exchange);
    ProxyRequest proxied = to;
    proxied.target.path = kept->request().path.substr(std::string_view("/door").size());
    proxied.target.query = kept->request().query;
    proxied.asked = &query;
    if (auto reply = co_await carry(outside, kept.get(), &proxied))
      co_await send_reply(&outside->world.clock, kept.get(), std::move(*reply));
  }
  const Outside* outside = nullptr;
  ProxyRequest to;
  Query query;
};

struct CarryTest : testing::Test {
  CarryTest() {
    EXPECT_TRUE(behind_server.listen(network, {"10.0.0.1", 81}).has_value());
    front.outside = &outside;
    front.to.prefix = "/door";
    front.to.target.host = "10.0.0.1";
    front.to.target.port = 81;
  }
  ~CarryTest() override {
    peer.reset();
    executor.run();
    for (http::Server* server : {&front_server, &behind_server})
      EXPECT_TRUE(run(executor, finished(server->drain(clock.now()))).has_value());
  }
  Bytes ask(Bytes request) {
    if (!peer) {
      auto pair = make_pair_of_streams(executor);
      front_server.accept(std::move(pair.near));
      peer = std::make_unique<RawPeer>(std::move(pair.far));
    }
    peer->received.clear();
    peer->stream->write(std::move(request));
    executor.run();
    return peer->received;
  }

  QueueExecutor executor;
  ManualClock clock{executor};
  MemoryNetwork network{executor};
  NullSink sink;
  test::NoStorage storage;
  test::InlineLane lane{executor};
  test::CountingEntropy entropy;
  test::NamedBoard board{"board-1"};
  Outside outside{{executor, clock, network, storage, lane, lane, lane, entropy, board, sink}, {}};
  Behind behind;
  Front front;
  http::Server behind_server{executor, clock, behind, {}, Logger(sink, "behind")};
  http::Server front_server{executor, clock, front, {}, Logger(sink, "front")};
  std::unique_ptr<RawPeer> peer;
};

TEST_F(CarryTest, a_request_arrives_without_what_says_who_asks) {
  const Bytes answer =
      ask("POST /door/a%2Fb?x=1 HTTP/1.1\r\nHost: api\r\nAuthorization: Bearer secret\r\n"
          "Impersonate-User: admin\r\nCookie: c\r\nContent-Length: 4\r\n\r\nbody");
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 OK\r\nx-own: yes\r\n")) << answer;
  EXPECT_TRUE(answer.contains("POST /a%2Fb?x=1\n")) << answer;
  EXPECT_TRUE(answer.contains("cookie: c\n") && answer.contains("x-forwarded-uri: /door/a%2Fb\n"));
  EXPECT_TRUE(answer.ends_with("\nbody")) << answer;
  EXPECT_FALSE(answer.contains("secret") || answer.contains("impersonate")) << answer;
}

TEST_F(CarryTest, another_api_server_hears_only_from_here_who_asks) {
  front.to.manner = ProxyRequest::Manner::server;
  front.to.headers = {{"x-remote-user", "ann"}, {"audit-id", "7"}};
  const Bytes answer =
      ask("PUT /door/a HTTP/1.1\r\nHost: api\r\nX-Remote-User: root\r\nX-Remote-Extra-A: b\r\n"
          "Audit-Id: 6\r\nContent-Length: 4\r\n\r\nbody");
  EXPECT_TRUE(answer.contains("x-remote-user: ann\n") && answer.contains("audit-id: 7\n"));
  EXPECT_FALSE(answer.contains("root") || answer.contains("x-remote-extra")) << answer;
  EXPECT_FALSE(answer.contains("audit-id: 6") || answer.contains("x-forwarded-uri")) << answer;
  EXPECT_TRUE(answer.ends_with("\nbody")) << answer;
  EXPECT_TRUE(ask("GET /door/page HTTP/1.1\r\nHost: api\r\n\r\n").ends_with(page));
}

TEST_F(CarryTest, a_redirection_leads_through_the_door_again) {
  EXPECT_TRUE(ask("GET /door/moved HTTP/1.1\r\nHost: api\r\n\r\n")
                  .contains("location: /door/login?a=b\r\n"));
}

TEST_F(CarryTest, links_of_a_page_lead_through_the_door_again) {
  for (const std::string_view path : {"/page", "/page/gzip"}) {
    const Bytes answer = ask(std::format("GET /door{} HTTP/1.1\r\nHost: api\r\n\r\n", path));
    EXPECT_TRUE(answer.contains("<a href=\"/door/rewriteme\">test</a>")) << answer;
    EXPECT_FALSE(answer.contains(std::format("content-length: {}\r\n", page.size()))) << answer;
    EXPECT_FALSE(answer.contains("content-encoding")) << answer;
  }
}

TEST_F(CarryTest, what_is_no_whole_page_that_can_be_read_passes_unchanged) {
  for (const std::string_view path : {"/page/text", "/page/part", "/page/other"}) {
    const Bytes answer = ask(std::format("GET /door{} HTTP/1.1\r\nHost: api\r\n\r\n", path));
    EXPECT_TRUE(answer.ends_with(page)) << answer;
    EXPECT_TRUE(answer.contains(std::format("content-length: {}\r\n", page.size()))) << answer;
  }
}

TEST_F(CarryTest, a_packed_page_that_breaks_off_is_not_ended) {
  const Bytes answer = ask("GET /door/page/broken HTTP/1.1\r\nHost: api\r\n\r\n");
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 OK\r\n")) << answer;
  EXPECT_FALSE(answer.ends_with("\r\n0\r\n\r\n")) << answer;
}

TEST_F(CarryTest, says_as_go_does_that_nobody_is_there) {
  front.to.target.port = 82;
  EXPECT_TRUE(ask("GET /door/ HTTP/1.1\r\nHost: api\r\n\r\n")
                  .contains("error trying to reach service: dial tcp 10.0.0.1:82: connect: "
                            "connection refused"));
  front.to.manner = ProxyRequest::Manner::stream;
  EXPECT_TRUE(ask("GET /door/ HTTP/1.1\r\nHost: api\r\n\r\n").contains("error dialing backend: "));
}

}  // namespace
}  // namespace tripod::apiserver
