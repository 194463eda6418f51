#include "firmware/kubelet/doors/streams.h"

#include "firmware/kubelet/doors/spdy_peer.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/json.h"

namespace tripod::kubelet {
namespace {

constexpr std::string_view commands = "v4.channel.k8s.io";
constexpr std::string_view ports = "portforward.k8s.io";

std::string_view find(const spdy::Headers& headers, std::string_view name) {
  for (const auto& [key, value] : headers) {
    if (key == name) return value;
  }
  return {};
}

/// What the last stream says of a command that has ended.
std::string status_of(int code) {
  if (code == 0) return R"({"metadata":{},"status":"Success"})";
  return std::format(
      R"({{"metadata":{{}},"status":"Failure","message":"command terminated with non-zero exit )"
      R"(code: exit status {0}","reason":"NonZeroExitCode","details":{{"causes":[)"
      R"({{"reason":"ExitCode","message":"{0}"}}]}}}})",
      code);
}

/// One client at one program.
class Command final : public SpdyPeer, public os::ProgramObserver {
 public:
  Command(http::Exchange& exchange, const Query& query, BeginProgram begin, bool tells_code)
      : SpdyPeer(exchange), begin_(std::move(begin)), tells_code_(tells_code) {
    const bool tty = kubelet::find(query, "tty") == "1";
    wanted_ = 1 + (kubelet::find(query, "input") == "1" ? 1U : 0U) +
              (kubelet::find(query, "output") == "1" ? 1U : 0U) +
              (kubelet::find(query, "error") == "1" && !tty ? 1U : 0U);
  }

 private:
  void refuse(std::string_view why) {
    std::string message;
    json::serialize_string_to(message, why);
    say(errors_,
        std::format(R"({{"metadata":{{}},"status":"Failure","message":{},"code":500}})", message));
    finish();
  }

  void on_open(spdy::StreamId id, const spdy::Headers& headers) override {
    const std::string_view type = find(headers, "streamtype");
    if (type == "error") errors_ = id;
    if (type == "stdin") stdin_ = id;
    if (type == "stdout") stdout_ = id;
    if (type == "stderr") stderr_ = id;
    if (type == "resize") {
      resize_ = id;
    } else if (--wanted_ == 0) {
      auto begun = begin_(*this);
      if (!begun) return refuse(begun.error().message);
      program_ = std::move(*begun);
      if (columns_ > 0) program_->resize(columns_, rows_);
      if (!early_.empty()) program_->write(std::exchange(early_, {}));
      if (input_ended_) program_->end_input();
    }
  }

  void on_data(spdy::StreamId id, BytesView data) override {
    if (id == resize_) return resize(data);
    if (id != stdin_) return;
    if (program_) {
      program_->write(data);
    } else {
      early_ += data;
    }
  }

  void on_end(spdy::StreamId id) override {
    if (id == stdin_ && !std::exchange(input_ended_, true) && program_) program_->end_input();
  }

  /// {"Width":80,"Height":24}
  void resize(BytesView text) {
    const auto size = json::parse(text);
    if (!size) return;
    columns_ = static_cast<unsigned short>(json::get_int(*size, "Width").value_or(80));
    rows_ = static_cast<unsigned short>(json::get_int(*size, "Height").value_or(24));
    if (program_) program_->resize(columns_, rows_);
  }

  bool is_full() const override {
    return program_ ? program_->is_full() : early_.size() > early_bytes_max;
  }
  void on_taken() override { take_more(); }

  void on_output(bool errors, BytesView data) override {
    first_output_ += data.substr(0, first_output_bytes_max - first_output_.size());
    const spdy::StreamId to = errors ? stderr_ : stdout_;
    if (to != 0) say(to, data);
    if (has_much_to_say() && program_) program_->set_reading(false);
  }
  void on_sent() override {
    if (program_) program_->set_reading(true);
  }

  void on_ended(int code) override {
    if (program_ && !program_->was_started())
      return refuse("failed to start exec: " + to_utf8(trim(first_output_)));
    say(errors_, status_of(tells_code_ ? code : 0));
    finish();
  }
  void finish() {
    for (const spdy::StreamId id : {stdout_, stderr_, errors_}) {
      if (id != 0) end(id);
    }
    hang_up();
  }

  static constexpr std::size_t early_bytes_max = 256 * 1024;
  static constexpr std::size_t first_output_bytes_max = 1024;
  BeginProgram begin_;
  Bytes first_output_;  // the runtime's error, if it cannot start the program
  bool tells_code_;
  std::unique_ptr<os::Program> program_;  // once the client has opened its streams
  Bytes early_;                           // before
  std::size_t wanted_ = 0;
  spdy::StreamId errors_ = 0;
  spdy::StreamId stdin_ = 0;
  spdy::StreamId stdout_ = 0;
  spdy::StreamId stderr_ = 0;
  spdy::StreamId resize_ = 0;
  unsigned short columns_ = 0;
  unsigned short rows_ = 0;
  bool input_ended_ = false;
};

/// Pairs of streams, one for data and one for what went wrong, each pair a connection.
class Forward final : public SpdyPeer {
 public:
  Forward(http::Exchange& exchange, os::Network& network) : SpdyPeer(exchange), network_(network) {}

 private:
  struct Connection final : os::StreamObserver {
    void on_data(BytesView data) override {
      forward->say(id, data);
      if (forward->has_much_to_say()) stream->set_reading(false);
    }
    void on_drained() override { forward->take_more(); }
    void on_closed(Error) override { forward->close(*this); }

    Forward* forward = nullptr;
    spdy::StreamId id = 0;
    spdy::StreamId errors = 0;
    bool ended = false;
    Bytes early;  // before it was connected
    bool early_end = false;
    std::unique_ptr<os::Operation> connecting;
    std::unique_ptr<os::Operation> connecting_v6;
    std::unique_ptr<os::Stream> stream;
  };

  void on_open(spdy::StreamId id, const spdy::Headers& headers) override {
    const std::string request(find(headers, "requestid"));
    if (find(headers, "streamtype") == "error") {
      errors_[request] = id;
      return;
    }
    const auto port = to_number<std::uint16_t>(find(headers, "port")).value_or(0);
    auto& made = connections_[id];
    made = std::make_unique<Connection>();
    made->forward = this;
    made->id = id;
    made->errors = errors_[request];
    made->connecting =
        network_.connect({"127.0.0.1", port}, [this, to = made.get(), port](auto v4) {
          if (v4) return connected(*to, port, std::move(v4));
          to->connecting_v6 =
              network_.connect({"::1", port}, [this, to, port, why = v4.error()](auto v6) {
                connected(*to, port, v6 ? std::move(v6) : std::unexpected(why));
              });
        });
  }

  void connected(Connection& connection, std::uint16_t port,
                 Result<std::unique_ptr<os::Stream>> stream) {
    if (!stream) {
      say(connection.errors, std::format("failed to connect to localhost:{} inside the pod: {}",
                                         port, stream.error().message));
      return close(connection);
    }
    connection.stream = std::move(*stream);
    connection.stream->start(connection);
    if (!connection.early.empty()) connection.stream->write(std::exchange(connection.early, {}));
    if (connection.early_end) connection.stream->finish();
  }

  void close(Connection& connection) {
    if (std::exchange(connection.ended, true)) return;
    end(connection.id);
    if (connection.errors != 0) end(connection.errors);
    take_more();
  }

  Connection* find_connection(spdy::StreamId id) {
    const auto found = connections_.find(id);
    return found == connections_.end() ? nullptr : found->second.get();
  }

  void on_data(spdy::StreamId id, BytesView data) override {
    Connection* to = find_connection(id);
    if (to == nullptr || to->ended) return;
    if (to->stream) {
      to->stream->write(Bytes(data));
    } else {
      to->early += data;
    }
  }

  void on_end(spdy::StreamId id) override {
    Connection* to = find_connection(id);
    if (to == nullptr) return;
    to->early_end = true;
    if (to->stream) to->stream->finish();
  }

  bool is_full() const override {
    return std::ranges::any_of(connections_, [](const auto& entry) {
      const Connection& one = *entry.second;
      return !one.ended && (one.early.size() > queue_bytes_max ||
                            (one.stream && one.stream->queued_bytes() > queue_bytes_max));
    });
  }
  void on_sent() override {
    std::erase_if(connections_,
                  [](const auto& entry) { return entry.second->ended && entry.second->early_end; });
    for (const auto& [id, one] : connections_) {
      if (one->stream && !one->ended) one->stream->set_reading(true);
    }
  }

  static constexpr std::size_t queue_bytes_max = 256 * 1024;
  os::Network& network_;
  std::map<std::string, spdy::StreamId, std::less<>> errors_;  // by request
  std::map<spdy::StreamId, std::unique_ptr<Connection>> connections_;
};

}  // namespace

std::string_view find(const Query& query, std::string_view name) {
  for (const auto& [key, value] : query) {
    if (key == name) return value;
  }
  return {};
}

std::vector<std::string> find_all(const Query& query, std::string_view name) {
  std::vector<std::string> values;
  for (const auto& [key, value] : query) {
    if (key == name) values.push_back(value);
  }
  return values;
}

Task<void> serve_program(http::Exchange* exchange, Query query, BeginProgram begin,
                         bool tells_code) {
  Command client(*exchange, query, std::move(begin), tells_code);
  co_await client.serve(std::string(commands));
}

Task<void> serve_port_forward(http::Exchange* exchange, os::Network* network) {
  Forward client(*exchange, *network);
  co_await client.serve(std::string(ports));
}

}  // namespace tripod::kubelet
