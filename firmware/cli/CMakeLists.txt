configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/firmware/cli/version.h @ONLY)

tripod_library(cli COLD
  SOURCES
    admin.cpp arguments.cpp cli.cpp commands/address.cpp commands/api.cpp commands/image.cpp
    commands/image_send.cpp commands/init.cpp commands/pki.cpp commands/reset.cpp commands/session.cpp
    commands/install.cpp commands/snapshot.cpp commands/update.cpp connections.cpp
  DEPS
    tripod_appliance tripod_etcd_backup tripod_kube_client tripod_kubelet_images tripod_node tripod_update
    tripod_boards_pod_network tripod_linux tripod_pki tripod_ini tripod_async)
target_include_directories(tripod_cli PRIVATE ${CMAKE_BINARY_DIR}/generated)
