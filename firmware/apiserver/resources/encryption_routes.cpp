#include "firmware/apiserver/resources/encryption_routes.h"

#include "firmware/apiserver/auth/access.h"
#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/apiserver/resources/rewrite.h"

namespace tripod::apiserver {
namespace {

constexpr std::int64_t scan_page_size = 50;  // what is decrypted in one turn of the loop

struct Unreadable {
  std::size_t objects = 0;
  std::string first_key;
};

Task<kube::Outcome<>> count_unreadable(const Backend* backend, const Resource* row,
                                       Unreadable* found) {
  etcd::RangeRequest request;
  request.key = Bytes(row->storage_prefix);
  request.range_end = prefix_end(row->storage_prefix);
  request.limit = scan_page_size;
  request.serializable = true;
  while (true) {
    const auto page = co_await backend->etcd.range(request);
    if (!page) co_return std::unexpected(from_etcd(page.error(), row->group_resource(), "list"));
    for (const etcd::KeyValue& stored : page->kvs) {
      if (!stored.value.starts_with("k8s:enc:") ||
          backend->caches.codec().open(*row, stored.key, stored.value))
        continue;
      if (found->objects == 0) found->first_key = stored.key;
      ++found->objects;
    }
    if (!page->more || page->kvs.empty()) co_return kube::Outcome<>{};
    request.key = page->kvs.back().key + '\0';
    if (!co_await async::sleep_for(backend->world.clock, Duration::zero()))
      co_return std::unexpected(kube::errors::timeout("request was cancelled"));
  }
}

}  // namespace

bool is_encryption_request(const RequestInfo& info) {
  return (info.path == "/encryption/v1/rewrite" && info.verb == "post") ||
         (info.path == unreadable_objects_path && info.verb == "get");
}

Task<kube::Outcome<Reply>> answer_encryption(const Backend* backend, const RequestInfo* info) {
  if (info->verb == "post") {
    const Rewritten done = CO_TRY(co_await rewrite_stale(backend));
    const Bytes sample = backend->caches.codec().seal_secret("/registry/secrets/", "{}");
    co_return json_reply(json::Object{{"objects", done.objects},
                                      {"decrypted", done.decrypted},
                                      {"complete", done.complete},
                                      {"encryptsSecrets", Encryption::is_sealed(sample)}});
  }
  const CatalogRef catalog = backend->catalog;
  Unreadable found;
  for (const RowRef& row : catalog->rows()) {
    if (row->storage_prefix.empty() || catalog->stored_at(row->storage_prefix) != row) continue;
    if (info->query.flag("all") || row->plural == "secrets" ||
        backend->caches.codec().encrypts(*row))
      CO_TRY(co_await count_unreadable(backend, row.get(), &found));
  }
  if (found.objects == 0 && backend->access.tokens().locked())
    found = {.objects = 1, .first_key = "the key that signs tokens"};
  co_return json_reply(json::Object{{"objects", found.objects}, {"first", found.first_key}});
}

}  // namespace tripod::apiserver
