tripod_library(sqlite
  SOURCES database.cpp scratch_wal.cpp
  DEPS tripod_base dep_sqlite)
