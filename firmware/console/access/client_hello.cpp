#include "firmware/console/access/client_hello.h"

#include "platform/async/sync.h"

namespace tripod::console {
namespace {

/// Reads the fields of RFC 8446, section 3. Beyond the end, they are empty or zero.
struct TlsFields {
  BytesView rest;

  BytesView bytes(std::size_t count) {
    const BytesView taken = count <= rest.size() ? rest.substr(0, count) : BytesView();
    rest.remove_prefix(std::min(count, rest.size()));
    return taken;
  }
  std::size_t number(std::size_t width) {
    std::size_t value = 0;
    for (const char byte : bytes(width)) value = value << 8U | static_cast<std::uint8_t>(byte);
    return value;
  }
  TlsFields vector(std::size_t length_width) { return {bytes(number(length_width))}; }
};

/// RFC 8446, section 4.1.2.
BytesView server_name_in(TlsFields hello) {
  constexpr std::size_t server_name_extension = 0;
  constexpr std::size_t host_name_type = 0;
  hello.bytes(1 + 3 + 2 + 32);  // type, length, version, random
  hello.vector(1);              // session id
  hello.vector(2);              // cipher suites
  hello.vector(1);              // compression methods
  for (TlsFields extensions = hello.vector(2); !extensions.rest.empty();) {
    const std::size_t type = extensions.number(2);
    TlsFields data = extensions.vector(2);
    if (type != server_name_extension) continue;
    TlsFields names = data.vector(2);
    if (names.number(1) == host_name_type) return names.vector(2).rest;
  }
  return {};
}

class ReplayingStream final : public os::Stream, os::StreamObserver {
 public:
  ReplayingStream(os::Clock& clock, std::unique_ptr<os::Stream> lower)
      : clock_(clock), lower_(std::move(lower)) {}

  Task<Result<ClientHello>> peek(quota::Door* door) {
    const Error crowded{ErrorCode::exhausted, "too many unauthenticated connections"};
    quota::Visitor visitor(*door, lower_->remote().ip, [&] { on_closed(crowded); });
    if (!visitor.arrive()) co_return std::unexpected(crowded);
    lower_->start(*this);
    while (!hello_ && !end_) CO_TRY(co_await arrival_.wait());
    if (end_) co_return std::unexpected(*end_);
    co_return *hello_;
  }

  void start(os::StreamObserver& observer) override {
    observer_ = &observer;
    set_reading(true);
  }
  void set_reading(bool enabled) override {
    if (has_replayed_) return lower_->set_reading(enabled);
    replay_ = enabled ? clock_.call_at(clock_.now(), [this] { replay(); }) : nullptr;
  }
  void write(Bytes data) override { lower_->write(std::move(data)); }
  std::size_t queued_bytes() const override { return lower_->queued_bytes(); }
  void finish() override { lower_->finish(); }
  os::Address remote() const override { return lower_->remote(); }
  os::Address local() const override { return lower_->local(); }

 private:
  void replay() {
    CHECK(observer_ != nullptr && !has_replayed_);
    has_replayed_ = true;
    if (end_) return observer_->on_closed(*end_);
    lower_->set_reading(true);
    observer_->on_data(std::exchange(peeked_, {}));
  }
  void on_data(BytesView data) override {
    if (has_replayed_) return observer_->on_data(data);
    peeked_ += data;
    hello_ = parse_client_hello(peeked_);
    if (!hello_) return;
    lower_->set_reading(false);
    arrival_.notify();
  }
  void on_drained() override {
    if (observer_ != nullptr) observer_->on_drained();
  }
  void on_closed(Error reason) override {
    if (has_replayed_) return observer_->on_closed(std::move(reason));
    end_ = std::move(reason);
    arrival_.notify();
  }

  os::Clock& clock_;
  std::unique_ptr<os::Stream> lower_;
  os::StreamObserver* observer_ = nullptr;
  Bytes peeked_;
  std::optional<ClientHello> hello_;
  std::optional<Error> end_;
  async::Signal arrival_;
  std::unique_ptr<os::Operation> replay_;
  bool has_replayed_ = false;
};

}  // namespace

std::optional<ClientHello> parse_client_hello(BytesView start) {
  constexpr std::size_t header_bytes = 5;
  constexpr std::size_t handshake_record = 22;
  constexpr std::size_t record_bytes_max = 1 << 14;
  if (start.size() < header_bytes) return std::nullopt;
  TlsFields record{start};
  if (record.number(1) != handshake_record) return ClientHello{};
  record.bytes(2);  // version
  const std::size_t length = record.number(2);
  if (length > record_bytes_max) return ClientHello{.is_tls = true};  // for TLS to refuse
  if (record.rest.size() < length) return std::nullopt;
  return ClientHello{true, std::string(server_name_in({record.bytes(length)}))};
}

Task<Result<PeekedStream>> peek_client_hello(os::Clock* clock, quota::Door* door,
                                             std::unique_ptr<os::Stream> lower) {
  auto stream = std::make_unique<ReplayingStream>(*clock, std::move(lower));
  ClientHello hello = CO_TRY(co_await stream->peek(door));
  co_return PeekedStream{std::move(hello), std::move(stream)};
}

}  // namespace tripod::console
