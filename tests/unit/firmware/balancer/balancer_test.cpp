#include "firmware/balancer/balancer.h"

#include <gtest/gtest.h>

#include <format>
#include <map>

#include "platform/async/sync.h"
#include "platform/linux/machine.h"

namespace tripod::balancer {
namespace {

using async::sleep_for;

struct Recorder final : os::StreamObserver {
  void on_data(BytesView data) override {
    received += data;
    changed.notify();
  }
  void on_drained() override {}
  void on_closed(Error reason) override {
    closed = reason;
    changed.notify();
  }
  Bytes received;
  std::optional<Error> closed;
  async::Signal changed;
};

/// A server that greets with its name, echoes, and half-closes after its client did.
class EchoServer {
 public:
  EchoServer(os::World world, std::string name) : world_(world), name_(std::move(name)) { open(0); }

  void open(std::uint16_t port) {
    auto listener = world_.network.listen({"127.0.0.1", port}, [this](auto stream) {
      auto session = std::make_unique<Session>();
      session->stream = std::move(stream);
      session->stream->start(*session);
      session->stream->write(name_);
      sessions_.push_back(std::move(session));
    });
    EXPECT_TRUE(listener.has_value()) << listener.error().message;
    listener_ = std::move(*listener);
    address_ = listener_->address();
  }
  /// As a killed process: nobody listens, all connections break.
  void die() {
    listener_.reset();
    sessions_.clear();
  }
  os::Address address() const { return address_; }
  std::size_t clients() const { return sessions_.size(); }

 private:
  struct Session final : os::StreamObserver {
    void on_data(BytesView data) override { stream->write(Bytes(data)); }
    void on_drained() override {}
    void on_closed(Error) override { stream->finish(); }
    std::unique_ptr<os::Stream> stream;
  };

  os::World world_;
  std::string name_;
  os::Address address_;
  std::unique_ptr<os::Listener> listener_;
  std::vector<std::unique_ptr<Session>> sessions_;
};

/// A client of the balancer; its stream dies before its recorder.
struct Client {
  Recorder recorder;
  std::unique_ptr<os::Stream> stream;
};

class BalancerTest : public testing::Test {
 public:
  BalancerTest() {
    options_.health_check_interval = Milliseconds(5);
    options_.health_check_timeout = Milliseconds(50);
    options_.drain_timeout = Milliseconds(200);
    for (std::string name : {"a", "b"}) {
      servers_.push_back(std::make_unique<EchoServer>(world_, name));
      options_.backends.push_back(servers_.back()->address());
      ready_[servers_.back()->address()] = true;
    }
    options_.listen = {"127.0.0.1", 0};
    // A free port: after the servers have theirs, or one of them might get the same.
    options_.listen.port = (*world_.network.listen(options_.listen, [](auto) {}))->address().port;
  }

  /// Whether the test said so.
  Balancer::Probe probe() {
    return [this](os::Address backend) { return answer(&ready_, backend); };
  }
  static Task<Result<>> answer(std::map<os::Address, bool>* ready, os::Address backend) {
    if ((*ready)[backend]) co_return Result<>{};
    co_return fail(ErrorCode::unavailable, "not ready");
  }

  /// Runs `story` with a started balancer, then stops that.
  using Story = Task<void> (*)(BalancerTest*);
  static Task<void> play(BalancerTest* test, Story story) {
    EXPECT_TRUE(test->balancer_->start().has_value());
    for (std::size_t i = 0; i < test->servers_.size(); ++i) co_await test->until_up(i, true);
    co_await story(test);
    co_await test->balancer_->stop();
  }
  void run(Story story) {
    ledger_.emplace(limits_);
    balancer_ = std::make_unique<Balancer>(options_, probe(), world_, machine_->relay(), registry_,
                                           *ledger_);
    Scope scope(machine_->loop());
    scope.spawn(play(this, story));
    scope.when_idle([this] { machine_->loop().stop(); });
    machine_->loop().run();
  }

  Task<void> until_up(std::size_t backend, bool up) {
    while (balancer_->backends().up(backend) != up) {
      co_await sleep_for(world_.clock, Milliseconds(1));
    }
  }
  /// A client that has heard from its backend, or was turned away.
  Task<std::unique_ptr<Client>> client() {
    auto made = std::make_unique<Client>();
    auto stream = co_await async::connect(world_.network, options_.listen);
    EXPECT_TRUE(stream.has_value()) << stream.error().message;
    made->stream = std::move(*stream);
    made->stream->start(made->recorder);
    while (made->recorder.received.empty() && !made->recorder.closed) {
      co_await made->recorder.changed.wait();
    }
    co_return made;
  }
  double value(const std::string& series) {
    std::string text = registry_.expose();
    std::size_t at = text.find("\n" + series + " ");
    EXPECT_NE(at, std::string::npos) << series << " is not in\n" << text;
    return std::strtod(text.c_str() + at + series.size() + 2, nullptr);
  }
  std::string of_backend(std::string_view name, std::size_t backend) {
    return std::format("tripod_balancer_{}{{backend=\"{}\"}}", name,
                       options_.backends[backend].to_string());
  }

  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
  os::World world_ = machine_->world();
  metrics::Registry registry_;
  quota::Limits limits_;
  std::optional<quota::Ledger> ledger_;
  Options options_;
  std::map<os::Address, bool> ready_;
  std::vector<std::unique_ptr<EchoServer>> servers_;
  std::unique_ptr<Balancer> balancer_;
};

TEST_F(BalancerTest, spreads_clients_and_counts_their_bytes_while_they_are_there) {
  run([](BalancerTest* t) -> Task<void> {
    auto one = co_await t->client();
    auto two = co_await t->client();
    EXPECT_NE(one->recorder.received, two->recorder.received);
    one->stream->write("hello");
    while (one->recorder.received.size() < 6) co_await one->recorder.changed.wait();
    std::size_t backend = one->recorder.received.starts_with("a") ? 0 : 1;
    EXPECT_EQ(t->value(t->of_backend("received_bytes_total", backend)), 5);
    EXPECT_EQ(t->value(t->of_backend("sent_bytes_total", backend)), 6);
    EXPECT_EQ(t->value(t->of_backend("connections", backend)), 1);
    EXPECT_EQ(t->value(t->of_backend("sessions_total", 0)), 1);
    EXPECT_EQ(t->value(t->of_backend("sessions_total", 1)), 1);
  });
}

TEST_F(BalancerTest, megabytes_pass_whole_with_half_close) {
  run([](BalancerTest* t) -> Task<void> {
    auto client = co_await t->client();
    Bytes much;
    for (int i = 0; i < 500; ++i) much += Bytes(10'000, static_cast<char>('a' + i % 26));
    std::string greeting = client->recorder.received;
    client->stream->write(much);
    client->stream->finish();
    while (!client->recorder.closed) co_await client->recorder.changed.wait();
    EXPECT_TRUE(*client->recorder.closed == ErrorCode::closed);
    EXPECT_TRUE(client->recorder.received == greeting + much);
  });
}

TEST_F(BalancerTest, failed_connect_tries_the_next_backend_for_the_same_client) {
  options_.health.fall = 1000;  // probes do not save anyone here
  run([](BalancerTest* t) -> Task<void> {
    t->servers_[0]->die();
    for (int i = 0; i < 3; ++i) {
      auto client = co_await t->client();
      EXPECT_EQ(client->recorder.received, "b");
    }
    EXPECT_GE(t->value(t->of_backend("connect_failures_total", 0)), 1);
    EXPECT_EQ(t->value("tripod_balancer_rejected_total"), 0);
  });
}

TEST_F(BalancerTest, unready_backend_gets_no_clients_until_it_is_ready_again) {
  run([](BalancerTest* t) -> Task<void> {
    t->ready_[t->servers_[1]->address()] = false;
    co_await t->until_up(1, false);
    EXPECT_EQ(t->value(t->of_backend("backend_up", 1)), 0);
    for (int i = 0; i < 4; ++i) EXPECT_EQ((co_await t->client())->recorder.received, "a");
    t->ready_[t->servers_[1]->address()] = true;
    co_await t->until_up(1, true);
    EXPECT_EQ(t->value(t->of_backend("backend_up", 1)), 1);
    auto one = co_await t->client();
    auto two = co_await t->client();
    EXPECT_NE(one->recorder.received, two->recorder.received);
  });
}

TEST_F(BalancerTest, clients_of_a_backend_that_died_are_told_at_once) {
  run([](BalancerTest* t) -> Task<void> {
    auto client = co_await t->client();
    for (auto& server : t->servers_) {
      if (client->recorder.received != (server == t->servers_[0] ? "a" : "b")) continue;
      server->die();
    }
    while (!client->recorder.closed) co_await client->recorder.changed.wait();
    EXPECT_EQ((co_await t->client())->recorder.received.size(), 1U) << "the other one serves";
  });
}

TEST_F(BalancerTest, without_any_backend_clients_are_turned_away) {
  run([](BalancerTest* t) -> Task<void> {
    for (auto& server : t->servers_) server->die();
    auto client = co_await t->client();
    EXPECT_TRUE(client->recorder.closed.has_value());
    EXPECT_EQ(t->value("tripod_balancer_rejected_total"), 1);
  });
}

TEST_F(BalancerTest, connections_are_bounded) {
  limits_.set(quota::Resource::passages, quota::Caller::stranger, {2, 2});
  run([](BalancerTest* t) -> Task<void> {
    auto one = co_await t->client();
    auto two = co_await t->client();
    for (Client* client : {one.get(), two.get()}) {
      client->stream->write("!");
      while (client->recorder.received.size() < 2) co_await client->recorder.changed.wait();
    }
    auto three = co_await t->client();
    EXPECT_TRUE(three->recorder.received.empty());
    EXPECT_TRUE(three->recorder.closed.has_value());
    one->stream.reset();
    while (t->servers_[0]->clients() == 0) co_await sleep_for(t->world_.clock, Milliseconds(1));
    co_await sleep_for(t->world_.clock, Milliseconds(20));
    auto four = co_await t->client();
    EXPECT_EQ(four->recorder.received.size(), 1U);
  });
}

TEST_F(BalancerTest, a_client_that_says_nothing_makes_room) {
  limits_.set(quota::Resource::passages, quota::Caller::stranger, {2, 2});
  run([](BalancerTest* t) -> Task<void> {
    auto silent = co_await t->client();
    auto talker = co_await t->client();
    talker->stream->write("!");
    while (talker->recorder.received.size() < 2) co_await talker->recorder.changed.wait();
    auto third = co_await t->client();
    EXPECT_EQ(third->recorder.received.size(), 1U);
    EXPECT_TRUE(silent->recorder.closed.has_value());
    EXPECT_FALSE(talker->recorder.closed.has_value());
  });
}

TEST_F(BalancerTest, stop_lets_clients_finish_then_breaks_those_that_stay) {
  options_.drain_timeout = Milliseconds(300);
  run([](BalancerTest* t) -> Task<void> {
    auto quick = co_await t->client();
    auto slow = co_await t->client();
    Scope stopping(t->world_.executor);
    stopping.spawn(t->balancer_->stop());
    co_await sleep_for(t->world_.clock, Milliseconds(20));
    auto late = co_await async::connect(t->world_.network, t->options_.listen);
    EXPECT_FALSE(late.has_value());
    quick->stream->write("!");
    quick->stream->finish();
    while (!quick->recorder.closed) co_await quick->recorder.changed.wait();
    EXPECT_EQ(quick->recorder.received.substr(1), "!");
    EXPECT_FALSE(slow->recorder.closed.has_value());
    co_await stopping.join();
    while (!slow->recorder.closed) co_await slow->recorder.changed.wait();
  });
}

TEST_F(BalancerTest, clients_of_an_address_that_goes_are_told_when_their_requests_have_ended) {
  run([](BalancerTest* t) -> Task<void> {
    os::Address shared{"127.0.0.9", t->options_.listen.port};
    EXPECT_FALSE(co_await t->balancer_->is_answered(shared));
    EXPECT_TRUE(t->balancer_->open_at(shared).has_value());
    EXPECT_TRUE(t->balancer_->open_at(shared).has_value()) << "it is open already";
    EXPECT_TRUE(co_await t->balancer_->is_answered(shared));
    auto other = co_await t->client();
    std::swap(t->options_.listen, shared);
    auto client = co_await t->client();
    std::swap(t->options_.listen, shared);
    co_await t->balancer_->close_at({shared}, std::chrono::seconds(10));
    EXPECT_FALSE(client->recorder.closed.has_value());
    t->balancer_->end_at({shared});
    while (!client->recorder.closed) co_await client->recorder.changed.wait();
    EXPECT_FALSE(other->recorder.closed.has_value());
    EXPECT_FALSE(co_await t->balancer_->is_answered(shared));
    EXPECT_TRUE((co_await t->client())->recorder.closed == std::nullopt);
  });
}

TEST_F(BalancerTest, what_others_hear_of_a_backend_counts) {
  options_.health_check_interval = std::chrono::minutes(10);
  run([](BalancerTest* t) -> Task<void> {
    const os::Address silent = t->servers_[0]->address();
    const Result<> nothing = fail(ErrorCode::timeout, "no answer");
    t->balancer_->heard(silent, nothing);
    EXPECT_TRUE(t->balancer_->backends().up(0)) << "once is no silence";
    t->balancer_->heard(silent, nothing);
    EXPECT_FALSE(t->balancer_->backends().up(0));
    for (int i = 0; i < 3; ++i) EXPECT_EQ((co_await t->client())->recorder.received, "b");
    co_return;
  });
}

TEST_F(BalancerTest, servers_come_and_go) {
  run([](BalancerTest* t) -> Task<void> {
    t->balancer_->follow({t->servers_[1]->address()});
    for (int i = 0; i < 3; ++i) EXPECT_EQ((co_await t->client())->recorder.received, "b");
    EXPECT_EQ(t->value(t->of_backend("backend_up", 0)), 0);
    t->balancer_->follow({t->servers_[0]->address()});
    co_await t->until_up(0, true);
    EXPECT_EQ((co_await t->client())->recorder.received, "a");
  });
}

}  // namespace
}  // namespace tripod::balancer
