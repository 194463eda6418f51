#include "firmware/admin/api/transport.h"

#include "firmware/admin/wait.h"
#include "platform/async/sync.h"

namespace tripod::operations {
namespace {

/// More than a page of a list, so that a page that breaks off is asked for again.
constexpr std::size_t read_ahead_bytes = std::size_t{3} << 20U;
constexpr Duration single_attempt_timeout = std::chrono::seconds(20);
/// A request that waits for several webhooks takes longer.
constexpr Duration repeated_attempt_timeout = std::chrono::minutes(1);

}  // namespace

/// A call whose head and first bytes have been read.
class ApiTransport::Answer final : public http::Call {
 public:
  explicit Answer(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}

  Task<Result<>> receive(http::RequestHead head, Bytes body) {
    call_ = CO_TRY(co_await connection_->open(std::move(head), std::move(body)));
    response_.head = CO_TRY(co_await call_->head());
    while (!is_complete_ && response_.body.size() < read_ahead_bytes) {
      const std::optional<Bytes> piece = CO_TRY(co_await call_->read());
      is_complete_ = !piece;
      response_.body += piece.value_or(Bytes());
    }
    co_return Result<>{};
  }
  Result<> check_has_verdict() const {
    const int status = response_.head.status;
    return status == 429 || status >= 500 ? check_status(response_) : Result<>();
  }

  Task<Result<>> write(Bytes) override { co_return fail(ErrorCode::closed, "the request is sent"); }
  void finish() override {}
  Task<Result<http::ResponseHead>> head() override { co_return response_.head; }
  Task<Result<std::optional<Bytes>>> read() override {
    if (!response_.body.empty()) co_return std::exchange(response_.body, {});
    if (is_complete_) co_return std::nullopt;
    co_return co_await call_->read();
  }
  const http::Headers& trailers() const override { return call_->trailers(); }

 private:
  std::shared_ptr<Connection> connection_;
  std::unique_ptr<http::Call> call_;
  http::Response response_;
  bool is_complete_ = false;
};

ApiTransport::ApiTransport(Session session, Retry retry)
    : session_(std::move(session)), retry_(retry) {
  session_.transports.reset();  // they own this
}

Task<Result<std::unique_ptr<ApiTransport::Answer>>> ApiTransport::attempt(http::RequestHead head,
                                                                          Bytes body) {
  if (!connection_) connection_ = std::make_shared<Connection>(session_);
  const std::shared_ptr<Connection> connection = connection_;
  const Duration timeout =
      retry_ == Retry::never ? single_attempt_timeout : repeated_attempt_timeout;
  // A server that has restarted has forgotten the connection. But a write may have taken effect
  // before the connection broke, so only a caller that accepts repeats gets one.
  const bool may_repeat = head.method == "GET" || retry_ == Retry::until_timeout;
  for (bool may_be_stale = may_repeat && connection->is_connected();; may_be_stale = false) {
    auto answer = std::make_unique<Answer>(connection);
    const Result<> received = co_await async::with_timeout(session_.caller.world.clock, timeout,
                                                           answer->receive(head, body));
    if (received) co_return answer;
    if (received.error() == ErrorCode::cancelled) co_return std::unexpected(received.error());
    connection->retire();
    if (!may_be_stale || received.error() == ErrorCode::timeout || connection != connection_)
      co_return fail(ErrorCode::unavailable, std::format("{}: {}", node::url_of(session_.server),
                                                         received.error().message));
  }
}

Task<Result<std::unique_ptr<http::Call>>> ApiTransport::open(http::RequestHead head,
                                                             std::optional<Bytes> body) {
  CHECK(body.has_value());
  for (Wait wait(session_.caller.world.clock, *session_.console, session_.timeout,
                 std::chrono::seconds(1));
       ;) {
    auto answer = co_await attempt(head, *body);
    const Result<> verdict =
        answer ? (*answer)->check_has_verdict() : std::unexpected(answer.error());
    if (verdict || verdict.error() == ErrorCode::cancelled || retry_ == Retry::never ||
        wait.is_over())
      co_return answer;
    wait.report(verdict.error().message + "; retrying");
    CO_TRY(co_await wait.next());
  }
}

Task<void> ApiTransport::close() {
  if (const auto connection = std::exchange(connection_, nullptr)) co_await connection->close();
}

}  // namespace tripod::operations
