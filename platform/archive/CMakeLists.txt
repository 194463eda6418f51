tripod_library(archive
  SOURCES cksum.cpp small_tar.cpp sparse_map.cpp tar_reader.cpp unpacker.cpp xz.cpp zstd.cpp
  DEPS tripod_base tripod_http dep_lzma dep_zstd)
