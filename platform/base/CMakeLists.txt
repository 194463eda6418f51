tripod_library(base
  SOURCES
    bytes.cpp check.cpp concat.cpp log.cpp metrics.cpp result.cpp test_build.cpp text.cpp time.cpp
    encoding/base64.cpp encoding/byte_order_mark.cpp encoding/utf8.cpp
    hash/crc32c.cpp hash/md5.cpp hash/pbkdf2.cpp hash/sha1.cpp hash/sha256.cpp format.cpp
  DEPS dep_nettle)
