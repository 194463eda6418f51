#include "firmware/apiserver/doors/translate.h"

#include <format>

#include "firmware/apiserver/request/websockets.h"
#include "platform/async/child_scope.h"
#include "platform/async/outbox.h"
#include "platform/base/check.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/json.h"
#include "platform/spdy/session.h"
#include "platform/websocket/frames.h"

namespace tripod::apiserver {

namespace {

using websocket::Opcode;

constexpr std::size_t outbox_bytes_max = 256 * 1024;
constexpr std::size_t status_bytes_max = 64 * 1024;
constexpr std::size_t heartbeat_interval_bytes = 128 * 1024;

constexpr std::string_view commands_by_spdy = "v4.channel.k8s.io";
constexpr std::string_view ports_by_websocket = "SPDY/3.1+portforward.k8s.io";
constexpr std::string_view ports_by_spdy = "portforward.k8s.io";
constexpr std::string_view binary_texts = "binary.k8s.io";
constexpr std::string_view base64_texts = "base64.binary.k8s.io";

constexpr std::size_t ports_max = 100;  // of one request: a channel's number is one byte

/// A WebSocket protocol whose messages begin with the number of a channel.
struct ChannelProtocol {
  std::string_view name;
  bool base64;      // messages are text: a digit, and the bytes in base64
  bool has_status;  // a command ends with a Status; else only a failure is told, as plain text
};
constexpr ChannelProtocol channel_protocols[] = {
    {"v5.channel.k8s.io", false, true},       {"v4.channel.k8s.io", false, true},
    {"v4.base64.channel.k8s.io", true, true}, {"channel.k8s.io", false, false},
    {"base64.channel.k8s.io", true, false},   {"", false, false}};

/// The first that the client offers; null: none is known.
const ChannelProtocol* channel_protocol_of(const http::Headers& asked) {
  const std::string offered = without_token(asked.get("sec-websocket-protocol"));
  for (const std::string_view one : split(offered, ',')) {
    const auto* found = std::ranges::find(channel_protocols, trim(one), &ChannelProtocol::name);
    if (found != std::end(channel_protocols)) return found;
  }
  return nullptr;
}

/// One conversation: what either side says becomes what the other one understands.
class Translator : protected websocket::Sink {
 public:
  ~Translator() override = default;

  Result<> from_client(BytesView data) { return frames_.receive(data); }
  virtual Result<> from_node(BytesView data) = 0;
  /// The node says nothing more.
  virtual void end_of_node() { close(); }
  /// Whether the node listens already.
  virtual Task<Result<>> node_ready() { co_return Result<>{}; }
  /// kubectl gives up after a minute without a pong, but in a slow transfer its pings and their
  /// answers wait behind megabytes. So pongs also go unasked, with the data (RFC 6455, 5.5.3).
  void count_for_heartbeat(std::size_t bytes) {
    bytes_since_heartbeat_ += bytes;
    if (bytes_since_heartbeat_ < heartbeat_interval_bytes || to_client.is_full()) return;
    bytes_since_heartbeat_ = 0;
    on_ping({});
  }

  async::Outbox to_client{outbox_bytes_max};
  async::Outbox to_node{outbox_bytes_max};

 protected:
  void close() {
    if (std::exchange(closed_, true)) return;
    constexpr std::string_view normal("\x03\xe8", 2);  // 1000
    websocket::append_head(to_client.bytes(), Opcode::close, normal.size());
    to_client.bytes() += normal;
    to_client.close();
  }

 private:
  /// A client that does not read gets no more answers; the next ping will do (RFC 6455, 5.5.3).
  void on_ping(BytesView payload) override {
    if (closed_ || to_client.is_full()) return;
    websocket::append_head(to_client.bytes(), Opcode::pong, payload.size());
    to_client.bytes() += payload;
    to_client.notify();
  }
  void on_close() override { close(); }

  websocket::Reader frames_{*this};
  std::size_t bytes_since_heartbeat_ = 0;
  bool closed_ = false;
};

/// SPDY inside WebSocket: the messages' payload, one after the other.
class Ports final : public Translator {
 public:
  Result<> from_node(BytesView data) override {
    websocket::append_head(to_client.bytes(), Opcode::binary, data.size());
    to_client.bytes() += data;
    to_client.notify();
    return {};
  }

 private:
  void on_message(BytesView piece, bool) override {
    to_node.bytes() += piece;
    to_node.notify();
  }
};

/// Pieces of a plain answer, a message each.
class Texts final : public Translator {
 public:
  explicit Texts(bool base64) : base64_(base64) {}
  Result<> from_node(BytesView data) override {
    const std::string text = base64_ ? to_base64(data) : std::string();
    const BytesView payload = base64_ ? BytesView(text) : data;
    websocket::append_head(to_client.bytes(), base64_ ? Opcode::text : Opcode::binary,
                           payload.size());
    to_client.bytes() += payload;
    to_client.notify();
    return {};
  }

 private:
  void on_message(BytesView, bool) override {}  // the client has nothing to say

  bool base64_;
};

/// Channels of messages, and streams of SPDY.
class Channels : public Translator, protected spdy::Sink {
 public:
  explicit Channels(const ChannelProtocol& protocol) : protocol_(protocol) {}

  Result<> from_node(BytesView data) override { return session_.receive(data); }
  void end_of_node() override {
    unaccepted_ = 0;
    accepted_.notify();
    finish();
  }
  Task<Result<>> node_ready() override {
    while (unaccepted_ > 0) CO_TRY(co_await accepted_.wait());
    co_return Result<>{};
  }

 protected:
  /// A piece of a message of the client; never empty.
  virtual void on_channel(std::size_t channel, BytesView data) = 0;
  virtual void finish() { close(); }

  void say(std::size_t channel, BytesView data) {
    const std::string text = protocol_.base64 ? to_base64(data) : std::string();
    if (protocol_.base64) data = text;
    websocket::append_head(to_client.bytes(), protocol_.base64 ? Opcode::text : Opcode::binary,
                           data.size() + 1);
    to_client.bytes() += static_cast<char>(protocol_.base64 ? '0' + channel : channel);
    to_client.bytes() += data;
    to_client.notify();
  }

  const ChannelProtocol& protocol_;
  spdy::Session session_{spdy::Session::Side::client, *this, to_node.bytes()};
  int unaccepted_ = 0;  // streams

 private:
  void on_message(BytesView piece, bool begins) override {
    if (begins) {
      channel_.reset();
      undecoded_.clear();
    }
    if (!channel_ && !piece.empty()) {
      channel_ = static_cast<std::uint8_t>(piece.front() - (protocol_.base64 ? '0' : 0));
      piece.remove_prefix(1);
    }
    Bytes decoded;
    if (protocol_.base64) {
      undecoded_ += piece;
      const std::size_t whole = undecoded_.size() / 4 * 4;
      decoded = from_base64(BytesView(undecoded_).substr(0, whole)).value_or("");
      undecoded_.erase(0, whole);
      piece = decoded;
    }
    if (!piece.empty()) on_channel(*channel_, piece);
    to_node.notify();
  }

  void on_stream(spdy::StreamId, BytesView) override {}  // kubelets open none
  void on_accepted(spdy::StreamId) override {
    if (unaccepted_ > 0) --unaccepted_;
    accepted_.notify();
  }

  std::optional<std::uint8_t> channel_;  // of the message that is coming
  std::string undecoded_;
  async::Signal accepted_;
};

/// One connection to each port. Channel 2n has the data of port n and 2n + 1 its errors; both begin
/// with the port's number, low byte first.
class PortChannels final : public Channels {
 public:
  PortChannels(const ChannelProtocol& protocol, const Query& asked) : Channels(protocol) {
    for (const std::string_view list : asked.all("ports")) {
      for (const std::string_view port : split(list, ','))
        if (const auto number = to_number<std::uint16_t>(port); number && open_ < ports_max)
          open(*number);
    }
    to_node.notify();
    if (open_ == 0) close();
  }

 private:
  void open(std::uint16_t port) {
    const auto stream = [&](std::string type) {
      ++unaccepted_;
      return session_.open({{"streamtype", std::move(type)},
                            {"port", std::to_string(port)},
                            {"requestid", std::to_string(open_)}});
    };
    const spdy::StreamId errors = stream("error");
    session_.end(errors);
    for (const spdy::StreamId id : {stream("data"), errors}) {
      say(streams_.size(), Bytes{static_cast<char>(port), static_cast<char>(port >> 8U)});
      streams_.push_back(id);
    }
    ++open_;
  }

  void on_channel(std::size_t channel, BytesView data) override {
    if (channel < streams_.size() && channel % 2 == 0 && streams_[channel] != 0)
      session_.send(streams_[channel], data);
  }
  void on_data(spdy::StreamId id, BytesView data) override {
    if (const auto found = std::ranges::find(streams_, id); found != streams_.end())
      say(static_cast<std::size_t>(found - streams_.begin()), data);
  }
  void on_end(spdy::StreamId id) override {
    std::ranges::replace(streams_, id, spdy::StreamId{0});
    if (std::ranges::count(streams_, spdy::StreamId{0}) == std::ssize(streams_)) close();
  }

  std::vector<spdy::StreamId> streams_;  // by channel; 0: it has ended
  std::size_t open_ = 0;                 // ports
};

/// Of exec and attach.
class Commands final : public Channels {
 public:
  Commands(const ChannelProtocol& protocol, const Query& asked) : Channels(protocol) {
    // In the order of client-go; the first tells how it ended.
    open(Channel::status, "error", true);
    open(Channel::input, "stdin", asked.flag("stdin"));
    open(Channel::output, "stdout", asked.flag("stdout"));
    open(Channel::errors, "stderr", asked.flag("stderr") && !asked.flag("tty"));
    open(Channel::resize, "resize", asked.flag("tty"));
    to_node.notify();
    // Tells the client that there is a connection, as upstream does.
    say(asked.flag("stdout")                    ? Channel::output
        : streams_[index(Channel::errors)] != 0 ? Channel::errors
                                                : Channel::status,
        {});
  }

 private:
  enum class Channel : std::uint8_t { input, output, errors, status, resize, close = 255 };
  static std::size_t index(Channel channel) { return static_cast<std::size_t>(channel); }

  void open(Channel channel, std::string name, bool wanted) {
    if (!wanted) return;
    streams_[index(channel)] = session_.open({{"streamtype", std::move(name)}});
    ++unaccepted_;
    if (channel != Channel::input && channel != Channel::resize) ++unfinished_;
  }

  void say(Channel channel, BytesView data) { Channels::say(index(channel), data); }

  void on_channel(std::size_t number, BytesView piece) override {
    const auto channel = static_cast<Channel>(number);
    const bool ends = channel == Channel::close && piece.front() == '\0';  // of its input
    if (channel != Channel::input && channel != Channel::resize && !ends) return;
    const spdy::StreamId stream = streams_[ends ? 0 : number];
    if (stream == 0) return;
    if (ends) {
      session_.end(stream);
    } else {
      session_.send(stream, piece);
    }
  }

  void on_data(spdy::StreamId id, BytesView data) override {
    if (id == streams_[index(Channel::output)]) say(Channel::output, data);
    if (id == streams_[index(Channel::errors)]) say(Channel::errors, data);
    if (id == streams_[index(Channel::status)])
      status_ += data.substr(0, status_bytes_max - status_.size());
  }
  void on_end(spdy::StreamId id) override {
    for (const Channel channel : {Channel::output, Channel::errors, Channel::status}) {
      spdy::StreamId& stream = streams_[index(channel)];
      if (stream != id) continue;
      stream = 0;
      if (channel == Channel::status) told_ = true;
      if (--unfinished_ == 0) finish();
    }
  }

  /// The status is the last word, for clients then stop to listen.
  void finish() override {
    if (std::exchange(finished_, true)) return;
    if (status_.empty()) {
      status_ = told_ ? R"({"metadata":{},"status":"Success"})"
                      : R"({"metadata":{},"status":"Failure","reason":"InternalError","code":500,)"
                        R"("message":"Internal error occurred: the connection to the node broke"})";
    }
    if (!protocol_.has_status)
      status_ =
          std::string(json::get_string(json::parse(status_).value_or(json::Value()), "message"));
    if (!status_.empty()) say(Channel::status, status_);
    close();
  }

  std::array<spdy::StreamId, 5> streams_{};  // by channel; 0: none, or it has ended
  int unfinished_ = 0;
  std::string status_;
  bool told_ = false;  // the node ended the stream of the status
  bool finished_ = false;
};

std::pair<std::unique_ptr<Translator>, std::string_view> translator_of(
    Translation translation, const Query& asked, const http::Headers& headers) {
  const ChannelProtocol* channels = channel_protocol_of(headers);
  switch (translation) {
    case Translation::none: break;
    case Translation::commands:
      return {std::make_unique<Commands>(*channels, asked), channels->name};
    case Translation::port_channels:
      return {std::make_unique<PortChannels>(*channels, asked), channels->name};
    case Translation::ports: return {std::make_unique<Ports>(), ports_by_websocket};
    case Translation::bytes: return {std::make_unique<Texts>(false), binary_texts};
    case Translation::base64: return {std::make_unique<Texts>(true), base64_texts};
  }
  CHECK(false, "nothing to translate");
  return {};
}

Task<void> hear_client(Translator* translator, http::Exchange* client) {
  if (!co_await translator->node_ready()) co_return;
  while (true) {
    auto piece = co_await client->read();
    if (!piece || !*piece || !translator->from_client(**piece)) break;
    client->forget_body();
    translator->count_for_heartbeat((*piece)->size());
    if (!co_await translator->to_node.room()) break;
  }
  translator->to_node.close();
}

Task<void> hear_node(Translator* translator, http::Call* node) {
  while (true) {
    auto piece = co_await node->read();
    if (!piece || !*piece || !translator->from_node(**piece)) break;
    if (!co_await translator->to_client.room()) co_return;
    translator->count_for_heartbeat((*piece)->size());
  }
  translator->end_of_node();
}

Task<void> tell_node(Translator* translator, http::Call* node) {
  while (auto bytes = co_await translator->to_node.next()) {
    if (!co_await node->write(std::move(*bytes))) co_return;
  }
}

}  // namespace

Translation translation_of(const http::Headers& asked, bool forwards_ports) {
  if (asked.get("sec-websocket-protocol").contains(ports_by_websocket)) return Translation::ports;
  if (!wants_websocket(asked) || channel_protocol_of(asked) == nullptr) return Translation::none;
  return forwards_ports ? Translation::port_channels : Translation::commands;
}

kube::Outcome<Translation> log_translation_of(const http::Headers& asked) {
  if (lower(asked.get("upgrade")) != "websocket") return Translation::none;
  const std::string_view offered = asked.get("sec-websocket-protocol");
  if (offered.empty()) return Translation::bytes;
  for (std::string_view one : split(offered, ',')) {
    if (trim(one) == binary_texts) return Translation::bytes;
    if (trim(one) == base64_texts) return Translation::base64;
  }
  return std::unexpected(kube::errors::bad_request(
      std::format("no WebSocket protocol of {} is known; there are {} and {}",
                  kube::go_quote(offered), binary_texts, base64_texts)));
}

void ask_for_spdy(Translation translation, http::Headers& headers) {
  http::Headers kept;
  for (const auto& [name, value] : headers) {
    if (!name.starts_with("sec-websocket-") && name != "upgrade") kept.add(name, value);
  }
  kept.add("upgrade", "SPDY/3.1");
  kept.add("x-stream-protocol-version",
           std::string(translation == Translation::commands ? commands_by_spdy : ports_by_spdy));
  headers = std::move(kept);
}

Task<void> translate(Translation translation, const Query* asked, http::Exchange* client,
                     http::Call* node) {
  const auto [translator, protocol] = translator_of(translation, *asked, client->request().headers);
  client->respond(go_on_as_websocket(client->request().headers, protocol));
  async::ChildScope others(co_await async::current_scope());
  others.spawn(hear_client(translator.get(), client));
  others.spawn(hear_node(translator.get(), node));
  others.spawn(tell_node(translator.get(), node));
  while (auto bytes = co_await translator->to_client.next()) {
    if (!co_await client->write(share(std::move(*bytes)))) break;
  }
  client->finish();
  others.cancel();
  co_await others.join();
}

}  // namespace tripod::apiserver
