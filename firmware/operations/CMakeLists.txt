tripod_library(operations COLD
  SOURCES
    catalog.cpp
    operations.cpp
    app_control/app_plans.cpp
    app_control/claim_deletion.cpp
    app_control/commands.cpp
    app_control/workload_edits.cpp
    apps/app_table.cpp
    apps/apps.cpp
    apps/pauses.cpp
    apps/snapshot_reader.cpp
    cluster/address.cpp
    cluster/address_plan.cpp
    cluster/certs.cpp
    cluster/console.cpp
    cluster/drain.cpp
    cluster/external_topology.cpp
    cluster/image_send.cpp
    cluster/keys_plan.cpp
    cluster/local_ca.cpp
    cluster/membership.cpp
    cluster/membership_plan.cpp
    cluster/move.cpp
    cluster/power.cpp
    cluster/power_plan.cpp
    cluster/recover.cpp
    cluster/recovery_plan.cpp
    cluster/rotation.cpp
    cluster/secrets.cpp
    cluster/tokens.cpp
    cluster/workers.cpp
    deploy/deploy.cpp
    deploy/deploy_plan.cpp
    provisioning/init.cpp
    provisioning/pki.cpp
    provisioning/problems.cpp
    provisioning/relocate.cpp
    provisioning/steps.cpp
    provisioning/topology.cpp
    settings/config.cpp
    settings/config_checks.cpp
    settings/listing.cpp
    settings/preview.cpp
    settings/probe.cpp
    setup/adopt.cpp
    setup/adoption_plan.cpp
    setup/foreign_snapshot.cpp
    setup/restore.cpp
    setup/restore_plan.cpp
    status/diagnostics.cpp
    status/plans.cpp
    status/selftest.cpp
    status/selftest_findings.cpp
    status/status.cpp
    status/summary.cpp
    status/test_alerts.cpp
    status/dashboard/cluster_poller.cpp
    status/dashboard/dashboard.cpp
    status/dashboard/dashboard_data.cpp
    status/dashboard/history.cpp
    status/dashboard/pod_details.cpp
    updates/release.cpp
    updates/signed_release.cpp
    updates/update.cpp
    updates/update_file.cpp
    updates/update_plan.cpp
    updates/notes/findings.cpp
    updates/notes/notes.cpp
    updates/notes/preflight.cpp
    volumes/commands.cpp
    volumes/repair.cpp
    volumes/class_change/old_data.cpp
    volumes/class_change/replicate.cpp
  DEPS
    tripod_backup tripod_migration tripod_alerts tripod_update tripod_apps tripod_web tripod_yaml)
target_include_directories(tripod_operations PRIVATE ${CMAKE_BINARY_DIR}/generated)

# The console describes each setting by the same comment as docs/reference/settings.md does.
foreach(name board-1.ini external/board-1.ini external/etcd-1.ini)
  set(example ${CMAKE_SOURCE_DIR}/config/${name})
  file(READ ${example} text)
  string(APPEND example_settings "${text}\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example})
endforeach()
configure_file(settings/examples.h.in ${CMAKE_BINARY_DIR}/generated/firmware/operations/settings/examples.h @ONLY)

# The images of release 0.4.0 and earlier carry no upgrade notes.
file(READ updates/notes/upgrade-notes.yaml upgrade_notes)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS updates/notes/upgrade-notes.yaml)
configure_file(updates/notes/table.h.in ${CMAKE_BINARY_DIR}/generated/firmware/operations/updates/notes/table.h @ONLY)
