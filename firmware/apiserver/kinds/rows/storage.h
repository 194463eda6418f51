#pragma once
// Rows of storage: core's volumes and claims, and the group storage.k8s.io. For rows.cpp.

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/printers/printers.h"

namespace tripod::apiserver::rows {

namespace storage_columns {

inline constexpr Column volume_attributes_class{
    "VolumeAttributesClass",          "string",    "",       0, "Class of the volume's attributes.",
    "spec.volumeAttributesClassName", Show::value, "<unset>"};
inline constexpr Column volume_mode{
    "VolumeMode",      "string",    "",       1, "File system or block device.",
    "spec.volumeMode", Show::value, "<unset>"};

inline constexpr std::array volume{
    columns::name,
    Column{"Capacity", "string", "", 0, "Size of the volume.", "spec.capacity.storage", Show::value,
           "0"},
    Column{.name = "Access Modes",
           .type = "string",
           .description = "How it can be mounted.",
           .make = printers::volume_modes},
    Column{"Reclaim Policy", "string", "", 0, "What happens when its claim is gone.",
           "spec.persistentVolumeReclaimPolicy"},
    Column{.name = "Status",
           .type = "string",
           .description = "Phase of the volume.",
           .make = printers::phase},
    Column{.name = "Claim",
           .type = "string",
           .description = "The claim that it is bound to.",
           .make = printers::volume_claim},
    Column{"StorageClass", "string", "", 0, "Class of the volume.", "spec.storageClassName"},
    volume_attributes_class,
    Column{"Reason", "string", "", 0, "Why it is in that phase.", "status.reason"},
    columns::age,
    volume_mode,
};
inline constexpr std::array claim{
    columns::name,
    Column{.name = "Status",
           .type = "string",
           .description = "Phase of the claim.",
           .make = printers::phase},
    Column{"Volume", "string", "", 0, "The volume that it is bound to.", "spec.volumeName"},
    Column{"Capacity", "string", "", 0, "Size of that volume.", "status.capacity.storage"},
    Column{.name = "Access Modes",
           .type = "string",
           .description = "How that volume is mounted.",
           .make = printers::claim_modes},
    Column{"StorageClass", "string", "", 0, "Class of the claim.", "spec.storageClassName"},
    volume_attributes_class,
    columns::age,
    volume_mode,
};
inline constexpr std::array storage_class{
    Column{.name = "Name",
           .type = "string",
           .format = "name",
           .description = columns::name.description,
           .make = printers::storage_class_name},
    Column{"Provisioner", "string", "", 0, "Who makes its volumes.", "provisioner"},
    Column{"ReclaimPolicy", "string", "", 0, "What happens to volumes without a claim.",
           "reclaimPolicy", Show::value, "Delete"},
    Column{"VolumeBindingMode", "string", "", 0, "When volumes are made and bound.",
           "volumeBindingMode", Show::value, "Immediate"},
    Column{"AllowVolumeExpansion", "string", "", 0, "Whether claims may grow.",
           "allowVolumeExpansion", Show::value, "false"},
    columns::age,
};
inline constexpr std::array attributes_class{
    columns::name, Column{"DriverName", "string", "", 0, "Driver that knows them.", "driverName"},
    columns::age};
inline constexpr std::array attachment{
    columns::name,
    Column{"Attacher", "string", "name", 0, "Driver that attaches.", "spec.attacher"},
    Column{"PV", "string", "", 0, "The volume.", "spec.source.persistentVolumeName"},
    Column{"Node", "string", "", 0, "The node.", "spec.nodeName"},
    Column{"Attached", "boolean", "", 0, "Whether it is attached.", "status.attached"},
    columns::age,
};
inline constexpr std::array csi_node{
    columns::name,
    Column{"Drivers", "integer", "", 0, "Number of drivers on the node.", "spec.drivers",
           Show::count},
    columns::age};
inline constexpr std::array csi_driver{
    columns::name,
    Column{"AttachRequired", "boolean", "", 0, "Whether volumes are attached.",
           "spec.attachRequired"},
    Column{"PodInfoOnMount", "boolean", "", 0, "Whether the driver is told of the pod.",
           "spec.podInfoOnMount"},
    Column{"StorageCapacity", "boolean", "", 0, "Whether it publishes its capacity.",
           "spec.storageCapacity"},
    Column{.name = "TokenRequests",
           .type = "string",
           .description = "Audiences of the tokens that it wants.",
           .make = printers::token_audiences},
    Column{"RequiresRepublish", "boolean", "", 0, "Whether volumes are published again.",
           "spec.requiresRepublish"},
    Column{"Modes", "string", "", 0, "Persistent or ephemeral volumes.",
           "spec.volumeLifecycleModes", Show::list, "<none>"},
    columns::age,
};

}  // namespace storage_columns

inline constexpr std::array short_volumes{std::string_view("pv")};
inline constexpr std::array short_claims{std::string_view("pvc")};
inline constexpr std::array short_storage_classes{std::string_view("sc")};
inline constexpr std::array short_attributes_classes{std::string_view("vac")};

inline constexpr std::array volumes{
    Resource{.kind = {"", "v1", "PersistentVolumeClaim"},
             .plural = "persistentvolumeclaims",
             .singular = "persistentvolumeclaim",
             .short_names = short_claims,
             .storage_prefix = "/registry/persistentvolumeclaims/",
             .columns = storage_columns::claim,
             .has_status = true,
             .returns_deleted = true,
             .prepare_create = kinds::create_claim,
             .prepare_update = kinds::update_claim,
             .minor_needed = kinds::minor_needed_by_claim},
    Resource{.kind = {"", "v1", "PersistentVolume"},
             .plural = "persistentvolumes",
             .singular = "persistentvolume",
             .short_names = short_volumes,
             .namespaced = false,
             .storage_prefix = "/registry/persistentvolumes/",
             .columns = storage_columns::volume,
             .has_status = true,
             .returns_deleted = true,
             .prepare_create = kinds::create_volume,
             .prepare_status = kinds::update_volume_status},
};

inline constexpr std::array storage{
    Resource{.kind = {"storage.k8s.io", "v1", "CSIDriver"},
             .plural = "csidrivers",
             .singular = "csidriver",
             .namespaced = false,
             .storage_prefix = "/registry/csidrivers/",
             .columns = storage_columns::csi_driver,
             .has_generation = true,
             .unconditional_update = false,
             .returns_deleted = true,
             .prepare_create = kinds::create_csi_driver,
             .prepare_update = kinds::update_csi_driver},
    Resource{.kind = {"storage.k8s.io", "v1", "CSINode"},
             .plural = "csinodes",
             .singular = "csinode",
             .namespaced = false,
             .storage_prefix = "/registry/csinodes/",
             .columns = storage_columns::csi_node,
             .unconditional_update = false,
             .returns_deleted = true},
    Resource{.kind = {"storage.k8s.io", "v1", "CSIStorageCapacity"},
             .plural = "csistoragecapacities",
             .singular = "csistoragecapacity",
             .storage_prefix = "/registry/csistoragecapacities/",
             .columns = columns::plain,
             .unconditional_update = false},
    Resource{.kind = {"storage.k8s.io", "v1", "StorageClass"},
             .plural = "storageclasses",
             .singular = "storageclass",
             .short_names = short_storage_classes,
             .namespaced = false,
             .storage_prefix = "/registry/storageclasses/",
             .columns = storage_columns::storage_class,
             .returns_deleted = true},
    Resource{.kind = {"storage.k8s.io", "v1", "VolumeAttachment"},
             .plural = "volumeattachments",
             .singular = "volumeattachment",
             .namespaced = false,
             .storage_prefix = "/registry/volumeattachments/",
             .columns = storage_columns::attachment,
             .has_status = true,
             .unconditional_update = false,
             .returns_deleted = true},
    Resource{.kind = {"storage.k8s.io", "v1", "VolumeAttributesClass"},
             .plural = "volumeattributesclasses",
             .singular = "volumeattributesclass",
             .short_names = short_attributes_classes,
             .namespaced = false,
             .storage_prefix = "/registry/volumeattributesclasses/",
             .columns = storage_columns::attributes_class,
             .returns_deleted = true},
};

inline constexpr std::array migration_columns{
    columns::name,
    Column{.name = "Resource",
           .type = "string",
           .description = "The resource whose objects are rewritten.",
           .make = printers::migrated_resource},
    Column{.name = "Status",
           .type = "string",
           .description = "Running, Succeeded, Failed or Unknown.",
           .make = printers::migration_status},
};

/// The stored version, which release 0.4.0 can read. It is served only if runtime-config asks.
inline constexpr Resource beta_migration{
    .kind = {"storagemigration.k8s.io", "v1beta1", "StorageVersionMigration"},
    .plural = "storageversionmigrations",
    .singular = "storageversionmigration",
    .namespaced = false,
    .storage_prefix = "/registry/storageversionmigrations/",
    .columns = migration_columns,
    .has_status = true,
    .has_generation = true,
    .unconditional_update = false};

inline constexpr std::array migrations{[] {
  Resource row = beta_migration;
  row.kind.version = "v1";
  row.stored_as = &beta_migration;
  row.from_storage = kinds::set_served_version;
  row.to_storage = kinds::set_stored_version;
  return row;
}()};

}  // namespace tripod::apiserver::rows
