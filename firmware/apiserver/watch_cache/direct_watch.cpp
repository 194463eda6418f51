#include "firmware/apiserver/watch_cache/direct_watch.h"

#include <format>

#include "firmware/apiserver/catalog/etcd_errors.h"

namespace tripod::apiserver {

DirectWatch::DirectWatch(etcd::Client& etcd, const Codec& codec, RowRef stored,
                         std::shared_ptr<Watcher> watcher, etcd::Revision from)
    : codec_(codec), stored_(std::move(stored)), watcher_(std::move(watcher)), revision_(from) {
  etcd::WatchCreateRequest request;
  request.key = Bytes(stored_->storage_prefix);
  request.range_end = prefix_end(stored_->storage_prefix);
  request.start_revision = from + 1;
  request.prev_kv = true;
  watch_ = etcd.watch(std::move(request), *this);
}

void DirectWatch::on_events(etcd::Revision revision, const std::vector<etcd::Event>& events) {
  for (const etcd::Event& event : events) offer(event);
  revision_ = std::max(revision_, events.empty() ? revision : events.back().kv.mod_revision);
  if (!events.empty()) return;
  if (ending_) return end();
  progressed_ = true;
  watcher_->changed().notify();
}

void DirectWatch::on_cancelled(etcd::Revision compact_revision, grpc::Status status) {
  failure_ = compact_revision > 0
                 ? kube::errors::expired(std::format("too old resource version: {} ({})", revision_,
                                                     compact_revision))
                 : kube::errors::service_unavailable(status.message);
  end();
}

ObjectRef DirectWatch::read(const etcd::KeyValue& value) const {
  return decode_object(codec_, *stored_, value).value_or(nullptr);
}

void DirectWatch::offer(const etcd::Event& event) {
  const bool is_put = event.type == etcd::EventType::put;
  const bool is_new = is_put && event.kv.version == 1;
  if (const ObjectRef object = is_put ? read(event.kv) : nullptr) {
    // Watchers ask the previous state only whether they had selected it.
    watcher_->offer(std::make_shared<CacheEvent>(is_new ? EventType::added : EventType::modified,
                                                 object, is_new ? nullptr : object));
    return;
  }
  // As in a cache, an object that cannot be read any more counts as deleted.
  if (is_new) return;
  if (!event.prev_kv) return on_cancelled(event.kv.mod_revision, {});  // compacted meanwhile
  if (const ObjectRef last = read(*event.prev_kv)) {
    watcher_->offer(std::make_shared<CacheEvent>(EventType::deleted,
                                                 at_revision(*last, event.kv.mod_revision), last));
  }
}

}  // namespace tripod::apiserver
