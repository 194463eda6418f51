// The error of a connection attempt that times out names the step that did not finish.

#include <gtest/gtest.h>

#include "platform/http/network_transport.h"
#include "tests/unit/platform/http/support.h"

namespace tripod::http {
namespace {

enum class ConnectStep : std::uint8_t { dns, tcp, tls };

/// Never answers in one step.
class StalledNetwork final : public os::Network {
 public:
  StalledNetwork(test::QueueExecutor& executor, ConnectStep stalled)
      : network_(executor), stalled_(stalled) {}

  Result<std::unique_ptr<os::Listener>> listen(const os::Address& address, Accept accept) override {
    return network_.listen(address, std::move(accept));
  }
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override {
    if (stalled_ == ConnectStep::tcp) return std::make_unique<os::Operation>();
    return network_.connect(address, std::move(done));
  }
  std::unique_ptr<os::Operation> resolve(const std::string& /*host*/, Resolved done) override {
    if (stalled_ == ConnectStep::dns) return std::make_unique<os::Operation>();
    return network_.resolve("192.0.2.1", std::move(done));
  }

 private:
  test::MemoryNetwork network_;
  ConnectStep stalled_;
};

Task<Result<std::unique_ptr<os::Stream>>> stalled_handshake(std::unique_ptr<os::Stream> stream) {
  async::Oneshot<void> never;
  CO_TRY(co_await never);
  co_return std::move(stream);
}

Task<void> store_open_error(NetworkTransport* transport, std::string* message) {
  const auto call = co_await transport->open({"GET", "/", {}, {}, {}}, Bytes());
  if (!call && call.error() == ErrorCode::timeout) *message = call.error().message;
  co_await transport->drain();
}

std::string timeout_message(ConnectStep stalled) {
  test::QueueExecutor executor;
  test::ManualClock clock(executor);
  StalledNetwork network(executor, stalled);
  const auto listener = network.listen({"192.0.2.1", 443}, [](auto) {});
  NetworkTransport transport(executor, clock, network,
                             {.host = "registry.test", .port = 443, .tls = stalled_handshake});
  std::string message;
  Scope scope(executor);
  scope.spawn(store_open_error(&transport, &message));
  clock.advance(std::chrono::seconds(6));
  return message;
}

TEST(ConnectTimeoutTest, names_the_step) {
  EXPECT_EQ(timeout_message(ConnectStep::dns),
            "DNS lookup of registry.test: timed out after 5000ms");
  EXPECT_EQ(timeout_message(ConnectStep::tcp),
            "connecting to registry.test:443: timed out after 5000ms");
  EXPECT_EQ(timeout_message(ConnectStep::tls),
            "TLS with registry.test:443: timed out after 5000ms");
}

}  // namespace
}  // namespace tripod::http
