#include "firmware/controllers/migration/decisions.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view migrating = "StorageMigrating";  // a condition of definitions

bool is_true(const json::Value& object, std::string_view type) {
  return kube::condition_status(object, type) == "True";
}

/// Sets the condition, with the object's generation.
void say(json::Value& object, const kube::Condition& condition, WallTime now) {
  kube::set_condition(object, condition, now);
  const std::int64_t generation = kube::generation_of(object);
  for (json::Value& each : json::ensure_array(object, {"status", "conditions"})) {
    if (json::get_string(each, "type") == condition.type)
      json::set(each, {"observedGeneration"}, generation);
  }
}

Write finish_definition(json::Value definition, bool succeeded, WallTime now) {
  // With another generation, the storage version may be another one than the first objects got.
  const bool unchanged = json::get_int(*kube::condition(definition, migrating),
                                       "observedGeneration") == kube::generation_of(definition);
  const json::Array* versions = json::get_array(definition, "spec", "versions");
  if (succeeded && unchanged && versions) {
    json::Array stored;
    for (const json::Value& version : *versions) {
      if (json::get_bool(version, "storage"))
        stored.emplace_back(json::get_string(version, "name"));
    }
    json::set(definition, {"status", "storedVersions"}, std::move(stored));
  }
  const std::string_view message =
      !succeeded  ? "The migration did not finish; storedVersions is unchanged."
      : unchanged ? "All objects are stored in the storage version."
                  : "The definition changed during the migration, so storedVersions is unchanged. "
                    "Create another migration.";
  say(definition,
      {migrating, "False", succeeded ? "MigrationSucceeded" : "MigrationFailed", message}, now);
  return update_status(custom_definitions, std::move(definition));
}

}  // namespace

std::string migrated_resource(const json::Value& migration) {
  const std::string_view group = json::get_string(migration, "spec", "resource", "group");
  return std::format("{}{}{}", json::get_string(migration, "spec", "resource", "resource"),
                     group.empty() ? "" : ".", group);
}

kube::ObjectPtr migration_to_run(const std::vector<kube::ObjectPtr>& migrations) {
  const auto rank = [](const json::Value& migration) {
    return std::tuple(!is_true(migration, "Running"),
                      json::get_string(migration, "metadata", "creationTimestamp"),
                      kube::name_of(migration));
  };
  kube::ObjectPtr first;
  for (const kube::ObjectPtr& each : migrations) {
    if (is_true(*each, "Succeeded") || is_true(*each, "Failed")) continue;
    if (!first || rank(*each) < rank(*first)) first = each;
  }
  return first;
}

Decision begin_migration(json::Value migration, const json::Value* definition, WallTime now) {
  Decision decision;
  if (definition) {
    json::Value marked = *definition;
    const std::string message = std::format("Migration {} is running.", kube::name_of(migration));
    say(marked, {migrating, "True", "MigrationRunning", message}, now);
    decision.writes.push_back(update_status(custom_definitions, std::move(marked)));
  }
  say(migration, {"Running", "True", "MigrationRunning", "Objects are being rewritten."}, now);
  decision.writes.push_back(update_status(storage_version_migrations, std::move(migration)));
  return decision;
}

bool needs_rewrite(const json::Value& migration, const json::Value& object) {
  const auto begun =
      to_number<std::uint64_t>(json::get_string(migration, "status", "resourceVersion"));
  const auto written = to_number<std::uint64_t>(kube::resource_version_of(object));
  return !begun || !written || *written <= *begun;
}

bool ends_migration(const kube::ApiError& error) {
  if (error.is_corrupt()) return true;
  return error.code == 400 || error.code == 403 || error.code == 405 || error.code == 413 ||
         error.code == 415 || error.code == 422;
}

Decision end_migration(json::Value migration, const json::Value* definition,
                       std::string_view failure, WallTime now) {
  Decision decision;
  // The definition first: whoever waits for the migration then finds storedVersions updated.
  if (definition && is_true(*definition, migrating))
    decision.writes.push_back(finish_definition(*definition, failure.empty(), now));
  say(migration, {"Running", "False", "MigrationCompleted", "The migration has ended."}, now);
  if (failure.empty()) {
    say(migration,
        {"Succeeded", "True", "StorageVersionMigrationSucceeded", "All objects are up to date."},
        now);
  } else {
    say(migration, {"Failed", "True", "StorageVersionMigrationFailed", failure}, now);
  }
  decision.writes.push_back(update_status(storage_version_migrations, std::move(migration)));
  return decision;
}

Decision release_definition(const json::Value* definition, WallTime now) {
  Decision decision;
  if (definition && is_true(*definition, migrating))
    decision.writes.push_back(finish_definition(*definition, false, now));
  return decision;
}

}  // namespace tripod::controllers
