#include "firmware/apiserver/watch_cache/cache.h"

#include <algorithm>
#include <format>
#include <limits>
#include <ranges>

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/protocol/faults.h"
#include "platform/base/concat.h"

namespace tripod::apiserver {

namespace {

constexpr std::int64_t page_size = 100;  // what is read in one turn of the loop
constexpr Duration retry_interval = std::chrono::milliseconds(250);
constexpr etcd::Revision never = std::numeric_limits<etcd::Revision>::max();

metrics::Labels labels_of(const Resource& row) {
  return {{"group", std::string(row.kind.group)}, {"resource", std::string(row.plural)}};
}

std::size_t memory_of(const StoredObject& object) {
  return object.cost_bytes() + LabelIndex::cost_bytes(object);
}

ObjectRef compressed(const StoredObject& object) {
  auto copy = std::make_shared<StoredObject>(object);
  copy->json.compress();
  return copy;
}

}  // namespace

Cache::Cache(RowRef row, CacheGround ground)
    : row_(std::move(row)),
      ground_(ground),
      log_(ground.world.log, "apiserver.cache"),
      watchers_(*row_),
      events_total_(ground.metrics.counter(
          "apiserver_watch_cache_events_received_total",
          "Counter of events received in watch cache broken by resource type.", labels_of(*row_))),
      decode_errors_total_(ground.metrics.counter(
          "apiserver_storage_decode_errors_total",
          "Number of stored object decode errors split by object type", labels_of(*row_))) {}

Cache::~Cache() {
  CHECK(!watch_);
  ground_.recent.forget(past_);
}

std::string_view Cache::suffix_of(BytesView key) const {
  return key.substr(row_->storage_prefix.size());
}

Task<void> Cache::begin(std::shared_ptr<Cache> cache, etcd::Revision since) {
  auto& scope = co_await async::current_scope();
  Feed& feed = cache->ground_.feed;
  while (!scope.cancelled() && !cache->retired_) {
    if (feed.revision() == 0) {
      (void)co_await feed.wait(1);
      continue;
    }
    auto listed = co_await cache->list(since);
    if (listed && co_await cache->join()) break;
    if (!listed) {
      cache->log_.debug("listing failed", LogField("resource", cache->row_->plural),
                        LogField("error", listed.error().message()));
      if (since == 0) co_await async::sleep_for(cache->ground_.world.clock, retry_interval);
    }
    since = 0;
  }
  feed.wake();  // those who wait for this cache
}

Task<kube::Outcome<>> Cache::list(etcd::Revision at) {
  Objects objects;
  LabelIndex by_label;
  std::size_t bytes = 0;
  unreadable_.clear();
  report_unreadable();
  etcd::RangeRequest request;
  request.key = Bytes(row_->storage_prefix);
  request.range_end = prefix_end(row_->storage_prefix);
  request.limit = page_size;
  request.revision = at;
  while (true) {
    auto page = co_await ground_.etcd.range(request);
    if (!page) co_return std::unexpected(from_etcd(page.error(), row_->group_resource(), "list"));
    if (request.revision == 0) request.revision = page->header.revision;
    for (const etcd::KeyValue& kv : page->kvs) {
      if (ObjectRef object = read(kv)) {
        bytes += memory_of(*object);
        by_label.add(objects.emplace(suffix_of(kv.key), std::move(object)).first);
      }
      // Compressing a whole page at once would block the loop for too long.
      if (row_->cached_compressed) co_await async::sleep_for(ground_.world.clock, Duration::zero());
    }
    if (!page->more || page->kvs.empty()) break;
    request.key = page->kvs.back().key + '\0';
    co_await async::sleep_for(ground_.world.clock, Duration::zero());
  }
  objects_.swap(objects);  // places in it stay good
  by_label_ = std::move(by_label);
  bytes_ = bytes;
  if (observer_) observer_->on_load(objects_);
  reached_ = changed_ = past_.complete_after = request.revision;
  co_return kube::Outcome<>{};
}

Task<std::optional<bool>> Cache::matches_etcd() {
  if (!ready() || !unreadable_.empty()) co_return std::nullopt;
  const auto digest_of = [](std::string_view key, etcd::Revision revision) {
    return fnv1a(key, fnv1a(std::to_string(revision)));
  };
  std::uint64_t difference = 0;
  for (const auto& [key, object] : objects_) difference += digest_of(key, object->revision);
  etcd::RangeRequest request;
  request.key = Bytes(row_->storage_prefix);
  request.range_end = prefix_end(row_->storage_prefix);
  request.limit = page_size;
  request.revision = revision();
  request.keys_only = request.serializable = true;
  while (true) {
    const auto page = co_await ground_.etcd.range(request);
    if (!page) co_return std::nullopt;
    for (const etcd::KeyValue& kv : page->kvs)
      difference -= digest_of(suffix_of(kv.key), kv.mod_revision);
    if (!page->more || page->kvs.empty()) co_return difference == 0;
    request.key = page->kvs.back().key + '\0';
    if (!co_await async::sleep_for(ground_.world.clock, Duration::zero())) co_return std::nullopt;
  }
}

/// Follows etcd by a watch of its own until the feed is no further. False: that was in vain.
Task<bool> Cache::join() {
  if (try_join()) co_return true;
  etcd::WatchCreateRequest request;
  request.key = Bytes(row_->storage_prefix);
  request.range_end = prefix_end(row_->storage_prefix);
  request.start_revision = reached_ + 1;
  watch_lost_ = false;
  watch_ = ground_.etcd.watch(std::move(request), *this);
  bool waited = true;
  while (waited && !ready() && !watch_lost_) {
    watch_->request_progress();
    waited = (co_await ground_.feed.wait(never)).has_value();
  }
  watch_.reset();
  co_return ready();
}

bool Cache::try_join() {
  const etcd::Revision fed = ground_.feed.revision();
  if (fed > 0 && reached_ >= fed && !retired_) joined_ = reached_;
  return ready();
}

void Cache::on_events(etcd::Revision revision, const std::vector<etcd::Event>& events) {
  if (ready()) return;  // the feed brings them
  for (const etcd::Event& event : events) {
    if (event.kv.mod_revision > reached_) apply(event);
  }
  reached_ = std::max(reached_, revision);
  if (try_join()) {
    ground_.feed.wake();
  } else {
    watch_->request_progress();
  }
}

void Cache::on_cancelled(etcd::Revision /*compact_revision*/, grpc::Status /*status*/) {
  watch_lost_ = true;
  ground_.feed.wake();
}

void Cache::on_event(const etcd::Event& event) {
  if (ready() && event.kv.mod_revision > joined_) apply(event);
}

void Cache::stop() {
  joined_ = 0;
  end_watchers();
  ground_.recent.forget(past_);
}

void Cache::retire() {
  retired_ = true;
  log_.set_fault(protocol::faults::undecodable_object, "", row_->storage_prefix);
  stop();
}

/// Null when the value is no object of this kind: it is skipped, counted, and said once.
ObjectRef Cache::read(const etcd::KeyValue& stored) {
  const std::string suffix(suffix_of(stored.key));
  auto object = decode_object(ground_.codec, *row_, stored);
  if (object) {
    if (unreadable_.erase(suffix) > 0) report_unreadable();
    return row_->cached_compressed ? compressed(**object) : std::move(*object);
  }
  if (!retired_) decode_errors_total_.add();
  if (unreadable_.insert(suffix).second && unreadable_.size() <= unreadable_said_max) {
    log_.error("a value in etcd is skipped, for it is no object that can be served",
               LogField("key", stored.key), LogField("error", object.error().message));
  }
  report_unreadable();
  return nullptr;
}

void Cache::report_unreadable() const {
  if (retired_) return;
  const std::string prefix(row_->storage_prefix);
  log_.set_fault(protocol::faults::undecodable_object,
                 unreadable_.empty() ? "" : prefix + *unreadable_.begin(), prefix);
}

void Cache::apply(const etcd::Event& event) {
  if (!retired_) events_total_.add();  // Caches::adopt() may have removed the series.
  const std::string suffix(suffix_of(event.kv.key));
  const auto known = objects_.find(suffix);
  ObjectRef previous = known == objects_.end() ? nullptr : known->second;
  ObjectRef object;
  if (event.type == etcd::EventType::remove) {
    if (unreadable_.erase(suffix) > 0) report_unreadable();
  } else {
    object = read(event.kv);
  }
  if (previous) bytes_ -= memory_of(*previous);
  if (object) bytes_ += memory_of(*object);
  if (!object && !previous) return;
  if (observer_) observer_->on_change(object.get(), previous.get());
  changed_ = event.kv.mod_revision;
  EventType type = previous ? EventType::modified : EventType::added;
  const bool keeps_labels = object && previous && object->labels == previous->labels;
  if (previous && !keeps_labels) by_label_.remove(known);
  if (object) {
    const auto place = objects_.insert_or_assign(known, suffix, object);
    if (!keeps_labels) by_label_.add(place);
  } else {  // what cannot be read is not shown, as in list(): what was there before is gone
    objects_.erase(known);
    object = at_revision(*previous, event.kv.mod_revision);
    type = EventType::deleted;
  }
  const EventRef told = std::make_shared<CacheEvent>(type, std::move(object), std::move(previous));
  ground_.recent.push(past_, told, ground_.world.clock.now());
  watchers_.offer(told);
}

ObjectRef Cache::find(std::string_view name_space, std::string_view name) const {
  if (!ready()) return nullptr;
  const auto at =
      objects_.find(row_->namespaced ? concat({name_space, "/", name}) : std::string(name));
  return at == objects_.end() ? nullptr : at->second;
}

kube::Outcome<> Cache::check_readable(const Selection& selection) const {
  for (const std::string& suffix : unreadable_) {
    if (selection.may_have_key(*row_, suffix))
      return std::unexpected(unreadable_list(*row_, std::string(row_->storage_prefix) + suffix));
  }
  return {};
}

kube::Outcome<std::shared_ptr<Watcher>> Cache::watch(RowRef row, Selection selection,
                                                     etcd::Revision from) {
  if (from < past_.complete_after) {
    return std::unexpected(kube::errors::expired(
        std::format("too old resource version: {} ({})", from, past_.complete_after)));
  }
  auto watcher = std::make_shared<Watcher>(std::move(row), std::move(selection), from);
  ground_.recent.after(past_, from, [&](const EventRef& event) { watcher->offer(event); });
  watchers_.add(watcher);
  return watcher;
}

}  // namespace tripod::apiserver
