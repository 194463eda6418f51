tripod_library(archive
  SOURCES tar_reader.cpp unpacker.cpp zstd.cpp
  DEPS tripod_base tripod_http dep_zstd)
