#pragma once
// What StorageVersionMigrations and the definitions of their custom kinds say, with the conditions
// and reasons of Kubernetes. Pure.
//
// `definition` is the CustomResourceDefinition of the migration's resource; null for other kinds.

#include "firmware/controllers/shell/decision.h"

namespace tripod::controllers {

inline constexpr kube::Resource storage_version_migrations{
    "storagemigration.k8s.io", "v1", "storageversionmigrations", "StorageVersionMigration", false};
inline constexpr kube::Resource custom_definitions{
    "apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", false};

/// "secrets", "widgets.example.com": the name that its definition has, too.
std::string migrated_resource(const json::Value& migration);

/// Of the migrations of one resource, one runs at a time: the one that has begun, else the oldest
/// that has not ended. Null if all have ended.
kube::ObjectPtr migration_to_run(const std::vector<kube::ObjectPtr>& migrations);

Decision begin_migration(json::Value migration, const json::Value* definition, WallTime now);

/// The object was last written before the migration began.
bool needs_rewrite(const json::Value& migration, const json::Value& object);

/// Trying again will not help: the migration has failed.
bool ends_migration(const kube::ApiError& error);

/// `failure` is empty if all objects were rewritten. Then status.storedVersions of the definition
/// keeps only the storage version, unless the definition's spec has changed meanwhile.
Decision end_migration(json::Value migration, const json::Value* definition,
                       std::string_view failure, WallTime now);

/// No migration runs, but the definition may still say so: one was deleted halfway.
Decision release_definition(const json::Value* definition, WallTime now);

}  // namespace tripod::controllers
