tripod_library(cli COLD
  SOURCES
    arguments.cpp cli.cpp command_table.cpp commands/image.cpp commands/install.cpp commands/reset.cpp
    commands/components.cpp commands/snapshot.cpp
    completion.cpp dispatch.cpp error_text.cpp help.cpp terminal.cpp
  DEPS
    tripod_appliance tripod_console tripod_monitor tripod_operations tripod_etcd_backup tripod_kubelet_images
    tripod_node tripod_boards_pod_network tripod_linux tripod_ini tripod_async tripod_archive tripod_management)
target_include_directories(tripod_cli PRIVATE ${CMAKE_BINARY_DIR}/generated)
