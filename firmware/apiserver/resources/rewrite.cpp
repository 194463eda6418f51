#include "firmware/apiserver/resources/rewrite.h"

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

namespace {

constexpr std::int64_t page_size = 50;  // what is decrypted in one turn of the loop
constexpr Duration time_max = std::chrono::seconds(10);

/// The store writes anew by itself what is stale and was not to change.
Task<kube::Outcome<>> rewrite(const Backend* backend, const Resource* row, etcd::KeyValue stored,
                              Rewritten* result) {
  const auto opened = backend->caches.codec().open(*row, stored.key, stored.value);
  if (!opened) co_return std::unexpected(corrupt_object(stored.key, opened.error()));
  if (!opened->stale) co_return kube::Outcome<>{};
  const Store::Choose keep = [](const json::Value&) -> kube::Outcome<Decision> {
    return Decision{};
  };
  auto done =
      co_await backend->store.change(row, std::string(kube::namespace_of(opened->object)),
                                     std::string(kube::name_of(opened->object)), keep, false);
  if (!done && done.error().code != 404) co_return std::unexpected(std::move(done.error()));
  if (!done) co_return kube::Outcome<>{};
  ++result->objects;
  if (!Encryption::is_sealed(backend->caches.codec().seal(*row, opened->object)))
    ++result->decrypted;
  co_return kube::Outcome<>{};
}

}  // namespace

Task<kube::Outcome<Rewritten>> rewrite_stale(const Backend* backend) {
  const MonotonicTime end = backend->world.clock.now() + time_max;
  const CatalogRef catalog = backend->catalog;
  Rewritten result;
  for (const RowRef& row : catalog->rows()) {
    const bool stores =
        !row->storage_prefix.empty() && catalog->stored_at(row->storage_prefix) == row;
    if (!stores || !backend->caches.codec().encrypts(*row)) continue;
    etcd::RangeRequest request;
    request.key = Bytes(row->storage_prefix);
    request.range_end = prefix_end(row->storage_prefix);
    request.limit = page_size;
    while (true) {
      auto page = co_await backend->etcd.range(request);
      if (!page)
        co_return std::unexpected(from_etcd(page.error(), row->group_resource(), "update"));
      for (etcd::KeyValue& stored : page->kvs) {
        request.key = stored.key + '\0';
        CO_TRY(co_await rewrite(backend, row.get(), std::move(stored), &result));
        // The next call begins anew, and passes those by that this one has written.
        if (result.objects > 0 && backend->world.clock.now() >= end) co_return result;
      }
      if (!page->more || page->kvs.empty()) break;
    }
  }
  result.complete = true;
  co_return result;
}

}  // namespace tripod::apiserver
