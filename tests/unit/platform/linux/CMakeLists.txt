tripod_test(platform_linux_test LABEL unit
  SOURCES crash/crash_file_test.cpp
          files/directory_trees_test.cpp files/log_vfs_test.cpp machine_test.cpp net/relay_test.cpp net/udp_test.cpp
          files/openat2_test.cpp files/tree_listing_test.cpp net/name_service_test.cpp
  DEPS tripod_linux tripod_async tripod_sqlite)
