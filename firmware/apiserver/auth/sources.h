#pragma once
// The caches that authentication and authorization read. They are in use from the start.

#include <array>

#include "firmware/apiserver/catalog/catalog.h"
#include "firmware/apiserver/watch_cache/caches.h"

namespace tripod::apiserver {

class Sources {
 public:
  Sources(Caches& caches, const Catalog& catalog);

  /// `resource` is one of them.
  const CacheRef& of(const kube::GroupResource& resource) const;
  /// Waits for what is committed now, anywhere in the cluster.
  Task<kube::Outcome<>> catch_up(const kube::GroupResource& resource) const {
    return caches_.catch_up(of(resource));
  }
  const Codec& codec() const { return caches_.codec(); }
  bool ready() const;

 private:
  Caches& caches_;
  std::array<CacheRef, 12> used_;
};

}  // namespace tripod::apiserver
