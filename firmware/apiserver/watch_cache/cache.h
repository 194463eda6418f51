#pragma once
// The watch cache of one kind: all objects under one storage prefix in key order, whatever versions
// they are served in. Begins with a list, closes the gap to the server's shared watch (feed.h), and
// is kept current by that. Answers lists and watches without touching etcd; a consistent read waits
// until the cache has reached the ReadIndex revision.
//
// Made and fed by Caches (caches.h). Loop thread only.

#include <map>
#include <memory>
#include <set>
#include <string>

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/apiserver/watch_cache/feed.h"
#include "firmware/apiserver/watch_cache/label_index.h"
#include "firmware/apiserver/watch_cache/recent_events.h"
#include "firmware/apiserver/watch_cache/watchers.h"
#include "platform/base/metrics.h"

namespace tripod::apiserver {

class CacheObserver;

/// What the caches of one server share. Outlives them.
struct CacheGround {
  const Codec& codec;
  etcd::Client& etcd;
  os::World world;
  metrics::Registry& metrics;
  Feed& feed;
  RecentEvents& recent;
};

class Cache final : private etcd::WatchObserver {
 public:
  using Objects = LabelIndex::Objects;  // by key behind the prefix: "default/web"

  /// `row` is the one whose form is stored.
  Cache(RowRef row, CacheGround ground);
  ~Cache() override;

  /// Lists as of the revision `since` (0, or when etcd has forgotten that: now), and returns when
  /// the feed keeps the cache current, or its scope is cancelled.
  static Task<void> begin(std::shared_ptr<Cache> cache, etcd::Revision since);
  /// Whether it has the keys and revisions that etcd has; nothing if that cannot be found out now.
  /// The caller holds the cache.
  Task<std::optional<bool>> matches_etcd();
  /// From the feed.
  void on_event(const etcd::Event& event);
  /// What is held is no longer kept current, until begin() returns again. Ends every watch.
  void stop();
  /// The same for good: nobody feeds it any more.
  void retire();

  bool ready() const { return joined_ > 0; }
  const Resource& resource() const { return *row_; }
  /// Everything up to here is in the cache.
  etcd::Revision revision() const {
    return ready() ? std::max(joined_, ground_.feed.revision()) : reached_;
  }
  const Objects& objects() const { return objects_; }
  /// What they would take of this board's memory if none were compressed.
  std::size_t bytes() const { return bytes_; }
  /// The objects are those of `revision`: none has changed since.
  bool unchanged_since(etcd::Revision revision) const {
    return revision >= changed_ && revision <= this->revision();
  }
  /// Null when there is none, or that is not known yet.
  ObjectRef find(std::string_view name_space, std::string_view name) const;

  /// Calls visit(const ObjectRef&) in key order for what may be in the selection: all of its
  /// namespace, those with a label that it demands, or the one object of its name; from the key
  /// `start` on. False from visit stops.
  template <typename Visit>
  void each(const Selection& selection, std::string_view start, const Visit& visit) const;

  /// Fails if the selection may have a value in etcd that cannot be read. each() skips those.
  kube::Outcome<> check_readable(const Selection& selection) const;

  /// A watcher that begins with what came after `from`. Fails with 410 when that is no longer
  /// known.
  kube::Outcome<std::shared_ptr<Watcher>> watch(RowRef row, Selection selection,
                                                etcd::Revision from);
  /// Ends every watch, as at shutdown.
  void end_watchers() { watchers_.end(WatcherState::ended); }
  /// At most one, which outlives the cache.
  void set_observer(CacheObserver& observer) { observer_ = &observer; }

 private:
  void on_events(etcd::Revision revision, const std::vector<etcd::Event>& events) override;
  void on_cancelled(etcd::Revision compact_revision, grpc::Status status) override;

  Task<kube::Outcome<>> list(etcd::Revision at);
  Task<bool> join();
  bool try_join();
  ObjectRef read(const etcd::KeyValue& stored);
  void report_unreadable() const;
  void apply(const etcd::Event& event);
  std::string_view suffix_of(BytesView key) const;

  RowRef row_;
  CacheGround ground_;
  Logger log_;
  Objects objects_;
  LabelIndex by_label_;
  std::size_t bytes_ = 0;
  RecentEvents::Owner past_;
  Watchers watchers_;
  etcd::Revision changed_ = 0;  // of the last change that is known of
  etcd::Revision reached_ = 0;  // by the list and a watch of its own, before it joined the feed
  etcd::Revision joined_ = 0;   // what the feed brings counts from here on; 0: not yet
  std::unique_ptr<etcd::Watch> watch_;
  bool watch_lost_ = false;
  bool retired_ = false;
  CacheObserver* observer_ = nullptr;
  static constexpr std::size_t unreadable_said_max = 100;
  std::set<std::string> unreadable_;  // by key behind the prefix
  metrics::Counter& events_total_;
  metrics::Counter& decode_errors_total_;
};

using CacheRef = std::shared_ptr<Cache>;

/// Hears of all objects before any watch or waiting read does.
class CacheObserver {
 public:
  virtual ~CacheObserver() = default;
  /// In place of everything known before.
  virtual void on_load(const Cache::Objects& objects) = 0;
  /// `now` is null when the object is gone, `before` when it is new.
  virtual void on_change(const StoredObject* now, const StoredObject* before) = 0;
};

template <typename Visit>
void Cache::each(const Selection& selection, std::string_view start, const Visit& visit) const {
  std::string prefix;
  if (row_->namespaced && !selection.name_space.empty()) prefix = selection.name_space + "/";
  const bool one = !selection.name.empty() && row_->namespaced != prefix.empty();
  if (one) prefix += selection.name;
  // Bounds, and not a look at each key: those lie all over the heap.
  const std::string end = one ? prefix + '\0' : prefix.empty() ? "\xff" : prefix_end(prefix);
  start = std::max<std::string_view>(start, prefix);
  if (start >= end) return;
  if (const auto places = by_label_.find(selection.labels, start, end)) {
    std::ignore = std::ranges::all_of(*places, [&](auto at) { return visit(at->second); });
    return;
  }
  const auto last = objects_.lower_bound(end);
  for (auto at = objects_.lower_bound(start); at != last && visit(at->second);) ++at;
}

}  // namespace tripod::apiserver
