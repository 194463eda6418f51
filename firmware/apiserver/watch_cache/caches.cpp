#include "firmware/apiserver/watch_cache/caches.h"

#include <format>

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/apiserver/watch_cache/direct_watch.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver {

namespace {

constexpr Duration wait_max = std::chrono::seconds(3);  // for a revision, as upstream
constexpr Duration consistency_check_period = std::chrono::minutes(5);
constexpr std::size_t held_bytes_max = 256 * 1024;
constexpr std::size_t held_max = 64;

kube::StatusError too_large_version(etcd::Revision wanted, etcd::Revision current) {
  auto error = kube::errors::timeout(
      std::format("Too large resource version: {}, current: {}", wanted, current), 1);
  if (json::Value* details = json::find(error.status, "details")) {
    json::Value cause = {{"reason", "ResourceVersionTooLarge"},
                         {"message", "Too large resource version"}};
    json::set(*details, {"causes"}, json::Value(json::Array{std::move(cause)}));
  }
  return error;
}

}  // namespace

Caches::Caches(Scope& scope, etcd::Client& etcd, Codec codec, os::World world,
               metrics::Registry& metrics, RecentEvents::Limits limits)
    : scope_(scope),
      world_(world),
      etcd_(etcd),
      codec_(std::move(codec)),
      recent_(limits),
      feed_(etcd, world, *this),
      ground_{codec_, etcd, world, metrics, feed_, recent_} {}

void Caches::start() {
  scope_.spawn(feed_.run());
  scope_.spawn(check_consistency());
  scope_.spawn(end_watchers_without_leader());
}

Task<void> Caches::end_watchers_without_leader() {
  constexpr Duration poll_interval = std::chrono::seconds(1);
  for (bool was_lost = false; co_await async::sleep_for(world_.clock, poll_interval);) {
    const bool is_lost = etcd_.has_lost_leader();
    if (is_lost && !was_lost) end_watchers();
    was_lost = is_lost;
  }
}

Task<void> Caches::check_consistency() {
  while (co_await async::sleep_for(world_.clock, consistency_check_period)) {
    std::vector<CacheRef> all;
    for (const auto& [prefix, cache] : caches_) all.push_back(cache);
    for (const CacheRef& cache : all) {
      const std::optional<bool> matches = co_await cache->matches_etcd();
      if (!co_await async::sleep_for(world_.clock, Duration::zero())) co_return;
      if (matches.value_or(true) || !cache->ready()) continue;
      const Resource& row = cache->resource();
      ground_.metrics
          .counter("apiserver_storage_consistency_checks_total",
                   "Comparisons of a watch cache with etcd that found a difference",
                   {{"group", std::string(row.kind.group)},
                    {"resource", std::string(row.plural)},
                    {"status", "failure"}})
          .add();
      Logger(world_.log, "apiserver.cache")
          .error("a cache differs from etcd and is filled again", LogField("resource", row.plural));
      cache->stop();
      begin(cache, 0);
    }
  }
}

void Caches::begin(const CacheRef& cache, etcd::Revision since) {
  if (!scope_.cancelled()) scope_.spawn(Cache::begin(cache, since));
}

RowRef Caches::stored_row(const Catalog& catalog, const Resource& row) const {
  // A request that began before the last change must not bring back what was served then.
  RowRef stored = adopted_ ? adopted_->stored_at(row.storage_prefix) : nullptr;
  if (!stored) stored = catalog.stored_at(row.storage_prefix);
  CHECK(stored != nullptr, row.storage_prefix);
  return stored;
}

std::shared_ptr<DirectWatch> Caches::watch_directly(const Catalog& catalog,
                                                    std::shared_ptr<Watcher> watcher,
                                                    etcd::Revision from) {
  std::erase_if(direct_watches_, [](const auto& watch) { return watch.expired(); });
  RowRef stored = stored_row(catalog, watcher->row());
  auto watch =
      std::make_shared<DirectWatch>(etcd_, codec_, std::move(stored), std::move(watcher), from);
  direct_watches_.push_back(watch);
  return watch;
}

CacheRef Caches::use(const Catalog& catalog, const Resource& row, etcd::Revision since) {
  if (const auto found = caches_.find(row.storage_prefix); found != caches_.end())
    return found->second;
  auto cache = std::make_shared<Cache>(stored_row(catalog, row), ground_);
  caches_.emplace(row.storage_prefix, cache);
  begin(cache, since);
  return cache;
}

const Cache* Caches::find(const Resource& row) const {
  const auto found = caches_.find(row.storage_prefix);
  return found != caches_.end() && found->second->ready() ? found->second.get() : nullptr;
}

bool Caches::has_texts_of(const Resource& row) const {
  return !row.is_view() && !row.cached_compressed && find(row);
}

SharedBytes Caches::text_of(const Resource& row, std::string_view name_space, std::string_view name,
                            etcd::Revision revision) const {
  const Cache* cache = row.is_view() ? nullptr : find(row);
  const ObjectRef known = cache ? cache->find(name_space, name) : nullptr;
  if (!known || known->revision != revision) return nullptr;
  const Bytes* text = known->json.if_plain();
  return text ? SharedBytes(known, text) : nullptr;
}

SharedBytes Caches::text_of(const Resource& row, const json::Value& object) const {
  const auto revision = to_number<etcd::Revision>(kube::resource_version_of(object));
  return text_of(row, kube::namespace_of(object), kube::name_of(object), revision.value_or(0));
}

std::size_t Caches::bytes() const {
  std::size_t bytes = 0;
  for (const auto& [prefix, cache] : caches_) bytes += cache->bytes();
  return bytes;
}

void Caches::hold(SharedBytes written) {
  held_bytes_ += written->size();
  held_.push_back(std::move(written));
  while (held_.size() > 1 && (held_.size() > held_max || held_bytes_ > held_bytes_max)) {
    held_bytes_ -= held_.front()->size();
    held_.pop_front();
  }
}

void Caches::on_event(const etcd::Event& event) {
  // No prefix begins with another: the last one that is not behind the key is the only candidate.
  auto at = caches_.upper_bound(event.kv.key);
  if (at == caches_.begin()) return;
  --at;
  if (event.kv.key.starts_with(at->first)) at->second->on_event(event);
}

void Caches::on_gap() {
  for (const auto& [prefix, cache] : caches_) {
    if (!cache->ready()) continue;  // it has not yet begun to rely on the feed
    cache->stop();
    begin(cache, 0);
  }
}

void Caches::adopt(const Catalog& catalog) {
  adopted_ = &catalog;
  std::vector<CacheRef> deleted;
  std::erase_if(caches_, [&](const auto& entry) {
    const auto& [prefix, cache] = entry;
    if (catalog.stored_at(prefix).get() == &cache->resource()) return false;
    cache->retire();
    if (!catalog.stored_at(prefix)) deleted.push_back(cache);
    return true;
  });
  for (const CacheRef& cache : deleted) {
    const Resource& row = cache->resource();
    const bool shares_series = std::ranges::any_of(caches_, [&](const auto& entry) {
      return entry.second->resource().group_resource() == row.group_resource();
    });
    if (shares_series) continue;
    for (const std::string_view family : {"apiserver_watch_cache_", "apiserver_storage_"}) {
      ground_.metrics.remove_series(
          family, {{"group", std::string(row.kind.group)}, {"resource", std::string(row.plural)}});
    }
  }
  for (const auto& weak : direct_watches_) {
    const auto watch = weak.lock();
    if (watch && catalog.stored_at(watch->resource().storage_prefix).get() != &watch->resource())
      watch->end_when_current();
  }
}

void Caches::end_watchers() {
  for (const auto& [prefix, cache] : caches_) cache->end_watchers();
  for (const auto& weak : direct_watches_) {
    if (const auto watch = weak.lock()) watch->end();
  }
}

Task<kube::Outcome<>> Caches::wait_for(CacheRef cache, etcd::Revision revision, Patience patience) {
  const MonotonicTime deadline = world_.clock.now() + wait_max;
  while (!cache->ready() || cache->revision() < revision) {
    if (world_.clock.now() >= deadline || (cache->ready() && patience == Patience::none)) {
      if (!cache->ready())
        co_return std::unexpected(
            kube::errors::too_many_requests("storage is (re)initializing", 1));
      co_return std::unexpected(too_large_version(revision, cache->revision()));
    }
    if (!co_await feed_.wait(std::max<etcd::Revision>(revision, feed_.revision() + 1))) {
      co_return std::unexpected(kube::errors::timeout("request was cancelled"));
    }
  }
  co_return kube::Outcome<>{};
}

Task<kube::Outcome<>> Caches::catch_up(CacheRef cache) {
  auto now = co_await etcd_.read_revision();
  if (!now) {
    co_return std::unexpected(from_etcd(now.error(), cache->resource().group_resource(), "list"));
  }
  co_return co_await wait_for(std::move(cache), *now);
}

}  // namespace tripod::apiserver
