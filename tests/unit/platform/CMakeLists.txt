tripod_test(platform_base_test LABEL unit
  SOURCES base/crc32c_test.cpp base/metrics_test.cpp base/sha256_test.cpp base/shrink_test.cpp base/text_test.cpp
          base/time_test.cpp
  DEPS tripod_base)
tripod_test(platform_async_test LABEL unit
  SOURCES async/one_by_one_test.cpp async/steps_test.cpp async/task_test.cpp
  DEPS tripod_async)
add_subdirectory(json)
add_subdirectory(yaml)
add_subdirectory(snappy)
add_subdirectory(zlib)
add_subdirectory(spdy)
add_subdirectory(regex)
add_subdirectory(websocket)
add_subdirectory(sqlite)
add_subdirectory(ini)
add_subdirectory(dns)
add_subdirectory(http)
add_subdirectory(archive)
add_subdirectory(https)
add_subdirectory(quota)
add_subdirectory(pki)
add_subdirectory(linux)
add_subdirectory(tls)
add_subdirectory(grpc)
add_subdirectory(sim)
add_subdirectory(boards)
