tripod_library(sqlite
  SOURCES database.cpp freelist.cpp page_buffers.cpp scratch_wal.cpp vfs_file.cpp wal_check.cpp
  DEPS tripod_base tripod_os dep_sqlite)
