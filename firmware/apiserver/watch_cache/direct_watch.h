#pragma once
// Feeds one watcher directly from etcd, so that a kind needs no cache for it. It holds no objects:
// the last state of a deleted one comes from etcd, too. The watcher's selection must not depend on
// what objects contain.
//
// Made by Caches (caches.h). Loop thread only.

#include <memory>
#include <optional>

#include "firmware/apiserver/watch_cache/watcher.h"
#include "firmware/etcd/client.h"

namespace tripod::apiserver {

class DirectWatch final : private etcd::WatchObserver {
 public:
  /// Offers `watcher` what comes after the revision `from`. `stored` is the row whose form is
  /// stored. `codec` outlives this.
  DirectWatch(etcd::Client& etcd, const Codec& codec, RowRef stored,
              std::shared_ptr<Watcher> watcher, etcd::Revision from);

  const Resource& resource() const { return *stored_; }
  /// The watcher was offered everything up to here.
  etcd::Revision revision() const { return revision_; }
  /// Asks etcd how far it is. When it has answered, the watcher is woken, and take_progress() is
  /// true once.
  void request_progress() { watch_->request_progress(); }
  bool take_progress() { return std::exchange(progressed_, false); }
  void end() { watcher_->end(WatcherState::ended); }
  /// Ends the watcher once it was offered all that etcd has now. This watch may be behind the one
  /// that told of its kind's deletion, and its client cannot watch a deleted kind again.
  void end_when_current() {
    ending_ = true;
    request_progress();
  }
  /// Why the watcher was ended, if its client must be told.
  const std::optional<kube::StatusError>& failure() const { return failure_; }

 private:
  void on_events(etcd::Revision revision, const std::vector<etcd::Event>& events) override;
  void on_cancelled(etcd::Revision compact_revision, grpc::Status status) override;
  void offer(const etcd::Event& event);
  /// Null when the value is no object of this kind.
  ObjectRef read(const etcd::KeyValue& value) const;

  const Codec& codec_;
  RowRef stored_;
  std::shared_ptr<Watcher> watcher_;
  etcd::Revision revision_;
  bool progressed_ = false;
  bool ending_ = false;
  std::optional<kube::StatusError> failure_;
  std::unique_ptr<etcd::Watch> watch_;
};

}  // namespace tripod::apiserver
