#include "firmware/migration/transfer/exec.h"

#include <format>

#include "firmware/admin/api/connection.h"
#include "firmware/kube/client/resource.h"
#include "platform/async/child_scope.h"
#include "platform/async/outbox.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/websocket/frames.h"

namespace tripod::operations {
namespace {

constexpr std::string_view exec_protocol_v5 = "v5.channel.k8s.io";
constexpr std::string_view exec_protocol_v4 = "v4.channel.k8s.io";
constexpr std::chrono::seconds exec_ping_interval{5};
constexpr std::size_t exec_text_bytes_max = 4096;
constexpr std::size_t exec_status_bytes_max = 64 * 1024;
constexpr std::size_t exec_unsent_bytes_max = 32 * 1024;

/// The first byte of each message.
enum class ExecChannel : std::uint8_t { input, output, errors, status, close = 255 };

std::unexpected<Error> exec_connection_failed(const Error& error) {
  if (error == ErrorCode::cancelled) return std::unexpected(error);
  return fail(ErrorCode::unavailable, "the connection to the pod failed: " + error.message);
}

void append_keeping_tail(std::string& text, BytesView more, std::size_t bytes_max) {
  text += more;
  if (text.size() > bytes_max) text.erase(0, text.size() - bytes_max);
}

Result<int> exit_code_in_status(const json::Value& status) {
  if (json::get_string(status, "status") == "Success") return 0;
  for (const json::Value& cause : json::items_of(status, "details", "causes")) {
    const auto code = to_number<int>(json::get_string(cause, "message"));
    if (code && json::get_string(cause, "reason") == "ExitCode") return *code;
  }
  return fail(ErrorCode::unavailable, std::string(json::get_string(status, "message")));
}

http::RequestHead exec_request_head(const ExecRequest& request, const std::string& key) {
  std::string query =
      std::format("container={}&stdin={}&stdout=true&stderr=true",
                  http::percent_encode(request.container), request.input != nullptr);
  for (const std::string& word : request.command) query += "&command=" + http::percent_encode(word);
  return {.method = "GET",
          .path = kube::path_of(kube::resources::pods, request.name_space, request.pod, "exec"),
          .query = std::move(query),
          .headers = {{"upgrade", "websocket"},
                      {"sec-websocket-version", "13"},
                      {"sec-websocket-key", key},
                      {"sec-websocket-protocol",
                       std::format("{},{}", exec_protocol_v5, exec_protocol_v4)}}};
}

class ExecStream final : private websocket::Sink {
 public:
  ExecStream(os::World world, ExecRequest request) : world_(world), request_(std::move(request)) {}

  Task<Result<ExecResult>> run(Connection* connection) {
    const Result<> upgraded = co_await async::with_timeout(
        world_.clock, request_.inactivity_timeout, upgrade(connection));
    if (!upgraded && upgraded.error() == ErrorCode::timeout)
      co_return exec_connection_failed(upgraded.error());
    CO_TRY(upgraded);
    async::ChildScope tasks(co_await async::current_scope());
    moved_at_ = world_.clock.now();
    silent_since_ = moved_at_;
    tasks.spawn(end_on_error(receive()));
    tasks.spawn(end_on_error(watch_inactivity()));
    if (request_.input) tasks.spawn(end_on_error(send_input()));
    tasks.spawn(write_frames());
    const Result<int> exit_code = co_await exit_code_;
    tasks.cancel();
    co_await tasks.join();
    result_.exit_code = CO_TRY(exit_code);
    co_return std::move(result_);
  }

 private:
  Task<Result<>> upgrade(Connection* connection) {
    Bytes nonce(16, '\0');
    world_.entropy.fill(std::as_writable_bytes(std::span(nonce)));
    const std::string key = to_base64(nonce);
    auto call = co_await connection->open(exec_request_head(request_, key), std::nullopt);
    if (!call) co_return exec_connection_failed(call.error());
    call_ = std::move(*call);
    const auto head = co_await call_->head();
    if (!head) co_return exec_connection_failed(head.error());
    if (head->status >= 300) {
      const http::Response refusal = CO_TRY(co_await read_response(call_.get(), *head));
      const Error error = check_status(refusal).error();
      co_return head->status >= 500 ? exec_connection_failed(error) : wrap("exec", error);
    }
    const std::string_view protocol = head->headers.get("sec-websocket-protocol");
    result_.can_close_input = protocol == exec_protocol_v5;
    const bool suffices =
        result_.can_close_input || (protocol == exec_protocol_v4 && !request_.closes_input);
    if (head->status != 101 || !suffices ||
        head->headers.get("sec-websocket-accept") != websocket::accept_key(key))
      co_return fail(ErrorCode::unsupported,
                     "the API server, or a proxy before it, does not offer exec over WebSocket");
    co_return Result<>{};
  }

  Task<void> end_on_error(Task<Result<>> task) {
    const Result<> outcome = co_await std::move(task);
    if (!outcome) exit_code_.fail(outcome.error());
  }

  /// The Status follows all output.
  Task<Result<>> receive() {
    websocket::Reader frames(*this, websocket::Sender::server);
    while (!is_closed_) {
      auto piece = co_await call_->read();
      if (!piece) co_return exec_connection_failed(piece.error());
      const Bytes data = std::move(*piece).value_or(Bytes());
      if (data.empty()) break;
      output_.reserve(data.size());
      if (const Result<> read = frames.receive(data); !read)
        co_return exec_connection_failed(read.error());
      if (!output_.empty()) CO_TRY(co_await deliver_output());
      if (status_.empty()) continue;
      if (const auto status = json::parse(status_)) {
        exit_code_.set(exit_code_in_status(*status));
        co_return Result<>{};
      }
    }
    co_return exec_connection_failed({ErrorCode::closed, "it closed before the command ended"});
  }

  Task<Result<>> deliver_output() {
    Bytes piece = std::exchange(output_, {});
    silent_since_.reset();
    if (request_.output) {
      CO_TRY(co_await request_.output(std::move(piece)));
    } else {
      append_keeping_tail(result_.output, piece, exec_text_bytes_max);
    }
    moved_at_ = world_.clock.now();
    silent_since_ = moved_at_;
    co_return Result<>{};
  }

  Task<Result<>> send_input() {
    constexpr auto channel = static_cast<char>(ExecChannel::input);
    while (true) {
      const Bytes piece = CO_TRY(co_await request_.input());
      if (piece.empty()) break;
      CO_TRY(co_await unsent_.room());
      send(websocket::Opcode::binary, channel + piece);
      moved_at_ = world_.clock.now();
    }
    if (request_.closes_input)
      send(websocket::Opcode::binary, Bytes{static_cast<char>(ExecChannel::close), channel});
    co_return Result<>{};
  }

  /// A failed write ends nothing: the command may have exited, and its Status says more.
  Task<void> write_frames() {
    while (auto bytes = co_await unsent_.next()) {
      if (!co_await call_->write(std::move(*bytes))) co_return;
    }
  }

  /// The pings keep proxies from closing the connection. Their answers come from the API server,
  /// and so prove nothing about the node.
  Task<Result<>> watch_inactivity() {
    const std::chrono::seconds limit = request_.inactivity_timeout;
    while (!silent_since_ || world_.clock.now() - *silent_since_ < limit) {
      if (silent_since_ && request_.check_stall)
        CO_TRY(request_.check_stall(world_.clock.now() - moved_at_));
      CO_TRY(co_await async::sleep_for(world_.clock, std::min(limit, exec_ping_interval)));
      if (!unsent_.is_full()) send(websocket::Opcode::ping, {});
    }
    co_return exec_connection_failed(
        {ErrorCode::timeout, std::format("nothing came for {} s", limit.count())});
  }

  void send(websocket::Opcode opcode, BytesView payload) {
    websocket::Mask mask{};
    world_.entropy.fill(std::as_writable_bytes(std::span(mask)));
    websocket::append_masked(unsent_.bytes(), opcode, payload, mask);
    unsent_.notify();
  }

  void on_message(BytesView piece, bool begins) override {
    silent_since_ = world_.clock.now();
    if (begins) channel_.reset();
    if (!channel_ && !piece.empty()) {
      channel_ = static_cast<ExecChannel>(piece.front());
      piece.remove_prefix(1);
    }
    if (channel_ == ExecChannel::output) output_ += piece;
    if (channel_ == ExecChannel::status) append_keeping_tail(status_, piece, exec_status_bytes_max);
    if (channel_ == ExecChannel::errors) {
      append_keeping_tail(result_.errors, piece, exec_text_bytes_max);
      std::erase(result_.errors, '\0');
    }
  }
  void on_ping(BytesView payload) override {
    if (!unsent_.is_full()) send(websocket::Opcode::pong, payload);
  }
  void on_close() override { is_closed_ = true; }

  os::World world_;
  ExecRequest request_;
  std::unique_ptr<http::Call> call_;
  async::Outbox unsent_{exec_unsent_bytes_max};
  std::optional<ExecChannel> channel_;         // of the message that is arriving
  std::optional<MonotonicTime> silent_since_;  // none while the caller is slow to take output
  MonotonicTime moved_at_;
  Bytes output_;
  std::string status_;
  bool is_closed_ = false;
  async::Oneshot<int> exit_code_;
  ExecResult result_;
};

}  // namespace

Task<Result<ExecResult>> exec_in_pod(Session session, ExecRequest request) {
  const os::World world = session.caller.world;
  tls::Options options = session.caller.context->options();
  options.alpn = {"http/1.1"};  // HTTP/2 has no upgrades
  session.caller.context =
      CO_TRY(tls::Context::open(tls::Context::Side::client, std::move(options), world.entropy));
  Connection connection(session, slow_connect_timeout);
  ExecStream stream(world, std::move(request));
  Result<ExecResult> result = co_await stream.run(&connection);
  co_await connection.close();
  co_return result;
}

}  // namespace tripod::operations
