#pragma once
// All watch caches of one server: one watch on etcd feeds them, their recent events share one
// budget, and each begins with its first use, so that what nobody asks for costs nothing.
//
// Loop thread only. The scope must be idle before this dies.

#include <deque>
#include <map>
#include <string>

#include "firmware/apiserver/watch_cache/cache.h"
#include "firmware/apiserver/watch_cache/documents.h"

namespace tripod::apiserver {

class DirectWatch;

class Caches final : private FeedSink {
 public:
  /// Background work belongs to `scope`. The rest outlives this, too.
  Caches(Scope& scope, etcd::Client& etcd, Codec codec, os::World world, metrics::Registry& metrics,
         RecentEvents::Limits limits);
  /// What etcd holds is read and written by it.
  const Codec& codec() const { return codec_; }

  /// Begins to follow etcd.
  void start();

  /// The cache of the objects that `row` is about, which `catalog` has. When it begins now, it
  /// knows what came after the revision `since`, if etcd still does.
  CacheRef use(const Catalog& catalog, const Resource& row, etcd::Revision since = 0);
  bool has_begun(const Resource& row) const { return caches_.contains(row.storage_prefix); }
  /// In place of a cache, for one watcher: it gets what comes after the revision `from`.
  std::shared_ptr<DirectWatch> watch_directly(const Catalog& catalog,
                                              std::shared_ptr<Watcher> watcher,
                                              etcd::Revision from);
  /// The cache of `row`, if it is in use and current, or null. Good until the next suspension.
  const Cache* find(const Resource& row) const;
  /// The revision of some seconds ago, for use(): a client may go on from an object that it is
  /// shown first, which is older than the cache.
  etcd::Revision earlier() const { return feed_.earlier(); }
  /// The text of an object as `row` serves it, if the cache has it uncompressed at that revision;
  /// else null.
  SharedBytes text_of(const Resource& row, std::string_view name_space, std::string_view name,
                      etcd::Revision revision) const;
  /// At the revision that `object` names.
  SharedBytes text_of(const Resource& row, const json::Value& object) const;
  /// False: text_of() is not worth waiting for.
  bool has_texts_of(const Resource& row) const;
  DocumentRef document_of(const ObjectRef& object) { return documents_.open(object); }
  /// What all objects would take of this board's memory if none were compressed.
  std::size_t bytes() const;
  /// An event as it was just written stays for the next watchers: of thousands many come to it
  /// after the first have sent it.
  void hold(SharedBytes written);

  /// Returns when the cache holds everything up to `revision`; fails as upstream when it takes too
  /// long, at once for callers that may not wait.
  enum class Patience : std::uint8_t { some, none };
  Task<kube::Outcome<>> wait_for(CacheRef cache, etcd::Revision revision,
                                 Patience patience = Patience::some);
  /// Waits for what is committed now, anywhere in the cluster: the revision of a consistent read.
  Task<kube::Outcome<>> catch_up(CacheRef cache);

  /// Kinds that are gone, or served by another row, lose their caches; watches on them end.
  /// `catalog` lives until the next one is adopted.
  void adopt(const Catalog& catalog);
  void end_watchers();

 private:
  void on_event(const etcd::Event& event) override;
  void on_gap() override;
  /// A cache that differs from etcd is filled again.
  Task<void> check_consistency();
  /// Without a leader, a watch would stay silent while other servers take writes.
  Task<void> end_watchers_without_leader();
  void begin(const CacheRef& cache, etcd::Revision since);
  RowRef stored_row(const Catalog& catalog, const Resource& row) const;

  Scope& scope_;
  os::World world_;
  etcd::Client& etcd_;
  Codec codec_;
  RecentEvents recent_;
  Feed feed_;
  CacheGround ground_;
  const Catalog* adopted_ = nullptr;
  Documents documents_;
  std::deque<SharedBytes> held_;
  std::size_t held_bytes_ = 0;
  std::map<std::string, CacheRef, std::less<>> caches_;  // by storage prefix
  std::vector<std::weak_ptr<DirectWatch>> direct_watches_;
};

}  // namespace tripod::apiserver
