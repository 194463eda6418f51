#include "firmware/controllers/migration/migrator.h"

#include <format>

#include "platform/async/sync.h"

namespace tripod::controllers {
namespace {

constexpr int page_size = 100;
/// Time for the API servers of all boards to learn of a storage version that has just changed.
constexpr Duration definition_delay = std::chrono::seconds(2);
/// How long a new migration waits for its resource, whose definition may be just as new.
constexpr Duration discovery_timeout = std::chrono::minutes(1);
constexpr Duration discovery_interval = std::chrono::seconds(5);

}  // namespace

StorageVersionMigrator::StorageVersionMigrator(Hub& hub)
    : Controller(hub, "storage-version-migrator", "storage-version-migrator-controller"),
      migrations_(hub.informer(storage_version_migrations).store()) {
  migrations_.add_index("resource", [](const json::Value& each, std::vector<std::string>& out) {
    out.push_back(migrated_resource(each));
  });
  migrations_.add_handler(
      [this](const kube::Change& change) { queue().add(migrated_resource(change.latest())); });
}

Task<kube::ApiResult<kube::ObjectPtr>> StorageVersionMigrator::read_definition(std::string key) {
  if (!key.contains('.')) co_return nullptr;
  auto found = co_await hub().client().get(custom_definitions, {}, std::move(key));
  if (found) co_return std::make_shared<const json::Value>(std::move(*found));
  // 400: no definition can have such a name.
  if (found.error().is_not_found() || found.error().code == 400) co_return nullptr;
  co_return std::unexpected(found.error());
}

Task<kube::ApiResult<bool>> StorageVersionMigrator::awaits_resource(kube::ObjectPtr migration) {
  const WallTime now = hub().clock().wall_now();
  if (std::chrono::abs(now - kube::created_at(*migration).value_or(WallTime())) >=
      discovery_timeout)
    co_return false;
  const auto discovery = CO_TRY(co_await Discovery::ask(&hub().client(), &hub().names()));
  co_return std::ranges::none_of(discovery->kinds(), [&](const Discovery::Kind& kind) {
    return kind.resource.group_resource() == migrated_resource(*migration);
  });
}

Task<kube::ApiResult<>> StorageVersionMigrator::sync(std::string key) {
  const kube::ObjectPtr migration = migration_to_run(migrations_.by_index("resource", key));
  const bool running = migration && kube::condition_status(*migration, "Running") == "True";
  Progress progress;
  if (running) {
    Cursor& cursor = cursors_[key];
    if (cursor.migration_uid != kube::uid_of(*migration)) {
      cursor = {};
      cursor.migration_uid = kube::uid_of(*migration);
    }
    progress = CO_TRY(co_await advance(migration, &cursor));
    if (!progress.ended) {
      queue().add(key);
      co_return kube::ApiResult<>{};
    }
  } else {
    cursors_.erase(key);
    if (migration && CO_TRY(co_await awaits_resource(migration))) {
      queue().add_after(key, discovery_interval);
      co_return kube::ApiResult<>{};
    }
  }
  const kube::ObjectPtr definition = CO_TRY(co_await read_definition(key));
  const WallTime now = hub().clock().wall_now();
  Decision decision = !migration ? release_definition(definition.get(), now)
                      : running ? end_migration(*migration, definition.get(), progress.failure, now)
                                : begin_migration(*migration, definition.get(), now);
  co_return co_await hub().execute(std::move(decision), component());
}

Task<kube::ApiResult<StorageVersionMigrator::Progress>> StorageVersionMigrator::find_resource(
    kube::ObjectPtr migration, Cursor* cursor) {
  const std::string name = migrated_resource(*migration);
  if (CO_TRY(co_await read_definition(name))) {
    if (auto slept = co_await async::sleep_for(hub().clock(), definition_delay); !slept)
      co_return std::unexpected(kube::from_transport(slept.error()));
  }
  const std::string_view group = json::get_string(*migration, "spec", "resource", "group");
  const auto discovery = CO_TRY(co_await Discovery::ask(&hub().client(), &hub().names()));
  for (const Discovery::Kind& kind : discovery->kinds()) {
    if (kind.resource.group != group || kind.resource.group_resource() != name) continue;
    if (!kind.can("list") || !kind.can("patch"))
      co_return Progress{true, std::format("resource {} cannot be listed and patched", name)};
    cursor->resource = kind.resource;
    co_return Progress{};
  }
  for (const std::string& version : discovery->missing()) {
    if (kube::parse_group_version(version).group != group) continue;
    co_return std::unexpected(kube::ApiError{.code = 503,
                                             .reason = "ServiceUnavailable",
                                             .message = version + " does not answer",
                                             .retry_after = {}});
  }
  co_return Progress{true,
                     std::format("resource {} is not served; expected a plural name and a group as "
                                 "`kubectl api-resources` lists them",
                                 name)};
}

Task<kube::ApiResult<StorageVersionMigrator::Progress>> StorageVersionMigrator::advance(
    kube::ObjectPtr migration, Cursor* cursor) {
  if (!cursor->resource) co_return co_await find_resource(std::move(migration), cursor);
  kube::ListOptions options;
  options.limit = page_size;
  options.continue_token = cursor->continue_token;
  options.metadata_only = true;
  auto page = co_await hub().client().list(*cursor->resource, {}, std::move(options));
  if (!page && page.error().is_gone()) {
    cursor->continue_token.clear();
    cursor->relisting = true;
    co_return Progress{};
  }
  if (!page) {
    if (page.error().is_not_found()) *cursor = {};  // its definition or that version has gone
    if (!ends_migration(page.error())) co_return std::unexpected(page.error());
    co_return Progress{true, "cannot list the objects: " + page.error().message};
  }
  const std::string_view revision = kube::resource_version_of(*page);
  if (json::get_string(*migration, "status", "resourceVersion").empty() && !revision.empty()) {
    json::Value begun = *migration;
    json::set(begun, {"status", "resourceVersion"}, json::Value(revision));
    Decision decision;
    decision.writes.push_back(update_status(storage_version_migrations, std::move(begun)));
    CO_TRY(co_await hub().execute(std::move(decision), component()));
    co_return Progress{};
  }
  co_return co_await rewrite_page(std::move(migration), std::move(*page), cursor);
}

Task<kube::ApiResult<StorageVersionMigrator::Progress>> StorageVersionMigrator::rewrite_page(
    kube::ObjectPtr migration, json::Value page, Cursor* cursor) {
  for (const json::Value& object : json::ensure_array(page, {"items"})) {
    std::string key = kube::key_of(object);
    if (cursor->relisting && key <= cursor->last_key) continue;
    if (needs_rewrite(*migration, object)) {
      json::Value guards = json::Object();
      json::set(guards, {"metadata", "uid"}, json::Value(kube::uid_of(object)));
      json::set(guards, {"metadata", "resourceVersion"},
                json::Value(kube::resource_version_of(object)));
      const auto written = co_await hub().client().patch(
          *cursor->resource, std::string(kube::namespace_of(object)),
          std::string(kube::name_of(object)), kube::PatchType::merge, std::move(guards));
      // Somebody else has written or deleted it since the list: that is as good.
      const bool done = written || written.error().is_conflict() ||
                        (written.error().is_not_found() && !written.error().is_unserved());
      if (!done && !ends_migration(written.error())) co_return std::unexpected(written.error());
      if (!done)
        co_return Progress{true,
                           std::format("cannot rewrite {}: {}", key, written.error().message)};
    }
    cursor->last_key = std::move(key);
  }
  const std::string_view next = json::get_string(page, "metadata", "continue");
  if (!next.empty()) cursor->continue_token = next;
  co_return Progress{next.empty(), {}};
}

}  // namespace tripod::controllers
