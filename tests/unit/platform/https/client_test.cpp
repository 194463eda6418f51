// Requests to HTTPS services, against a server of ours on loopback.

#include "platform/https/client.h"

#include <gtest/gtest.h>

#include "platform/http/server.h"
#include "platform/https/connect.h"
#include "platform/https/proxy.h"
#include "platform/linux/machine.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::https {
namespace {

TEST(Url, is_read_in_its_parts) {
  const auto text = [](std::string_view url) -> std::string {
    const auto read = parse_url(url);
    return read ? std::format("{} {} {} {}", read->host, read->port, read->path, read->query)
                : "none";
  };
  EXPECT_EQ(text("https://login.example.org"), "login.example.org 443 / ");
  EXPECT_EQ(text("https://10.0.0.1:8443/a/b?c=d"), "10.0.0.1 8443 /a/b c=d");
  EXPECT_EQ(text("https://[::1]:99/x"), "::1 99 /x ");
  EXPECT_EQ(text("https://[::1]?q"), "::1 443 / q");
  for (std::string_view wrong :
       {"http://a", "https://", "https://a:0/", "https://a:x", "https://me@a/", "https://a/#b",
        "https://[::1", "https://[::1]x/", "https://a b/"}) {
    EXPECT_EQ(text(wrong), "none") << wrong;
  }
}

TEST(Url, may_be_plain_where_that_is_asked_for) {
  const auto plain = parse_web_url("http://10.0.0.1/hook?a=b");
  ASSERT_TRUE(plain.has_value());
  EXPECT_FALSE(plain->tls);
  EXPECT_EQ(plain->port, 80);
  EXPECT_EQ(plain->path + "?" + plain->query, "/hook?a=b");
  EXPECT_EQ(parse_web_url("http://a:8123").value_or(Url{}).port, 8123);
  EXPECT_TRUE(parse_web_url("https://a").value_or(Url{.tls = false}).tls);
  EXPECT_FALSE(parse_web_url("ftp://a").has_value());
}

TEST(Url, host_header_has_the_port_as_it_was_written) {
  for (const std::string host : {"a.test", "a.test:443", "a.test:80", "[::1]", "[::1]:443"})
    EXPECT_EQ(host_header(parse_url("https://" + host + "/x").value()), host);
  EXPECT_EQ(origin_of(parse_url("https://a.test:443/x").value()), "https://a.test");
}

TEST(Url, references_are_resolved_as_in_rfc_3986) {
  const Url base = parse_url("https://a/b/c/d;p?q").value();
  const std::pair<std::string_view, std::string_view> rows[] = {
      {"g", "https://a/b/c/g"},
      {"./g/", "https://a/b/c/g/"},
      {"/g//h", "https://a/g//h"},
      {"//g", "https://g/"},
      {"?y", "https://a/b/c/d;p?y"},
      {"#s", "https://a/b/c/d;p?q"},
      {"g?y/../x:#s", "https://a/b/c/g?y/../x:"},
      {".", "https://a/b/c/"},
      {"../..", "https://a/"},
      {"../../../g", "https://a/g"},
      {"..g", "https://a/b/c/..g"},
      {"/a b%2F", "https://a/a%20b%2F"},
      {"HTTP://g:81/x/../y", "http://g:81/y"},
      {"", "none"},
      {"ftp://g", "none"},
      {"/a\r\nb", "none"},
      {"//me@g", "none"}};
  for (const auto& [reference, expected] : rows) {
    const auto text = resolve_reference(base, reference).transform([](const Url& url) {
      return origin_of(url) + url.path + (url.query.empty() ? "" : "?") + url.query;
    });
    EXPECT_EQ(text.value_or("none"), expected) << reference;
  }
}

TEST(Proxy, is_bypassed_for_loopback_and_for_what_is_listed) {
  const std::vector<std::string> listed = {".home", "192.0.2.128/25", "fd00::/8", "nas:443"};
  for (const char* host :
       {"localhost", "127.1.2.3", "::1", "a.HOME", "192.0.2.200", "fd12::1", "nas"})
    EXPECT_TRUE(bypasses_proxy(listed, {.host = host})) << host;
  for (const char* host : {"myhome", "192.0.2.127", "fe00::1", "253.0.0.1", "::2"})
    EXPECT_FALSE(bypasses_proxy(listed, {.host = host})) << host;
}

/// Says what it was asked, in as many bytes as the path wants.
class Echo final : public http::Handler {
 public:
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    ++requests;
    const http::RequestHead& head = exchange->request();
    if (head.path == "/never") {
      async::Signal never;
      co_await never.wait();
      co_return;
    }
    if (head.path == "/lost" && requests == 4) co_return;  // without an answer
    Bytes body = co_await read(exchange.get());
    if (head.path == "/large") body.assign(100'000, 'x');
    co_await http::send(*exchange, {200, {}},
                        share(head.method + " " + head.authority + " " + body));
  }
  int requests = 0;

 private:
  static Task<Bytes> read(http::Exchange* exchange) {
    auto body = co_await http::read_all(*exchange, 1000);
    co_return body.value_or("");
  }
};

class HttpsTest : public testing::Test {
 protected:
  HttpsTest() {
    authority_ = *pki::Authority::create("test", std::chrono::days(10), world_.clock.wall_now(),
                                         world_.entropy);
    auto pair = authority_->issue({.common_name = "hook",
                                   .organization = "",
                                   .names = {"hook.test.svc"},
                                   .server = true,
                                   .client = false},
                                  world_.clock.wall_now(), world_.entropy);
    context_ = *tls::Context::open(tls::Context::Side::server,
                                   {.certificate_pem = pair->certificate_pem,
                                    .key_pem = pair->key_pem,
                                    .authority_pem = {},
                                    .peers = tls::PeerCertificates::none,
                                    .alpn = {"h2", "http/1.1"}},
                                   world_.entropy);
  }

  /// Runs `body` with a server and a client, both of which are gone afterwards.
  void run(std::function<Task<void>(Client*, Service)> body) {
    Scope scope(machine_->loop());
    scope.spawn(with_both(this, std::move(body)));
    scope.when_idle([this] { machine_->loop().stop(); });
    machine_->loop().run();
  }

  static Task<void> with_both(HttpsTest* self, std::function<Task<void>(Client*, Service)> body) {
    os::World world = self->world_;
    http::Server server(world.executor, world.clock, self->echo_, {}, Logger(world.log, "test"),
                        [world, context = self->context_](std::unique_ptr<os::Stream> lower) {
                          return tls::accept(world, context, std::move(lower));
                        });
    const os::Address address = *server.listen(world.network, {"127.0.0.1", 0});
    Client client(world);
    co_await body(&client, {.host = address.ip,
                            .port = address.port,
                            .server_name = "hook.test.svc",
                            .authority_pem = self->authority_->pair().certificate_pem,
                            .host_header = "hook.test.svc"});
    co_await client.drain();
    co_await server.drain(world.clock.now());
  }

  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
  os::World world_ = machine_->world();
  std::optional<pki::Authority> authority_;
  std::shared_ptr<const tls::Context> context_;
  Echo echo_;
};

Task<std::string> ask(Client* client, Service service, std::string path, Bounds bounds) {
  auto answer = co_await client->ask(
      std::move(service),
      {.method = "POST", .path = std::move(path), .query = {}, .authority = {}, .headers = {}},
      "hello", bounds);
  co_return answer ? answer->body : std::string(name_of(answer.error().code));
}

Task<void> talk(Client* client, Service service) {
  const Bounds bounds{.answer_bytes_max = 10'000};
  EXPECT_EQ(co_await ask(client, service, "/a", bounds), "POST hook.test.svc hello");
  EXPECT_EQ(co_await ask(client, service, "/large", bounds), "too large");
  EXPECT_EQ(co_await ask(client, service, "/never", {.deadline = std::chrono::milliseconds(50)}),
            "timeout");
  EXPECT_EQ(co_await ask(client, service, "/lost", bounds), "POST hook.test.svc hello");
  Service other = service;
  other.server_name = "other.test.svc";
  EXPECT_EQ(co_await ask(client, other, "/a", bounds), "denied");
  other = service;
  other.authority_pem = "nothing";
  EXPECT_EQ(co_await ask(client, other, "/a", bounds), "invalid");
}

TEST_F(HttpsTest, asks_within_its_bounds_and_only_whom_it_should) {
  run([](Client* client, Service service) { return talk(client, std::move(service)); });
  EXPECT_EQ(echo_.requests, 5);
}

struct Workstation final : os::Board {
  std::string hostname() const override { return "laptop"; }
  os::ProcessUsage usage() const override { return {}; }
  bool has_aes_instructions() const override { return true; }
  void release_memory() override {}
  std::string environment(const std::string& name) const override {
    if (name == "https_proxy") return "proxy.test:3128";
    if (name == "NO_PROXY") return "a.test, .home";
    return name == "SSL_CERT_FILE" ? "/own.crt" : "";
  }
};

TEST_F(HttpsTest, a_command_takes_trust_and_proxy_from_its_environment) {
  const Outgoing outgoing = outgoing_from_environment(Workstation());
  EXPECT_EQ(outgoing.ca_files, std::vector<std::string>{"/own.crt"});
  const auto next_hop = [&](std::string_view url) {
    return route_to(world_, outgoing, parse_web_url(url).value(), context_).value().host;
  };
  EXPECT_EQ(next_hop("https://b.test"), "proxy.test");
  EXPECT_EQ(next_hop("http://b.test"), "b.test");
  EXPECT_EQ(next_hop("https://nas.home"), "nas.home");
}

Task<void> talk_to_many(Client* client, Service service) {
  // Each certificate that is shown makes another service of it.
  for (std::size_t i = 0; i < Client::services_max + 3; ++i) {
    service.authority_pem += '\n';
    EXPECT_EQ(co_await ask(client, service, "/a", {}), "POST hook.test.svc hello");
  }
}

TEST_F(HttpsTest, forgets_whom_it_asked_long_ago) {
  run([](Client* client, Service service) { return talk_to_many(client, std::move(service)); });
}

}  // namespace
}  // namespace tripod::https
