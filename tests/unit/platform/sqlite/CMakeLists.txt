tripod_test(platform_sqlite_test LABEL unit
  SOURCES database_test.cpp freelist_test.cpp page_buffers_test.cpp scratch_wal_test.cpp wal_reset_test.cpp
  DEPS tripod_sqlite tripod_sim)
