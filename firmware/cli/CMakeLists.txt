configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/firmware/cli/version.h @ONLY)
foreach(kind html css js)
  file(READ manage/dashboard/page.${kind} page_${kind})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS manage/dashboard/page.${kind})
endforeach()
configure_file(manage/dashboard/assets.h.in ${CMAKE_BINARY_DIR}/generated/firmware/cli/manage/dashboard/assets.h @ONLY)

tripod_library(cli COLD
  SOURCES
    admin.cpp arguments.cpp cli.cpp commands/address.cpp commands/api.cpp commands/image.cpp
    commands/image_send.cpp commands/init.cpp commands/pki.cpp commands/reset.cpp commands/session.cpp
    commands/install.cpp commands/snapshot.cpp commands/update.cpp completion.cpp connections.cpp help.cpp
    manage/adopt.cpp manage/certs.cpp manage/config.cpp manage/diagnostics.cpp manage/manage.cpp
    manage/membership.cpp manage/power.cpp manage/status.cpp manage/dashboard/dashboard.cpp
    manage/backup/backup.cpp manage/backup/backup_file.cpp manage/backup/restore.cpp manage/backup/targets.cpp
    manage/backup/s3_store.cpp manage/backup/sink.cpp
    manage/volumes/commands.cpp manage/volumes/repair.cpp manage/volumes/transfer.cpp manage/volumes/volume.cpp
    manage/volumes/volume_api.cpp
    manage/client/authorities.cpp manage/client/board.cpp manage/client/context.cpp manage/client/inventory.cpp
    manage/client/profiles.cpp manage/client/steps.cpp
  DEPS
    tripod_appliance tripod_etcd_backup tripod_kube_client tripod_kubelet_images tripod_node tripod_update
    tripod_boards_pod_network tripod_linux tripod_pki tripod_ini tripod_async tripod_archive tripod_management)
target_include_directories(tripod_cli PRIVATE ${CMAKE_BINARY_DIR}/generated)
