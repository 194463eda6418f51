tripod_library(linux
  SELDOM child_process descendants detached_thread files/directory_trees files/locked_ files/tree_ files/working_
    local_program net/name_service net/socket_activation stream_relay terminal
  SOURCES allocation.cpp child_process.cpp crash/backtrace.cpp crash/crash_file.cpp crash/hang_detector.cpp
    descendants.cpp files/directory_trees.cpp files/file_reader.cpp
    files/file_storage.cpp files/log_vfs.cpp files/sector_file.cpp files/tree_folder.cpp files/tree_writer.cpp
    files/folder_reader.cpp files/implied_folders.cpp files/locked_folder.cpp
    files/tree_listing.cpp files/uncached_file.cpp
    files/tree_inspector.cpp files/working_directory.cpp net/name_service.cpp net/socket_activation.cpp
    detached_thread.cpp stream_relay.cpp
    local_program.cpp loop.cpp machine.cpp net/passage.cpp net/pipes.cpp net/poll_set.cpp net/relay.cpp
    net/socket_options.cpp net/tcp_network.cpp net/tcp_stream.cpp net/udp.cpp terminal.cpp worker_lane.cpp
  DEPS tripod_base tripod_os tripod_sqlite dep_uv dep_sqlite)
# Linked only into programs that have no operator new of their own.
set_source_files_properties(allocation.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# The unwinder begins in the signal handler, so this file keeps its tables.
set_source_files_properties(crash/backtrace.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -fasynchronous-unwind-tables)
