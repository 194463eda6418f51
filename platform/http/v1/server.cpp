#include "platform/http/v1/server.h"

#include "platform/base/text.h"
#include "platform/http/v1/format.h"

namespace tripod::http::v1 {
namespace {

constexpr std::size_t waiting_bytes_max = 4 * 1024;    // pipelined requests, which nobody counts
constexpr std::size_t incoming_bytes_max = 64 * 1024;  // of a body that nobody has read yet

std::optional<std::uint64_t> content_length(const Headers& headers) {
  return to_number<std::uint64_t>(headers.get("content-length"));
}

}  // namespace

ServerSession::ServerSession(ProtocolHost& host, os::Executor& executor, Handler& handler,
                             const Peer& peer, const Limits& limits)
    : host_(host),
      executor_(executor),
      handler_(handler),
      peer_(peer),
      limits_(limits),
      parser_(Parser::Kind::request, *this, limits) {}

ServerSession::~ServerSession() {
  CHECK(at_rest());
}

void ServerSession::receive(BytesView data) {
  if (switched_) return receive_raw(data);
  if (close_ && (!stream_ || request_ended_)) return;
  const std::size_t taken = stream_ && request_ended_ ? 0 : feed(data);
  waiting_ += data.substr(taken);
}

void ServerSession::receive_raw(BytesView data) {
  if (stream_ && !stream_->released()) stream_->take_body(data);
}

void ServerSession::switch_protocols() {
  switched_ = true;
  keep_alive_ = false;
  if (stream_->in.finished()) stream_->in.reopen();
  if (waiting_at_ < waiting_.size()) receive_raw(BytesView(waiting_).substr(waiting_at_));
  waiting_ = {};
  waiting_at_ = 0;
}

std::size_t ServerSession::feed(BytesView data) {
  const std::size_t all = data.size();
  while (!data.empty() && !ended_ && !mute_) {
    if (switched_) {
      receive_raw(data);
      break;
    }
    if (stream_ && request_ended_) return all - data.size();
    auto taken = parser_.parse(data);
    if (std::exchange(start_pending_, false) && stream_) {
      if (!has_room_) {
        refuse(429, {ErrorCode::exhausted, "the caller has its share"});
        break;
      }
      stream_->start(handler_);
    }
    if (!taken) {
      refuse(taken.error() == ErrorCode::too_large ? 431 : 400,
             {ErrorCode::invalid, "malformed request"});
      break;
    }
    data.remove_prefix(*taken);
  }
  return all;
}

void ServerSession::refuse(int status, Error reason) {
  close_ = true;
  if (!stream_ || !stream_->submitted) early_ += closing_response(status);
  if (stream_) {
    mute_ = true;
    stream_->lose(std::move(reason));
  }
  host_.output_ready();
}

bool ServerSession::on_head() {
  CHECK(!stream_);
  ++requests_;
  stream_ = std::make_unique<ServerStream>(*this, executor_, peer_, limits_);
  stream_->request = std::move(parser_.request());
  has_room_ = stream_->take_head(parser_.head_bytes());
  first_ = false;
  request_ended_ = false;
  response_ended_ = false;
  lingers_ = false;
  keep_alive_ = parser_.at_least_1_1() && parser_.keep_alive();
  start_pending_ = true;
  return false;
}

void ServerSession::on_body(BytesView data) {
  if (stream_ && !stream_->released()) stream_->take_body(data);
}

void ServerSession::on_end(Headers trailers) {
  request_ended_ = true;
  if (stream_ && !stream_->in.error()) stream_->in.finish(std::move(trailers));
}

bool ServerSession::wants_data() const {
  if (waiting_.size() - waiting_at_ > waiting_bytes_max) return false;
  return !stream_ || stream_->in.size() <= incoming_bytes_max;
}

Phase ServerSession::phase() const {
  // A body without haste, such as an image on its way to a slow card, takes as long as it takes.
  const bool unhurried = stream_ && stream_->is_patient();
  if (stream_) return request_ended_ || stream_->response || unhurried ? Phase::busy : Phase::body;
  return first_ || parser_.inside_head() ? Phase::head : Phase::idle;
}

void ServerSession::drain() {
  if (stream_) {
    keep_alive_ = false;
  } else {
    close_ = true;
  }
  host_.output_ready();
}

void ServerSession::timed_out() {
  if (stream_ && !request_ended_) {
    return refuse(408, {ErrorCode::timeout, "the rest of the request did not come"});
  }
  close_ = true;
  if (parser_.inside_head()) early_ += closing_response(408);
  host_.output_ready();
}

void ServerSession::connection_lost(Error reason) {
  ended_ = true;
  mute_ = true;
  if (stream_) {
    stream_->lose(std::move(reason));
    if (stream_->at_rest()) stream_.reset();
  }
  host_.output_ready();
}

void ServerSession::produce(Bytes& out, std::size_t bytes_max) {
  if (ended_) return;
  out += std::exchange(early_, {});
  if (stream_ && stream_->response && !mute_ && !response_ended_) {
    if (!stream_->submitted) produce_head(out);
    produce_body(out, bytes_max);
    if (stream_->out.ended()) produce_end(out);
  }
  if (close_ && (!stream_ || mute_ || response_ended_)) ended_ = true;
  advance();
}

void ServerSession::produce_head(Bytes& out) {
  ResponseHead& head = *stream_->response;
  stream_->submitted = true;
  append_status_line(out, head.status);
  append_fields(out, head.headers);
  if (switched_) {
    framing_ = Framing::until_close;
    append_field(out, "connection", "Upgrade");
    out += "\r\n";
    return;
  }
  const auto length = content_length(head.headers);
  if (stream_->bodiless()) {
    framing_ = Framing::none;
  } else if (length) {
    framing_ = Framing::length;
    body_left_ = *length;
  } else if (stream_->out.finished() && stream_->out.trailers().size() == 0) {
    framing_ = Framing::length;
    body_left_ = stream_->out.size();
    append_field(out, "content-length", std::to_string(body_left_));
  } else if (parser_.at_least_1_1()) {
    framing_ = Framing::chunked;
    append_field(out, "transfer-encoding", "chunked");
  } else {
    framing_ = Framing::until_close;
    keep_alive_ = false;
  }
  if (!request_ended_) keep_alive_ = false;  // the rest of the request may be long
  // A refused certificate can be replaced only in a new handshake.
  if (stream_->response->status == 401 && (peer_.certificate || peer_.has_untrusted_certificate))
    keep_alive_ = false;
  if (!keep_alive_) append_field(out, "connection", "close");
  out += "\r\n";
}

void ServerSession::produce_body(Bytes& out, std::size_t bytes_max) {
  BodyQueue& body = stream_->out;
  std::size_t bytes = std::min(body.size(), bytes_max);
  if (bytes == 0) return;
  switch (framing_) {
    case Framing::none: body.clear(); break;
    case Framing::chunked:
      out += std::format("{:x}\r\n", bytes);
      body.take(bytes, out);
      out += "\r\n";
      break;
    case Framing::until_close: body.take(bytes, out); break;
    case Framing::length:
      bytes = static_cast<std::size_t>(std::min<std::uint64_t>(bytes, body_left_));
      body.take(bytes, out);
      body_left_ -= bytes;
      if (body_left_ == 0 && body.size() > 0) {  // more than was announced
        body.clear();
        keep_alive_ = false;
      }
      break;
  }
}

void ServerSession::produce_end(Bytes& out) {
  response_ended_ = true;
  lingers_ = switched_ || stream_->is_patient();
  if (framing_ == Framing::chunked) {
    out += "0\r\n";
    append_fields(out, stream_->out.trailers());
    out += "\r\n";
  }
  if (framing_ == Framing::length && body_left_ > 0) keep_alive_ = false;
  if (!keep_alive_) close_ = true;
}

void ServerSession::advance() {
  if (!stream_ || !stream_->at_rest() || start_pending_) return;
  const bool over = mute_ || ended_ || (response_ended_ && (request_ended_ || close_));
  if (!over) return;
  stream_.reset();
  if (mute_ || ended_ || close_) return;
  // Hundreds of requests may wait: what is behind the next one is not copied for it.
  Bytes waiting = std::exchange(waiting_, {});
  std::size_t at = std::exchange(waiting_at_, 0);
  at += feed(BytesView(waiting).substr(at));
  if (at == waiting.size()) return;
  waiting_ = std::move(waiting);
  waiting_at_ = at;
}

void ServerSession::stream_output(ServerStream& stream) {
  if (!switched_ && stream.response && stream.response->status == 101) switch_protocols();
  host_.output_ready();
}

void ServerSession::stream_consumed(ServerStream&, std::size_t) {
  if (stream_->in.size() <= incoming_bytes_max) host_.output_ready();
}

void ServerSession::stream_awaits_body(ServerStream& stream) {
  if (stream.response || request_ended_ || stream.request.headers.get("expect") != "100-continue") {
    return;
  }
  stream.request.headers.set("expect", "");
  early_ += "HTTP/1.1 100 Continue\r\n\r\n";
  host_.output_ready();
}

void ServerSession::stream_released(ServerStream& stream) {
  stream.in.clear();
  stream.forget_head();
  stream.recount();
  if (!stream.out.finished()) {  // what was promised does not come
    mute_ = true;
    close_ = true;
  }
  host_.output_ready();
}

void ServerSession::stream_at_rest(ServerStream&) {
  advance();
  host_.output_ready();
}

}  // namespace tripod::http::v1
