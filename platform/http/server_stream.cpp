#include "platform/http/server_stream.h"

#include "platform/http/charge.h"

namespace tripod::http {
namespace {

constexpr std::size_t stream_cost_bytes = 2048;  // what a stream takes beside its bytes
constexpr std::size_t small_bytes =
    4096;  // an answer of that size is always sent: it may say "too many"

Error over_share() {
  return {ErrorCode::exhausted, "too much is being received and sent for this caller"};
}

bool is_stranger(const Peer& peer) {
  return peer.owner.caller() == quota::Caller::stranger;
}

}  // namespace

void charge_to_user(Exchange& exchange, std::string_view user) {
  if (!is_stranger(exchange.peer())) return;
  // Only a ServerStream has strangers, and each such stream has a Peer of its own.
  quota::Owner& owner = const_cast<Peer&>(exchange.peer()).owner;
  owner = owner.as_user(user);
  exchange.forget_body();  // nothing was read yet; the stream counts anew, for the new owner
}

/// Borrows the stream, which outlives the handler's task and so the exchange.
class ServerStream::ServerExchange final : public Exchange {
 public:
  explicit ServerExchange(ServerStream& stream) : stream_(stream) {}
  ~ServerExchange() override {
    stream_.released_ = true;
    stream_.host_.stream_released(stream_);
  }

  const RequestHead& request() const override { return stream_.request; }
  const Peer& peer() const override { return stream_.peer_; }
  void set_body_limit(std::size_t bytes_max) override { stream_.body_bytes_max_ = bytes_max; }
  void forget_body() override {
    stream_.forgotten_bytes_ = stream_.body_bytes_;
    stream_.recount();
  }

  Task<Result<std::optional<Bytes>>> read() override {
    while (true) {
      if (auto piece = stream_.in.poll()) {
        if (!*piece || !**piece) co_return std::move(*piece);
        const std::size_t bytes = (**piece)->size();
        stream_.body_bytes_ += bytes;
        stream_.host_.stream_consumed(stream_, bytes);
        if (stream_.body_bytes_ > stream_.body_bytes_max_) {
          co_return fail(ErrorCode::too_large,
                         std::format("request body above {} bytes", stream_.body_bytes_max_));
        }
        co_return std::move(*piece);
      }
      stream_.host_.stream_awaits_body(stream_);
      CO_TRY(co_await stream_.in.readable());
    }
  }

  void respond(ResponseHead head) override {
    CHECK(!stream_.response, "respond() twice");
    stream_.response.emplace(std::move(head));
    stream_.host_.stream_output(stream_);
  }

  Task<Result<>> write(SharedBytes data) override {
    CHECK(stream_.response, "write() before respond()");
    if (stream_.out.error()) co_return std::unexpected(*stream_.out.error());
    if (stream_.bodiless()) co_return Result<>{};
    if (!admit(data ? data->size() : 0)) co_return std::unexpected(over_share());
    stream_.out.push(std::move(data));
    stream_.recount();
    stream_.host_.stream_output(stream_);
    while (stream_.out.size() > stream_.limits_.stream_queue_bytes_max && !stream_.out.error()) {
      CO_TRY(co_await stream_.out.writable());
    }
    if (stream_.out.error()) co_return std::unexpected(*stream_.out.error());
    co_return Result<>{};
  }

  void finish(Headers trailers) override {
    CHECK(stream_.response, "finish() before respond()");
    if (stream_.refused_) return;
    stream_.out.finish(std::move(trailers));
    stream_.host_.stream_output(stream_);
  }

 private:
  /// False: there is no room for more of this answer. One that has not begun yet becomes a 429.
  bool admit(std::size_t bytes) {
    if (stream_.refused_) return false;
    if (bytes <= small_bytes || stream_.held_->take(0)) return true;
    if (stream_.submitted) return false;
    stream_.refused_ = true;
    stream_.out.clear();
    stream_.response.emplace(ResponseHead{429, {{"retry-after", "1"}, {"content-length", "0"}}});
    stream_.out.finish();
    stream_.host_.stream_output(stream_);
    return false;
  }

  ServerStream& stream_;
};

ServerStream::ServerStream(Host& host, os::Executor& executor, const Peer& peer,
                           const Limits& limits)
    : in(0),
      out(limits.stream_queue_bytes_max / 2),
      host_(host),
      own_peer_(is_stranger(peer) ? std::make_unique<Peer>(peer) : nullptr),
      peer_(own_peer_ ? *own_peer_ : peer),
      limits_(limits),
      held_(std::in_place, peer.owner, quota::Resource::bytes),
      body_bytes_max_(limits.body_bytes_max),
      scope_(executor) {}

bool ServerStream::take_head(std::size_t bytes) {
  ends_ = request.headers.has("content-length");
  if (!held_->take(stream_cost_bytes + bytes)) {
    forget_head();
    return false;
  }
  head_bytes_ = bytes;
  return true;
}

void ServerStream::forget_head() {
  request.headers = {};
  request.path = {};
  request.query = {};
  head_bytes_ = 0;
}

void ServerStream::take_body(BytesView data) {
  if (in.error()) return;
  if (!held_->take(0)) {
    in.clear();
    in.fail(over_share());
  } else {
    in.append(data);
  }
  recount();
}

void ServerStream::recount() {
  const std::size_t read = released_ ? 0 : body_bytes_ - forgotten_bytes_;
  if (held_->owner() != peer_.owner) held_.emplace(peer_.owner, quota::Resource::bytes);
  held_->set(stream_cost_bytes + head_bytes_ + read + in.size() + out.size());
}

std::size_t ServerStream::owed_bytes() const {
  if (is_patient()) return 0;
  if (out.size() > 0) return std::min(out.size(), limits_.pace_bytes_min);
  if (sent) return limits_.pace_bytes_min;  // the rest of a request that has its answer
  const bool messages = body_bytes_max_ == std::numeric_limits<std::size_t>::max();
  const bool uploads = started_ && !released_ && !in.finished() && !in.error() && in.size() == 0;
  return uploads && !messages ? limits_.pace_bytes_min : 0;
}

bool ServerStream::is_stalled(MonotonicTime now) {
  recount();
  const std::size_t owed = owed_bytes();
  if (owed == 0) {
    owing_since_.reset();
    return false;
  }
  if (owing_since_ && now - *owing_since_ < limits_.pace_interval) return false;
  const std::uint64_t progress = in.gone() + out.gone() + discarded_bytes;
  const bool slow = owing_since_ && progress < progress_wanted_;
  owing_since_ = now;
  progress_wanted_ = progress + owed;
  if (slow) peer_.owner.refused(quota::Resource::bytes, quota::Reason::slow);
  return slow;
}

void ServerStream::start(Handler& handler) {
  CHECK(!started_);
  started_ = true;
  scope_.spawn(handler.handle(std::make_unique<ServerExchange>(*this)));
  scope_.when_idle([this] {
    CHECK(released_, "a handler kept its exchange");
    rested_ = true;
    host_.stream_at_rest(*this);
  });
}

void ServerStream::lose(Error reason) {
  in.fail(reason);
  out.fail(std::move(reason));
  scope_.cancel();
}

bool ServerStream::bodiless() const {
  return request.method == "HEAD" ||
         (response && (response->status == 204 || response->status == 304));
}

}  // namespace tripod::http
