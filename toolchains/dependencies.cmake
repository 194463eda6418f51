# The libraries the house stands on, from the sysroot, always the static archive. One dep_NAME target each;
# only the one platform/ folder that wraps a library links its target.

function(tripod_dependency name)
  add_library(dep_${name} INTERFACE)
  foreach(archive ${ARGN})
    find_library(archive_${archive} NAMES lib${archive}.a REQUIRED)
    target_link_libraries(dep_${name} INTERFACE ${archive_${archive}})
    if(NOT name STREQUAL "gtest")
      set_property(GLOBAL APPEND PROPERTY tripod_linked_archives lib${archive}.a)
    endif()
  endforeach()
endfunction()

tripod_dependency(uv uv)
tripod_dependency(mbedtls mbedtls mbedx509 mbedcrypto)
tripod_dependency(nettle hogweed nettle gmp)
tripod_dependency(sqlite sqlite3)
tripod_dependency(inih inih)
tripod_dependency(nghttp2 nghttp2)
tripod_dependency(llhttp llhttp)
# Debian's stripping has invalidated this archive's table of significant addresses, and lld would warn in every link.
execute_process(COMMAND llvm-objcopy-${tripod_llvm} --preserve-dates --remove-section=.llvm_addrsig
  ${archive_llhttp} ${CMAKE_BINARY_DIR}/libllhttp.a COMMAND_ERROR_IS_FATAL ANY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${archive_llhttp})
set_property(TARGET dep_llhttp PROPERTY INTERFACE_LINK_LIBRARIES ${CMAKE_BINARY_DIR}/libllhttp.a)
tripod_dependency(boost_json boost_container)  # the rest is platform/json/library.cpp
tripod_dependency(snappy snappy)
tripod_dependency(zlib z)
tripod_dependency(yaml yaml)
tripod_dependency(zstd zstd)
tripod_dependency(lzma lzma)
tripod_dependency(nftnl nftnl mnl)
set(abseil
  base city debugging_internal decode_rust_punycode demangle_internal demangle_rust examine_stack graphcycles_internal
  hash int128 kernel_timeout_internal log_globals log_internal_format log_internal_globals log_internal_log_sink_set
  log_internal_message log_internal_proto log_sink low_level_hash malloc_internal raw_hash_set raw_logging_internal
  spinlock_wait stacktrace str_format_internal strerror string_view strings symbolize synchronization throw_delegate
  time time_zone utf8_for_code_point)
list(TRANSFORM abseil PREPEND absl_)
tripod_dependency(re2 re2 ${abseil})  # the parts of Abseil that RE2 needs; lld takes them in any order
target_link_libraries(dep_sqlite INTERFACE m)
if(TRIPOD_TESTS)
  tripod_dependency(gtest gmock gtest_main gtest)
endif()
