#include "firmware/apiserver/resources/lists.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/apiserver/resources/converted_selection.h"
#include "firmware/kube/structural/schema.h"
#include "platform/json/skim.h"

namespace tripod::apiserver {

namespace {

constexpr std::int64_t read_max = 100;   // objects of the past, in one turn of the loop
constexpr std::size_t packed_share = 8;  // of the memory that objects take

/// Takes matching objects in key order until the page is full.
class PageBuilder {
 public:
  PageBuilder(const Resource& row, const ListOptions& options, Page& page)
      : row_(row), options_(options), page_(page) {}

  /// False: the page was full before this object.
  bool add(const ObjectRef& object) {
    if (options_.limit > 0 && std::cmp_greater_equal(page_.objects.size(), options_.limit)) {
      more_ = true;
      return false;
    }
    page_.objects.push_back(object);
    return true;
  }

  void finish() {
    if (!more_) return;
    const StoredObject& last = *page_.objects.back();
    std::string start =
        row_.namespaced ? std::format("{}/{}", last.name_space, last.name) : last.name;
    start += '\0';
    page_.next = ContinueToken{page_.revision, std::move(start)}.encode();
  }
  bool more() const { return more_; }

 private:
  const Resource& row_;
  const ListOptions& options_;
  Page& page_;
  bool more_ = false;
};

/// What the cache holds now, which is what it held at `revision`.
Task<kube::Outcome<Page>> page_from_cache(const Backend* backend, CacheRef cache, const Call* call,
                                          ListOptions options, std::string start,
                                          etcd::Revision revision) {
  const Resource* row = call->row;
  if (!skips_unreadable(*call)) CO_TRY(cache->check_readable(options.selection));
  Page page;
  page.revision = revision;
  PageBuilder builder(*row, options, page);
  const bool everything = options.selection.everything();
  std::vector<ObjectRef> candidates;
  std::int64_t rest = 0;
  cache->each(options.selection, start, [&](const ObjectRef& object) {
    if (!everything) {
      candidates.push_back(object);
    } else if (!builder.add(object)) {
      ++rest;
    }
    return true;
  });
  if (everything && builder.more()) page.remaining = rest;
  const bool is_limited = options.limit > 0 && options.limit < std::ssize(candidates);
  const std::size_t count_max = is_limited ? static_cast<std::size_t>(options.limit) + 1 : SIZE_MAX;
  const auto selected = CO_TRY(co_await select(&backend->world.clock, row, &options.selection,
                                               std::move(candidates), count_max));
  for (const ObjectRef& object : selected) {
    if (!builder.add(object)) break;
  }
  builder.finish();
  co_return page;
}

/// What etcd held at `revision`, page by page until enough matched.
Task<kube::Outcome<Page>> page_from_etcd(const Backend* backend, const Call* call,
                                         ListOptions options, std::string start,
                                         etcd::Revision revision) {
  const Resource* row = call->row;
  const Resource& stored = row->stored();
  Page page;
  page.revision = revision;
  PageBuilder builder(*row, options, page);
  std::string prefix(stored.storage_prefix);
  if (row->namespaced && !options.selection.name_space.empty())
    prefix += options.selection.name_space + "/";
  etcd::RangeRequest request;
  request.key = std::max(std::string(stored.storage_prefix) + start, prefix);
  request.range_end = prefix_end(prefix);
  request.revision = revision;
  request.limit = options.limit > 0 ? std::min(options.limit, read_max - 1) + 1 : read_max;
  std::optional<std::int64_t> all;  // from `start` on
  while (true) {
    auto response = co_await backend->etcd.range(request);
    if (!response) {
      if (is_compacted(response.error())) {
        co_return std::unexpected(
            start.empty()
                ? kube::errors::expired("The resourceVersion for the provided list is too old.")
                : expired_token({revision, start}));
      }
      co_return std::unexpected(from_etcd(response.error(), row->group_resource(), "list"));
    }
    if (!all) all = response->count;
    for (const etcd::KeyValue& kv : response->kvs) {
      auto object = decode_object(backend->caches.codec(), stored, kv);
      if (!object && !skips_unreadable(*call) &&
          options.selection.may_have_key(stored, kv.key.substr(stored.storage_prefix.size())))
        co_return std::unexpected(unreadable_list(*row, kv.key));
      if (!object || !options.selection.matches(*row, **object)) continue;
      if (!builder.add(*object)) break;
    }
    if (builder.more() || !response->more || response->kvs.empty()) break;
    request.key = response->kvs.back().key + '\0';
    (void)co_await async::sleep_for(backend->world.clock, Duration::zero());
  }
  if (options.selection.everything() && builder.more())
    page.remaining = *all - std::ssize(page.objects);
  builder.finish();
  co_return page;
}

}  // namespace

Task<kube::Outcome<std::vector<ObjectRef>>> select(os::Clock* clock, const Resource* row,
                                                   const Selection* selection,
                                                   std::vector<ObjectRef> objects,
                                                   std::size_t count_max) {
  constexpr std::size_t turn_objects = 2000;
  std::vector<ObjectRef> selected;
  for (std::size_t i = 0; i < objects.size() && selected.size() < count_max; ++i) {
    if (i > 0 && i % turn_objects == 0 && !co_await async::sleep_for(*clock, Duration::zero()))
      co_return std::unexpected(kube::errors::timeout("request was cancelled"));
    if (selection->matches(*row, *objects[i])) selected.push_back(std::move(objects[i]));
  }
  co_return selected;
}

bool needs_no_cache(const Backend& backend, const Call& call, const ListOptions& options) {
  const Form form = call.render.accepted.form;
  return call.in_process && (form == Form::partial || form == Form::partial_list) &&
         options.selection.everything() && call.row->type().structure &&
         !backend.caches.has_begun(*call.row);
}

namespace {

Task<kube::Outcome<Page>> read_stored_page(const Backend* backend, const Call* call,
                                           ListOptions options) {
  const Resource* row = call->row;
  if (options.resource_version.empty() && needs_no_cache(*backend, *call, options)) {
    ContinueToken from = options.continuation.value_or(ContinueToken{});
    if (from.revision <= 0) {
      const auto now = co_await call->wait(backend->etcd.read_revision());
      if (!now) co_return std::unexpected(from_etcd(now.error(), row->group_resource(), "list"));
      from.revision = *now;
    }
    co_return co_await page_from_etcd(backend, call, std::move(options), std::move(from.start),
                                      from.revision);
  }
  const CacheRef cache = backend->caches.use(*call->catalog, *row);
  std::string start;
  etcd::Revision at = 0;  // an exact revision, or 0
  if (options.continuation && options.continuation->revision > 0) {
    start = options.continuation->start;
    at = options.continuation->revision;
  } else if (options.continuation) {
    start = options.continuation->start;
  } else if (options.revision > 0) {
    const bool legacy_exact = options.match == VersionMatch::unset && options.limit > 0;
    if (options.match == VersionMatch::exact || legacy_exact) at = options.revision;
  }
  if (at > 0) {
    // A page of the past: the cache still serves it when nothing has changed since.
    CO_TRY(co_await call->wait(backend->caches.wait_for(cache, at)));
    if (cache->unchanged_since(at)) {
      co_return co_await page_from_cache(backend, cache, call, std::move(options), std::move(start),
                                         at);
    }
    co_return co_await page_from_etcd(backend, call, std::move(options), std::move(start), at);
  }
  if (options.resource_version.empty()) {
    CO_TRY(co_await call->wait(backend->caches.catch_up(cache)));
  } else {
    CO_TRY(co_await call->wait(backend->caches.wait_for(cache, options.revision)));
  }
  const etcd::Revision now = cache->revision();
  co_return co_await page_from_cache(backend, cache, call, std::move(options), std::move(start),
                                     now);
}

/// A page may have fewer objects than its limit, as the API allows.
Task<kube::Outcome<Page>> read_converted_page(const Backend* backend, const Call* call,
                                              ListOptions options, Selection selection) {
  Page page = CO_TRY(co_await read_stored_page(backend, call, std::move(options)));
  page.objects =
      CO_TRY(co_await select_converted(backend, call, &selection, std::move(page.objects)));
  page.remaining.reset();
  co_return page;
}

json::Object list_metadata(const Page& page) {
  json::Object metadata;
  if (page.revision > 0) metadata["resourceVersion"] = std::to_string(page.revision);
  if (!page.next.empty()) metadata["continue"] = page.next;
  if (page.remaining) metadata["remainingItemCount"] = *page.remaining;
  return metadata;
}

json::Value document_of(const Resource& row, const StoredObject& object) {
  auto document = json::parse(*object.json.read());
  CHECK(document.has_value());
  row.to_served(*document);
  return std::move(*document);
}

/// A list whose items follow the head as `page` has them.
Reply with_items(json::Value head, std::string_view items_key, Page page) {
  json::set(head, {"metadata"}, list_metadata(page));
  Reply reply;
  reply.body = json::serialize(head);
  reply.body.pop_back();
  reply.body += std::format(",\"{}\":[", items_key);
  reply.items = std::move(page.objects);
  reply.tail = "]}\n";
  return reply;
}

bool shows_only_metadata(const Resource& row, const RenderOptions& options) {
  const Form form = options.accepted.form;
  if (row.is_view()) return false;
  if (form == Form::partial || form == Form::partial_list) return true;
  return form == Form::table && options.include != IncludeObject::object && !row.cells &&
         std::ranges::all_of(row.columns, [](const Column& column) {
           return !column.make && column.path.starts_with("metadata.");
         });
}

/// A document that has only the object's metadata.
json::Value metadata_document_of(const StoredObject& object) {
  auto metadata = json::parse(json::find_text(*object.json.read(), {"metadata"}));
  CHECK(metadata.has_value());
  json::Object document;
  document["metadata"] = std::move(*metadata);
  return document;
}

/// Rows of a Table, or the metadata alone.
json::Value shown(const Resource& row, const StoredObject& object, const RenderOptions& options) {
  json::Value document =
      shows_only_metadata(row, options) ? metadata_document_of(object) : document_of(row, object);
  switch (options.accepted.form) {
    case Form::table: return table_row(row, document, options);
    case Form::partial:
    case Form::partial_list: return partial_of(document, options.accepted.version);
    case Form::object:
    case Form::aggregated_discovery: break;
  }
  return document;
}

std::string list_kind_of(const Resource& row) {
  const kube::structural::Structure* custom = row.schema ? row.schema->structure : nullptr;
  return custom ? std::string(custom->list->name) : std::format("{}List", row.kind.kind);
}

json::Value list_head(const Call& call) {
  const Accepted& accepted = call.render.accepted;
  if (accepted.form == Form::table) {
    json::Value table = empty_table(*call.row, accepted.version, true);
    json::erase(table, {"rows"});
    return table;
  }
  const bool whole = accepted.form == Form::object;
  return {{"kind", whole ? list_kind_of(*call.row) : "PartialObjectMetadataList"},
          {"apiVersion", whole ? call.row->kind.group_version().to_string()
                               : std::format("meta.k8s.io/{}", accepted.version)},
          {"metadata", nullptr}};
}

}  // namespace

Task<kube::Outcome<Page>> read_page(const Backend* backend, const Call* call, ListOptions options) {
  if (std::optional<Selection> whole = split_converted_selection(*call->row, options.selection))
    return read_converted_page(backend, call, std::move(options), std::move(*whole));
  return read_stored_page(backend, call, std::move(options));
}

Reply list_reply(const Call& call, Page page) {
  const bool table = call.render.accepted.form == Form::table;
  Reply reply = with_items(list_head(call), table ? "rows" : "items", std::move(page));
  if (call.render.accepted.form != Form::object || call.row->is_view()) {
    reply.item_form = [catalog = call.catalog, row = call.row, options = call.render](
                          const StoredObject& object) { return shown(*row, object, options); };
  }
  return reply;
}

bool needs_webhook(const Call& call) {
  const Form form = call.render.accepted.form;  // metadata is the same in all versions
  return webhooks::Conversions::are_needed(*call.row) && form != Form::partial &&
         form != Form::partial_list;
}

Task<kube::Outcome<>> convert(const Backend* backend, const Call* call,
                              std::vector<ObjectRef>* objects) {
  if (!needs_webhook(*call)) co_return kube::Outcome<>{};
  co_return co_await call->wait(backend->conversions.bring(call->row, objects));
}

Task<kube::Outcome<Reply>> list(const Backend* backend, const Call* call) {
  auto options = CO_TRY(parse_list_options(*call->row, call->info));
  auto page = CO_TRY(co_await read_page(backend, call, std::move(options)));
  CO_TRY(co_await convert(backend, call, &page.objects));
  Reply reply = list_reply(*call, std::move(page));
  backend->packed->limit(backend->caches.bytes() / packed_share);
  reply.packed = backend->packed.get();
  co_return reply;
}

}  // namespace tripod::apiserver
