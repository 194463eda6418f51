#include "firmware/apiserver/answer/reply.h"

#include <format>
#include <optional>

#include "firmware/apiserver/answer/packed_runs.h"
#include "platform/async/sync.h"
#include "platform/http/gzip.h"

namespace tripod::apiserver {

namespace {

constexpr std::size_t compressed_bytes_min = 128 * 1024;  // as upstream
constexpr std::size_t packing_cost_bytes = 96 * 1024;     // while the answer is under way

void pretty_to(std::string& out, const json::Value& value, std::size_t depth) {
  const auto line = [&](std::size_t indent) {
    out += '\n';
    out.append(indent * 2, ' ');
  };
  bool first = true;
  if (const auto* object = value.if_object(); object && !object->empty()) {
    out += '{';
    for (const auto& [key, member] : *object) {
      if (!std::exchange(first, false)) out += ',';
      line(depth + 1);
      json::serialize_string_to(out, key);
      out += ": ";
      pretty_to(out, member, depth + 1);
    }
    line(depth);
    out += '}';
  } else if (const auto* array = value.if_array(); array && !array->empty()) {
    out += '[';
    for (const json::Value& element : *array) {
      if (!std::exchange(first, false)) out += ',';
      line(depth + 1);
      pretty_to(out, element, depth + 1);
    }
    line(depth);
    out += ']';
  } else {
    json::serialize_to(out, value);
  }
}

http::ResponseHead head_of(const Reply& reply) {
  http::ResponseHead head;
  head.status = reply.status;
  constexpr std::string_view caching = "cache-control";
  if (!std::ranges::contains(reply.headers, caching, &http::Headers::Field::first))
    head.headers.add(std::string(caching), "no-cache, private");
  if (!reply.content_type.empty()) head.headers.add("content-type", reply.content_type);
  for (const auto& [name, value] : reply.headers) head.headers.add(name, value);
  return head;
}

/// Long enough to be compressed, and not compressed yet.
bool is_long(const Reply& reply) {
  for (const auto& [name, value] : reply.headers) {
    if (name == "content-encoding") return false;
  }
  std::size_t bytes = reply.body.size() + reply.tail.size();
  for (const ObjectRef& item : reply.items) {
    if (bytes >= compressed_bytes_min) break;
    bytes += item->json.size();
  }
  return bytes >= compressed_bytes_min;
}

/// A body on its way, piece by piece.
class Body {
 public:
  /// `formed`: its pieces take work, not only room.
  Body(os::Clock& clock, http::Exchange& exchange, bool formed, bool compressed, Turns::Turn* turn)
      : clock_(clock), exchange_(exchange), works_(formed || compressed), turn_(turn) {
    if (compressed) gzip_.emplace();
  }

  /// Of one that is compressed: what was packed before, or is short. Goes out with the next piece.
  void add(const http::PackedText& text) { gzip_->add(text, ready_); }
  /// About so much more is to be added.
  void expect(std::size_t bytes) {
    if (ready_.capacity() < bytes) ready_.reserve(std::min(bytes, turn_bytes) / 4 * 5);
  }
  void add(BytesView few) { gzip_->write(few, ready_); }
  std::size_t ready_bytes() const { return ready_.size(); }

  Task<Result<>> send(Bytes piece) {
    if (gzip_) {
      Bytes packed = std::exchange(ready_, {});
      gzip_->write(piece, packed);
      piece = std::move(packed);
    }
    if (turn_) turn_->leave();
    if (!piece.empty()) CO_TRY(co_await exchange_.write(share(std::move(piece))));
    if (!works_) co_return Result<>{};
    CO_TRY(co_await async::sleep_for(clock_, Duration::zero()));  // others' turn
    if (turn_) CO_TRY(co_await turn_->again());
    co_return Result<>{};
  }

  Task<Result<>> finish() {
    Bytes rest = std::move(ready_);
    if (turn_) turn_->leave();
    if (gzip_) gzip_->finish(rest);
    if (!rest.empty()) CO_TRY(co_await exchange_.write(share(std::move(rest))));
    exchange_.finish();
    co_return Result<>{};
  }

 private:
  os::Clock& clock_;
  http::Exchange& exchange_;
  bool works_;
  Turns::Turn* turn_;
  std::optional<http::GzipWriter> gzip_;
  Bytes ready_;  // packed
};

Task<Result<>> send_text(Body* body, BytesView text) {
  for (std::size_t sent = 0; sent < text.size(); sent += turn_bytes)
    CO_TRY(co_await body->send(Bytes(text.substr(sent, turn_bytes))));
  co_return Result<>{};
}

Task<Result<>> send_items(Body* body, Reply* reply) {
  Bytes piece;
  std::size_t work = 0;
  bool first = true;
  for (ObjectRef& item : reply->items) {
    if (piece.empty()) piece.reserve(std::min(turn_bytes, reply->items.size() * item->json.size()));
    if (!std::exchange(first, false)) piece += ',';
    if (reply->item_form) {
      json::serialize_to(piece, reply->item_form(*item));
    } else {
      piece += *item->json.read();
    }
    work += item->json.size();
    item.reset();
    if (work < turn_bytes) continue;
    work = 0;
    CO_TRY(co_await body->send(std::exchange(piece, {})));
  }
  co_return co_await body->send(std::move(piece));
}

/// The whole body: each item with its neighbours, packed once for all answers.
Task<Result<>> send_runs(Body* body, Reply* reply) {
  PackedRuns& runs = *reply->packed;
  runs.begin_answer();
  body->add(reply->body);
  std::vector<ObjectRef>& items = reply->items;
  for (std::size_t next = 0; next < items.size();) {
    auto run = runs.find(items, next);
    const bool is_new = !run;
    if (is_new) run = runs.make(items, next);
    if (!is_new) body->expect(run->text.blocks.size() / run->items.size() * (items.size() - next));
    if (next > 0) body->add(",");
    body->add(run->text);
    const auto sent = items.begin() + static_cast<std::ptrdiff_t>(next);
    std::fill_n(sent, run->items.size(), nullptr);
    next += run->items.size();
    if (is_new || body->ready_bytes() >= turn_bytes) CO_TRY(co_await body->send({}));
  }
  body->add(reply->tail);
  co_return Result<>{};
}

}  // namespace

Reply json_reply(const json::Value& document, int status) {
  Reply reply;
  reply.status = status;
  reply.body = json::serialize(document);
  reply.body += '\n';
  return reply;
}

Reply text_reply(std::string text, int status, std::string content_type) {
  Reply reply;
  reply.status = status;
  reply.content_type = std::move(content_type);
  reply.headers.emplace_back("x-content-type-options", "nosniff");
  reply.body = std::move(text);
  return reply;
}

Reply error_reply(const kube::StatusError& error) {
  Reply reply = json_reply(error.status, error.code);
  reply.headers.emplace_back("x-content-type-options", "nosniff");
  if (const auto seconds = json::get_int(error.status, "details", "retryAfterSeconds")) {
    reply.headers.emplace_back("retry-after", std::to_string(*seconds));
  }
  return reply;
}

std::string warning_header(std::string_view text) {
  std::string quoted = "299 - \"";
  for (char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    const bool is_control = static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
    quoted += is_control ? ' ' : c;  // a client would refuse the whole answer
  }
  return quoted + '"';
}

void add_warning(Reply& reply, std::string_view text) {
  reply.headers.emplace_back("warning", warning_header(text));
}

std::string pretty_print(const json::Value& document) {
  std::string out;
  pretty_to(out, document, 0);
  out += '\n';
  return out;
}

Task<Result<>> send_reply(os::Clock* clock, http::Exchange* exchange, Reply reply,
                          Turns::Turn* turn) {
  http::ResponseHead head = head_of(reply);
  const http::RequestHead& request = exchange->request();
  quota::Holding packing(exchange->peer().owner, quota::Resource::bytes);
  const bool compressed = request.method == "GET" && is_long(reply) && packing.has_room() &&
                          http::accepts_gzip(request.headers.get("accept-encoding"));
  if (compressed) packing.set(packing_cost_bytes);
  if (request.method == "HEAD") {
    exchange->respond(std::move(head));
    exchange->finish();
    co_return Result<>{};
  }
  if (reply.items.empty() && !compressed) {
    Bytes body = std::move(reply.body);
    body += reply.tail;
    if (turn) turn->leave();
    co_return co_await http::send(*exchange, std::move(head), share(std::move(body)));
  }
  if (compressed) {
    head.headers.add("content-encoding", "gzip");
    head.headers.add("vary", "Accept-Encoding");
  }
  exchange->respond(std::move(head));
  Body body(*clock, *exchange, reply.item_form != nullptr, compressed, turn);
  if (compressed && reply.packed && !reply.item_form && !reply.items.empty()) {
    CO_TRY(co_await send_runs(&body, &reply));
  } else {
    CO_TRY(co_await send_text(&body, reply.body));
    CO_TRY(co_await send_items(&body, &reply));
    CO_TRY(co_await send_text(&body, reply.tail));
  }
  co_return co_await body.finish();
}

}  // namespace tripod::apiserver
