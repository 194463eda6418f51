tripod_library(operations COLD
  SOURCES
    catalog.cpp checkpoint.cpp context.cpp explanation.cpp operations.cpp
    apps/app_table.cpp apps/apps.cpp apps/pauses.cpp apps/snapshot_reader.cpp
    backup/backup.cpp backup/backup_file.cpp backup/job.cpp backup/lease.cpp backup/restore.cpp
    backup/targets/s3_client.cpp
    backup/targets/s3_store.cpp backup/sink.cpp backup/source.cpp backup/targets/targets.cpp
    backup/restore_volumes.cpp backup/stored_backup.cpp backup/targets/target_access.cpp
    backup/inventory.cpp backup/restore_folders.cpp
    backup/restic/restore_claim.cpp backup/restic/retention.cpp backup/restic/sparse_files.cpp
    backup/restic/catalog.cpp backup/restic/claim_job.cpp backup/restic/output.cpp
    backup/restic/repository_backup.cpp backup/restic/restic.cpp backup/restic/restore_files.cpp backup/restic/save.cpp
    backup/restic/verify.cpp backup/targets/repository_files.cpp
    backup/restic/claim_save.cpp backup/restic/consistency/capture.cpp
    client/admin.cpp client/authorities.cpp client/board.cpp client/changes.cpp client/connection.cpp
    client/connection_pool.cpp client/identity.cpp client/jobs.cpp
    client/inventory.cpp client/lock.cpp client/profiles.cpp client/session.cpp client/steps.cpp client/trial_checks.cpp
    cluster/address.cpp cluster/certs.cpp cluster/config.cpp cluster/image_send.cpp cluster/membership.cpp
    cluster/config_checks.cpp cluster/console/console_access.cpp cluster/power.cpp cluster/tokens.cpp
    cluster/secrets.cpp cluster/workers.cpp
    deploy/deploy.cpp deploy/manifest.cpp status/dashboard/pod_details.cpp status/summary.cpp
    setup/adopt.cpp setup/adoption_plan.cpp setup/init.cpp setup/pki.cpp
    status/dashboard/dashboard.cpp status/diagnostics.cpp status/selftest.cpp status/selftest_findings.cpp
    status/dashboard/dashboard_data.cpp status/dashboard/history.cpp status/status.cpp
    status/cluster_facts.cpp status/health_monitor.cpp status/test_alerts.cpp
    settings/listing.cpp settings/preview.cpp settings/probe.cpp settings/problems.cpp
    status/dashboard/cluster_poller.cpp cluster/move.cpp cluster/recover.cpp cluster/rotation.cpp cluster/uncordon.cpp
    updates/release.cpp updates/signed_release.cpp updates/update.cpp updates/update_file.cpp
    updates/notes/findings.cpp updates/notes/notes.cpp updates/notes/preflight.cpp
    volumes/commands.cpp volumes/repair.cpp volumes/transfer.cpp volumes/volume.cpp volumes/volume_api.cpp
    volumes/claim_pause.cpp
    volumes/class_change/old_data.cpp volumes/class_change/plan.cpp volumes/class_change/replicate.cpp
    objects/addresses.cpp objects/clean.cpp objects/create.cpp objects/object_api.cpp objects/plan.cpp
    objects/rename.cpp
    cluster/console/console_certificate.cpp cluster/console/console_sync.cpp
    cluster/local_ca/command.cpp cluster/local_ca/distribution.cpp
    backup/namespaces/choose_backup.cpp backup/namespaces/claim_plan.cpp backup/namespaces/claim_steps.cpp
    backup/namespaces/namespace_plan.cpp backup/namespaces/report.cpp backup/namespaces/restore_namespace.cpp
    backup/namespaces/saved_namespace.cpp backup/list.cpp backup/targets/target_probe.cpp
    migration/export/check_command.cpp migration/export/copy_plan.cpp migration/export/export.cpp
    migration/export/group_copy.cpp migration/export/hold.cpp migration/export/interruption.cpp
    migration/export/selection.cpp migration/export/source_cluster.cpp migration/folder/export_folder.cpp
    migration/folder/export_index.cpp migration/folder/object_edits.cpp migration/folder/object_files.cpp
    migration/folder/read_folder.cpp migration/import/claim_data.cpp migration/import/import.cpp
    migration/import/plan/claims.cpp migration/import/plan/classes.cpp migration/import/plan/manifests.cpp
    migration/import/plan/nodes.cpp migration/import/plan/phases.cpp migration/import/plan/placement.cpp
    migration/import/plan/plan.cpp migration/import/plan/selection.cpp migration/import/plan/services.cpp
    migration/import/plan/settings.cpp migration/import/plan/workloads.cpp migration/import/readiness.cpp
    migration/import/report.cpp migration/import/steps.cpp migration/transfer/archive_inspector.cpp
    migration/transfer/claim_scripts.cpp migration/transfer/claim_transfer.cpp migration/transfer/exec.cpp
    migration/transfer/partial_archive.cpp migration/transfer/pod_manifest.cpp migration/transfer/progress.cpp
    migration/transfer/transfer_pod.cpp
  DEPS
    tripod_management tripod_node tripod_alerts tripod_update tripod_etcd_backup tripod_kube_client tripod_archive
    tripod_apps tripod_linux tripod_boards_replication
    tripod_protocol tripod_pki tripod_ini tripod_async tripod_web tripod_yaml tripod_migration tripod_websocket)
target_include_directories(tripod_operations PRIVATE ${CMAKE_BINARY_DIR}/generated)

# The console describes each setting by the same comment as docs/reference/settings.md does.
foreach(example ${CMAKE_SOURCE_DIR}/config/board-1.ini ${CMAKE_SOURCE_DIR}/config/external/board-1.ini)
  file(READ ${example} text)
  string(APPEND example_settings "${text}\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example})
endforeach()
configure_file(settings/examples.h.in ${CMAKE_BINARY_DIR}/generated/firmware/operations/settings/examples.h @ONLY)

# The images of release 0.4.0 and earlier carry no upgrade notes.
file(READ updates/notes/upgrade-notes.yaml upgrade_notes)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS updates/notes/upgrade-notes.yaml)
configure_file(updates/notes/table.h.in ${CMAKE_BINARY_DIR}/generated/firmware/operations/updates/notes/table.h @ONLY)
