# The toolchain file of the machine that builds.
cmake_host_system_information(RESULT tripod_host QUERY OS_PLATFORM)
if(NOT tripod_host MATCHES "^(x86_64|aarch64)$")
  message(FATAL_ERROR "tripod builds on x86_64 and aarch64, not on ${tripod_host}")
endif()
include("${CMAKE_CURRENT_LIST_DIR}/${tripod_host}.cmake")
