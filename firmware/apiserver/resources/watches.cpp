#include "firmware/apiserver/resources/watches.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/answer/encoding.h"
#include "firmware/apiserver/resources/converted_selection.h"
#include "firmware/apiserver/resources/lists.h"
#include "firmware/apiserver/watch_cache/direct_watch.h"
#include "platform/base/concat.h"
#include "platform/base/shrink.h"

namespace tripod::apiserver {

namespace {

constexpr Duration bookmark_interval = std::chrono::seconds(60);
constexpr Duration last_bookmark_ahead = std::chrono::seconds(2);  // of the end, as upstream

/// Puts events into the form the client asked for.
class Encoder {
 public:
  Encoder(const Call& call, const Backend& backend)
      : call_(call), clock_(backend.world.clock), caches_(backend.caches) {}

  Media media() const { return call_.render.accepted.media; }

  /// The event as another watcher was sent it, who wants the same. Null: there was none.
  SharedBytes find(const WatcherEvent& told) {
    SharedBytes bytes = told.event->find(form_of(told.type));
    columns_sent_ = columns_sent_ || bytes;
    return bytes;
  }
  /// `object` is the event's, converted. Every watcher who wants the same gets these bytes.
  SharedBytes encode(const WatcherEvent& told, const StoredObject& object) {
    const CacheEvent::Form form = form_of(told.type);
    Bytes text;
    append(text, told.type, object);
    if (text.capacity() > text.size() / 4 * 5) shrink(text);  // the quota counts its size
    SharedBytes bytes = share(std::move(text));
    told.event->keep(form, bytes);
    caches_.hold(bytes);
    columns_sent_ = true;
    return bytes;
  }

  void append(Bytes& out, EventType type, const StoredObject& object) {
    if (media() == Media::json && call_.render.accepted.form == Form::object &&
        !call_.row->is_view()) {
      Bytes event =
          concat({R"({"type":")", name_of(type), R"(","object":)", *object.json.read(), "}\n"});
      out = out.empty() ? std::move(event) : std::move(out) + event;
      return;
    }
    auto document = json::parse(*object.json.read());
    CHECK(document.has_value());
    call_.row->to_served(*document);
    append_document(out, name_of(type), std::move(*document));
  }

  void append_bookmark(Bytes& out, etcd::Revision revision, bool initial_end) {
    json::Object metadata;
    metadata["resourceVersion"] = std::to_string(revision);
    if (initial_end) metadata["annotations"] = json::Object{{"k8s.io/initial-events-end", "true"}};
    json::Object object;
    object["kind"] = call_.row->kind.kind;
    object["apiVersion"] = call_.row->kind.group_version().to_string();
    object["metadata"] = std::move(metadata);
    if (call_.render.accepted.form == Form::table) {
      json::Value table =
          render(*call_.row, object, call_.render, !std::exchange(columns_sent_, true));
      json::set(table, {"metadata"}, object["metadata"]);
      append_event(out, media(), "BOOKMARK", table);
      return;
    }
    append_event(out, media(), "BOOKMARK",
                 call_.render.accepted.form == Form::object
                     ? json::Value(std::move(object))
                     : partial_of(object, call_.render.accepted.version));
  }

 private:
  CacheEvent::Form form_of(EventType type) const {
    const RenderOptions& render = call_.render;
    const bool table = render.accepted.form == Form::table;
    std::uint64_t details = static_cast<std::uint64_t>(type);
    const auto add = [&](auto part) { details = details << 3 | static_cast<std::uint64_t>(part); };
    add(media());
    add(render.accepted.form);
    add(render.accepted.version == "v1beta1");
    add(render.include);
    add(table && !columns_sent_);
    if (table) {  // its cells tell ages
      const auto now = clock_.wall_now().time_since_epoch();
      const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(now).count();
      details = details << 40 | static_cast<std::uint64_t>(seconds);
    }
    return {call_.row, details};
  }

  void append_document(Bytes& out, std::string_view type, json::Value document) {
    const bool with_columns = !std::exchange(columns_sent_, true);
    RenderOptions options = call_.render;
    options.now = clock_.wall_now();  // ages are those of the event, not of the request
    append_event(out, media(), type,
                 render(*call_.row, std::move(document), options, with_columns));
  }

  const Call& call_;
  const os::Clock& clock_;
  Caches& caches_;
  bool columns_sent_ = false;
};

/// How a watch begins: what is sent first, and what it follows.
struct Start {
  CacheRef cache;  // or:
  std::shared_ptr<DirectWatch> direct;
  std::shared_ptr<Watcher> watcher;
  std::vector<ObjectRef> initial;
  etcd::Revision revision = 0;
  bool sends_initial = false;
};

// Not inlined, like others below: its frame would be part of one that lives as long as the watch.
[[gnu::noinline]] Task<kube::Outcome<Start>> start_watch(const Backend* backend, const Call* call,
                                                         const ListOptions* options) {
  const bool exact = !options->send_initial_events.value_or(false) && options->revision > 0;
  Start start;
  if (exact && needs_no_cache(*backend, *call, *options)) {
    start.revision = options->revision;
    start.watcher = std::make_shared<Watcher>(RowRef(call->catalog, call->row), options->selection,
                                              start.revision);
    start.direct = backend->caches.watch_directly(*call->catalog, start.watcher, start.revision);
    co_return start;
  }
  start.cache = backend->caches.use(*call->catalog, *call->row,
                                    exact ? options->revision : backend->caches.earlier());
  if (options->resource_version.empty()) {
    CO_TRY(co_await call->wait(backend->caches.catch_up(start.cache)));
  } else {
    // What is sent first has to be as new as a revision that another server handed out. When
    // nothing is, the watcher knows what not to repeat.
    const etcd::Revision needed = exact ? 0 : options->revision;
    CO_TRY(co_await call->wait(backend->caches.wait_for(start.cache, needed)));
  }
  start.revision = exact ? options->revision : start.cache->revision();
  start.sends_initial = options->send_initial_events.value_or(!exact);
  if (start.sends_initial && !skips_unreadable(*call))
    CO_TRY(start.cache->check_readable(options->selection));
  start.watcher = CO_TRY(
      start.cache->watch(RowRef(call->catalog, call->row), options->selection, start.revision));
  if (start.sends_initial) {
    start.cache->each(options->selection, {}, [&](const ObjectRef& object) {
      start.initial.push_back(object);
      return true;
    });
    start.initial = CO_TRY(co_await select(&backend->world.clock, call->row, &options->selection,
                                           std::move(start.initial)));
  }
  co_return start;
}

/// Tells the client why the watch ends, and ends it.
[[gnu::noinline]] Task<Result<>> end_with(http::Exchange* exchange, Media media,
                                          kube::StatusError why) {
  Bytes text;
  append_event(text, media, "ERROR", why.status);
  if (co_await exchange->write(share(std::move(text)))) exchange->finish();
  co_return fail(ErrorCode::closed, std::string(why.message()));
}

/// Some of `objects`, from the one at `first` on, as convert() does.
Task<kube::Outcome<>> convert_some(const Backend* backend, const Call* call,
                                   std::vector<ObjectRef>* objects, std::size_t first) {
  constexpr std::size_t together = 64;
  const auto begin = objects->begin() + static_cast<std::ptrdiff_t>(first);
  const auto end = begin + static_cast<std::ptrdiff_t>(std::min(together, objects->size() - first));
  if (first % together != 0) co_return kube::Outcome<>{};
  std::vector<ObjectRef> some(begin, end);
  CO_TRY(co_await convert(backend, call, &some));
  std::ranges::move(some, begin);
  co_return kube::Outcome<>{};
}

[[gnu::noinline]] Task<Result<>> send_initial(const Backend* backend, const Call* call,
                                              Encoder* encoder, http::Exchange* exchange,
                                              std::vector<ObjectRef> objects) {
  Turns::Turn* turn = call->turn;
  const bool converts = needs_webhook(*call);
  Bytes piece;
  std::size_t work = 0;
  for (std::size_t i = 0; i < objects.size(); ++i) {
    if (converts) {
      if (auto done = co_await convert_some(backend, call, &objects, i); !done)
        co_return co_await end_with(exchange, encoder->media(), std::move(done.error()));
    }
    encoder->append(piece, EventType::added, *objects[i]);
    work += objects[i]->json.size();
    objects[i].reset();
    if (work < turn_bytes) continue;
    work = 0;
    turn->leave();
    CO_TRY(co_await exchange->write(share(std::exchange(piece, {}))));
    CO_TRY(co_await async::sleep_for(backend->world.clock, Duration::zero()));
    CO_TRY(co_await turn->again());
  }
  turn->leave();
  if (piece.empty()) co_return Result<>{};
  co_return co_await exchange->write(share(std::move(piece)));
}

struct Stream {
  const Backend& backend;
  const Call& call;
  CacheRef cache;  // or:
  std::shared_ptr<DirectWatch> direct;
  Encoder encoder;
  http::Exchange* exchange;
  std::shared_ptr<Watcher> watcher;
  MonotonicTime deadline;
  MonotonicTime next_bookmark;
  etcd::Revision last = 0;
  bool bookmarks = false;
  std::unique_ptr<Selection> converted_selection = {};  // which the watcher cannot apply
};

/// Sends what the watcher holds.
[[gnu::noinline]] Task<Result<>> drain(Stream* stream) {
  const bool converts = needs_webhook(stream->call);
  Encoder& encoder = stream->encoder;
  std::size_t work = 0;
  while (!stream->watcher->empty()) {
    WatcherEvent told = stream->watcher->pop();
    stream->last = told.event->object->revision;
    if (const Selection* selection = stream->converted_selection.get()) {
      auto type = co_await converted_event_type(&stream->backend, &stream->call, selection, told);
      if (!type)
        co_return co_await end_with(stream->exchange, encoder.media(), std::move(type.error()));
      if (!*type) continue;
      told.type = **type;
    }
    SharedBytes bytes = encoder.find(told);
    if (!bytes) {
      std::vector<ObjectRef> object{told.event->shown(told.type)};
      kube::Outcome<> done;
      if (converts) done = co_await convert(&stream->backend, &stream->call, &object);
      if (!done)
        co_return co_await end_with(stream->exchange, encoder.media(), std::move(done.error()));
      bytes = encoder.encode(told, *object.front());
    }
    CO_TRY(co_await stream->exchange->write(std::move(bytes)));
    work += told.event->object->json.size();
    if (work < turn_bytes) continue;
    work = 0;
    CO_TRY(co_await async::sleep_for(stream->backend.world.clock, Duration::zero()));
  }
  co_return Result<>{};
}

[[gnu::noinline]] Task<Result<>> send_bookmark(Stream* stream) {
  // Everything up to this revision was offered to the watcher, and is sent.
  const etcd::Revision seen =
      stream->direct ? stream->direct->revision() : stream->cache->revision();
  Bytes text;
  stream->encoder.append_bookmark(text, std::max(stream->last, seen), false);
  co_return co_await stream->exchange->write(share(std::move(text)));
}

/// Whether a bookmark is to be sent now. A direct watch asks etcd first how far it is. It also does
/// so just before it ends: for the next watch etcd reads all changes since the last bookmark.
bool take_bookmark(Stream& stream, MonotonicTime now) {
  if (!stream.bookmarks) return false;
  if (now < stream.next_bookmark) return stream.direct && stream.direct->take_progress();
  stream.next_bookmark = now + bookmark_interval;
  if (!stream.direct) return true;
  if (const MonotonicTime last = stream.deadline - last_bookmark_ahead; now < last)
    stream.next_bookmark = std::min(stream.next_bookmark, last);
  stream.direct->request_progress();
  return false;
}

Task<Result<>> follow(Stream* stream) {
  os::Clock& clock = stream->backend.world.clock;
  while (true) {
    CO_TRY(co_await drain(stream));
    if (!stream->watcher->empty()) continue;
    if (stream->watcher->state() != WatcherState::open) co_return Result<>{};
    const MonotonicTime now = clock.now();
    if (now >= stream->deadline) co_return Result<>{};
    if (take_bookmark(*stream, now)) {
      CO_TRY(co_await send_bookmark(stream));
      continue;
    }
    const MonotonicTime wake =
        stream->bookmarks ? std::min(stream->deadline, stream->next_bookmark) : stream->deadline;
    std::weak_ptr<Watcher> weak = stream->watcher;
    auto timer = clock.call_at(wake, [weak] {
      if (auto watcher = weak.lock()) watcher->changed().notify();
    });
    CO_TRY(co_await stream->watcher->changed().wait());
    // Whoever wrote has its answer first: to tell a thousand watchers takes tens of milliseconds.
    CO_TRY(co_await async::sleep_for(clock, Duration::zero()));
  }
}

/// Answers, and sends what comes before the first event. False: the watch is over already.
[[gnu::noinline]] Task<kube::Outcome<bool>> begin(Stream* stream, Duration timeout) {
  const Backend* backend = &stream->backend;
  const Call* call = &stream->call;
  http::Exchange* exchange = stream->exchange;
  auto options = CO_TRY(parse_list_options(*call->row, call->info));
  if (options.timeout_seconds && *options.timeout_seconds > 0) {
    timeout = std::chrono::seconds(std::min<std::int64_t>(*options.timeout_seconds, 24 * 3600));
  }
  const MonotonicTime begun = backend->world.clock.now();
  if (auto whole = split_converted_selection(*call->row, options.selection))
    stream->converted_selection = std::make_unique<Selection>(std::move(*whole));
  auto start = co_await start_watch(backend, call, &options);
  if (const Selection* selection = stream->converted_selection.get(); selection && start)
    start->initial =
        CO_TRY(co_await select_converted(backend, call, selection, std::move(start->initial)));
  if (!start && start.error().code != 410 && start.error().code != 504)
    co_return std::unexpected(start.error());
  // This board's own components have no other server to go to.
  if (backend->etcd.has_lost_leader() && !exchange->peer().in_process)
    co_return std::unexpected(kube::errors::service_unavailable("etcdserver: no leader"));

  http::ResponseHead head;
  head.headers.add("cache-control", "no-cache, private");
  const Media media = stream->encoder.media();
  head.headers.add("content-type", std::string(media_type_of(media, true)));
  if (!call->row->deprecated.empty())
    head.headers.add("warning", warning_header(call->row->deprecated));
  for (const auto& [name, value] : call->headers) head.headers.add(name, value);
  exchange->respond(std::move(head));
  if (!start) {
    std::ignore = co_await end_with(exchange, media, std::move(start.error()));
    co_return false;
  }
  stream->cache = start->cache;
  stream->direct = start->direct;
  stream->watcher = start->watcher;
  stream->deadline = begun + timeout;
  stream->next_bookmark = begun + bookmark_interval;
  stream->last = start->revision;
  stream->bookmarks = options.bookmarks;
  quota::Holding held(exchange->peer().owner, quota::Resource::bytes);
  held.set(start->initial.size() * sizeof(ObjectRef));  // until the last of them is sent
  if (!co_await send_initial(backend, call, &stream->encoder, exchange, std::move(start->initial)))
    co_return false;
  held.set(0);
  if (!start->sends_initial || !options.bookmarks) co_return true;
  Bytes text;
  stream->encoder.append_bookmark(text, start->revision, true);
  co_return (co_await exchange->write(share(std::move(text)))).has_value();
}

}  // namespace

Task<kube::Outcome<>> watch(const Backend* backend, const Call* call, http::Exchange* exchange,
                            Duration timeout) {
  Stream stream{.backend = *backend,
                .call = *call,
                .encoder = Encoder(*call, *backend),
                .exchange = exchange};
  const bool goes_on = CO_TRY(co_await begin(&stream, timeout));
  if (!goes_on || !co_await follow(&stream)) co_return kube::Outcome<>{};
  if (stream.direct && stream.direct->failure()) {
    std::ignore = co_await end_with(exchange, stream.encoder.media(), *stream.direct->failure());
  } else {
    exchange->finish();
  }
  co_return kube::Outcome<>{};
}

}  // namespace tripod::apiserver
