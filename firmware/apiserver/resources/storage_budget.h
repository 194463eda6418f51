#pragma once
// How much memory all stored objects take, or would take once their kinds are cached. The watch
// caches know the size of the kinds that this board has loaded. The other kinds were written
// through another board or before a restart, and one list loads them: they are measured in etcd,
// each time that this board has grown by a sixteenth of the limit. An idle board measures nothing.
//
// Loop thread only.

#include <cstddef>
#include <vector>

#include "firmware/apiserver/watch_cache/caches.h"

namespace tripod::apiserver {

struct Backend;

class StorageBudget {
 public:
  /// Of cached kinds as they are now, and of the others as they were last measured.
  std::size_t used_bytes(const Caches& caches) const;
  /// Before a write. `uncached_bytes`: its size if the cache of its kind is not ready, else 0.
  void note_write(const Caches& caches, std::size_t uncached_bytes);
  /// Whether measure() is to be called before used_bytes() decides on a write.
  bool is_stale(const Backend& backend) const;
  /// Keeps the last figures if etcd fails.
  Task<void> measure(const Backend* backend);
  /// Whether less than an eighth of the limit is free. It says so only by recent figures.
  Task<bool> is_short(const Backend* backend);

 private:
  struct Kind {
    RowRef row;
    std::size_t bytes = 0;
  };

  std::vector<Kind> uncached_;  // those that have objects
  MonotonicTime measured_at_;
  std::size_t cached_bytes_ = 0;      // the least since then
  std::size_t unmeasured_bytes_ = 0;  // written to uncached kinds since then
  bool measuring_ = false;
};

}  // namespace tripod::apiserver
