# Shared by the toolchain files of all targets: clang and lld, 19 or later, against a Debian 13 sysroot that
# `tools/sysroot ARCH` extracted. The host's own libraries are never used.
set(CMAKE_SYSTEM_NAME Linux)

if(DEFINED ENV{XDG_CACHE_HOME})
  set(tripod_cache "$ENV{XDG_CACHE_HOME}/tripod")
else()
  set(tripod_cache "$ENV{HOME}/.cache/tripod")
endif()
set(CMAKE_SYSROOT "${tripod_cache}/sysroot/${tripod_debian_arch}")
if(NOT EXISTS "${CMAKE_SYSROOT}/.tripod-date")
  message(FATAL_ERROR "no current sysroot at ${CMAKE_SYSROOT}; run: tools/sysroot ${tripod_debian_arch}")
endif()

set(CMAKE_LIBRARY_ARCHITECTURE ${tripod_triple})

execute_process(COMMAND "${CMAKE_CURRENT_LIST_DIR}/../tools/lib/llvm-version" OUTPUT_VARIABLE tripod_llvm
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(CMAKE_C_COMPILER clang-${tripod_llvm})
set(CMAKE_CXX_COMPILER clang++-${tripod_llvm})
set(CMAKE_AR llvm-ar-${tripod_llvm})
set(CMAKE_RANLIB llvm-ranlib-${tripod_llvm})
set(CMAKE_C_COMPILER_TARGET ${tripod_triple})
set(CMAKE_CXX_COMPILER_TARGET ${tripod_triple})
set(CMAKE_C_FLAGS_INIT "${tripod_target_flags}")
set(CMAKE_CXX_FLAGS_INIT "${tripod_target_flags}")
set(CMAKE_EXE_LINKER_FLAGS_INIT "-fuse-ld=lld-${tripod_llvm}")
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)

# A card keeps the whole program in memory, so the unwind tables of our code go into the symbol file, and the backtrace
# of a crash follows frame pointers. 32-bit ARM has no uniform frame layout, and its tables are small.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "armv7")
  set(tripod_unwind_flags -fasynchronous-unwind-tables)
else()
  set(tripod_unwind_flags -fno-omit-frame-pointer -fno-asynchronous-unwind-tables -fno-unwind-tables
    -fforce-dwarf-frame)
endif()

set(CMAKE_FIND_ROOT_PATH "${CMAKE_SYSROOT}")
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
