#include "firmware/apiserver/resources/storage_budget.h"

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

namespace {

constexpr std::size_t measurements_per_limit = 16;
constexpr Duration full_interval = std::chrono::seconds(10);  // between measurements at the limit
constexpr std::int64_t page_objects = 16;                     // each may have 1.5 MiB

/// What a cache of `row` would count, or something above `bytes_max`.
Task<Result<std::size_t>> stored_bytes(const Backend* backend, RowRef row, std::size_t bytes_max) {
  const std::size_t overhead_bytes = StoredObject().cost_bytes();
  etcd::RangeRequest request;
  request.key = Bytes(row->storage_prefix);
  request.range_end = prefix_end(row->storage_prefix);
  request.limit = page_objects;
  request.serializable = true;
  std::size_t bytes = 0;
  while (true) {
    const auto page = co_await backend->etcd.range(request);
    if (!page) co_return fail(ErrorCode::unavailable, page.error().message);
    for (const etcd::KeyValue& kv : page->kvs) bytes += kv.value.size() + overhead_bytes;
    if (!page->more || page->kvs.empty() || bytes > bytes_max) co_return bytes;
    request.key = page->kvs.back().key + '\0';
    CO_TRY(co_await async::sleep_for(backend->world.clock, Duration::zero()));
  }
}

}  // namespace

std::size_t StorageBudget::used_bytes(const Caches& caches) const {
  std::size_t bytes = caches.bytes();
  for (const Kind& kind : uncached_) {
    if (caches.find(*kind.row) == nullptr) bytes += kind.bytes;
  }
  return bytes;
}

void StorageBudget::note_write(const Caches& caches, std::size_t uncached_bytes) {
  cached_bytes_ = std::min(cached_bytes_, caches.bytes());
  unmeasured_bytes_ += uncached_bytes;
}

bool StorageBudget::is_stale(const Backend& backend) const {
  if (measuring_) return false;
  const std::size_t cached = backend.caches.bytes();
  const std::size_t grown = unmeasured_bytes_ + cached - std::min(cached, cached_bytes_);
  if (grown >= backend.objects_bytes_max / measurements_per_limit) return true;
  // Objects that were deleted or have expired since then must not keep the writes out.
  return cached < backend.objects_bytes_max &&
         used_bytes(backend.caches) >= backend.objects_bytes_max &&
         backend.world.clock.now() - measured_at_ >= full_interval;
}

Task<bool> StorageBudget::is_short(const Backend* backend) {
  const std::size_t limit = backend->objects_bytes_max;
  const auto is_above = [&] { return used_bytes(backend->caches) > limit - limit / 8; };
  const auto is_recent = [&] { return backend->world.clock.now() - measured_at_ < full_interval; };
  if (is_stale(*backend) || (is_above() && !is_recent() && !measuring_)) co_await measure(backend);
  co_return is_above() && is_recent();
}

Task<void> StorageBudget::measure(const Backend* backend) {
  measuring_ = true;
  const CatalogRef catalog = backend->catalog;
  const std::size_t cached = backend->caches.bytes();
  const std::size_t unmeasured = unmeasured_bytes_;
  std::vector<Kind> found;
  std::size_t total = 0;
  for (const RowRef& served : catalog->rows()) {
    if (served->storage_prefix.empty() || backend->caches.find(*served) != nullptr) continue;
    RowRef row = catalog->stored_at(served->storage_prefix);
    if (!row || std::ranges::contains(found, row, &Kind::row)) continue;
    const auto bytes = co_await stored_bytes(backend, row, backend->objects_bytes_max - total);
    if (!bytes) {
      measuring_ = false;
      co_return;
    }
    if (*bytes > 0) found.push_back({std::move(row), *bytes});
    total += *bytes;
    if (total >= backend->objects_bytes_max) break;
  }
  uncached_ = std::move(found);
  measured_at_ = backend->world.clock.now();
  cached_bytes_ = cached;
  unmeasured_bytes_ -= unmeasured;
  measuring_ = false;
}

}  // namespace tripod::apiserver
