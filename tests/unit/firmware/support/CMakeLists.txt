tripod_library(test_support
  SOURCES memory_api.cpp
  DEPS tripod_kube_client tripod_kube tripod_http tripod_async tripod_json tripod_base)

# Every GoogleTest program is a test build. The linker prefers this object to the weak definition in tripod_base.
add_library(tripod_test_build OBJECT test_build.cpp)
target_link_libraries(tripod_test_build PRIVATE tripod_flags)
target_sources(dep_gtest INTERFACE $<TARGET_OBJECTS:tripod_test_build>)
add_dependencies(dep_gtest tripod_test_build)

# The product with the checks of a test build, for end-to-end tests without a sanitizer. Built on request.
tripod_program(tripod-checked
  SOURCES ${CMAKE_SOURCE_DIR}/firmware/main.cpp
  DEPS tripod_cli tripod_test_build)
set_target_properties(tripod-checked PROPERTIES EXCLUDE_FROM_ALL ON)
