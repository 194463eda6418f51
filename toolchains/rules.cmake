# How everything in the house is compiled and linked, and the functions that declare it.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")  # ahead of what targets say, so that they may have it otherwise
if(NOT TRIPOD_OPTIMIZE)
  set(CMAKE_CXX_FLAGS_RELEASE "-O0 -DNDEBUG -fno-global-isel")  # the older instruction selector is the quicker one
endif()
find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/toolchains/ccache.sh ${CMAKE_SOURCE_DIR})
endif()

add_library(tripod_flags INTERFACE)
target_include_directories(tripod_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_options(tripod_flags INTERFACE
  -fno-exceptions -fno-rtti -ffile-prefix-map=${CMAKE_SOURCE_DIR}/= -ffunction-sections -fdata-sections
  -fno-semantic-interposition -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wold-style-cast
  -Wnon-virtual-dtor -Woverloaded-virtual -Wcast-align -Wimplicit-fallthrough -Wswitch-enum
  -Wno-missing-field-initializers)
target_compile_definitions(tripod_flags INTERFACE BOOST_JSON_STATIC_LINK BOOST_NO_RTTI _GLIBCXX_ASSERTIONS)
# A later compiler has new warnings, which must not keep anybody from building.
if(TRIPOD_WERROR AND tripod_llvm EQUAL 19)
  target_compile_options(tripod_flags INTERFACE -Werror)
endif()
target_link_options(tripod_flags INTERFACE -Wl,--gc-sections)

if(TRIPOD_SANITIZE)
  # Sanitizers need a dynamic libc; the binary names the sysroot's loader, for the host's glibc is older.
  target_compile_options(tripod_flags INTERFACE
    -O0 -gline-tables-only -fno-omit-frame-pointer -fsanitize=${TRIPOD_SANITIZE} -fno-sanitize-recover=all)
  target_link_options(tripod_flags INTERFACE
    -fsanitize=${TRIPOD_SANITIZE}
    -Wl,--dynamic-linker=${CMAKE_SYSROOT}/${tripod_loader}
    -Wl,-rpath,${CMAKE_SYSROOT}/usr/lib/${tripod_triple})
elseif(TRIPOD_COVERAGE)
  target_compile_options(tripod_flags INTERFACE -fprofile-instr-generate -fcoverage-mapping)
  target_link_options(tripod_flags INTERFACE -fprofile-instr-generate -static)
else()
  target_compile_options(tripod_flags INTERFACE -g0 ${tripod_unwind_flags}
    -fPIE -fstack-protector-strong ${tripod_hardening_flags})
  if(TRIPOD_OPTIMIZE)  # glibc's checks need it
    target_compile_definitions(tripod_flags INTERFACE _FORTIFY_SOURCE=3)
  endif()
  target_link_options(tripod_flags INTERFACE -Wl,-O2,--build-id=sha1 -Wl,-z,relro,-z,now,-z,noexecstack)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "armv7")  # glibc 2.41 has no start-up code for a static PIE there
    target_link_options(tripod_flags INTERFACE -static)
  else()
    target_link_options(tripod_flags INTERFACE -static-pie -Wl,-z,pack-relative-relocs)
  endif()
endif()

set(tripod_small)
if(TRIPOD_OPTIMIZE AND NOT TRIPOD_SANITIZE AND NOT TRIPOD_COVERAGE)
  set(tripod_small -Oz)  # a quarter less code than with -O2
endif()

include(${CMAKE_CURRENT_LIST_DIR}/pgo.cmake)

# Headers that are parsed once per build instead of once per file. tripod_precompiled(NAME "OPTIONS" HEADER...): the set
# NAME. A precompiled header is good only for files that are compiled alike: hence Boost.JSON's definitions for
# everybody (above), and the set with _small for code that is compiled to be small.
function(tripod_precompiled name options)
  if(NOT EXISTS ${CMAKE_BINARY_DIR}/pch/${name}.cpp)  # a new date would compile everything again
    file(WRITE ${CMAKE_BINARY_DIR}/pch/${name}.cpp "")
  endif()
  list(JOIN ARGN "\n#include " includes)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/pch/${name}.h CONTENT "#include ${includes}\n")  # for clang-tidy
  add_library(${name} STATIC ${CMAKE_BINARY_DIR}/pch/${name}.cpp)
  target_link_libraries(${name} PRIVATE tripod_flags)
  target_compile_options(${name} PRIVATE -Xclang -fno-pch-timestamp ${options})
  target_precompile_headers(${name} PRIVATE ${ARGN})
endfunction()
# Only the libraries' headers, so that an edit of ours recompiles no more than what includes it.
set(tripod_headers <platform/base/format.h>
  <algorithm> <array> <charconv> <chrono> <cmath> <coroutine> <cstdint> <deque> <expected> <format> <functional>
  <list> <map>
  <memory> <numeric> <optional> <ranges> <set> <span> <string> <string_view> <unordered_map> <unordered_set> <utility>
  <variant> <vector> <boost/json/monotonic_resource.hpp> <boost/json/value.hpp> <toolchains/instantiations.h>)
tripod_precompiled(tripod_pch "${tripod_pgo_options}" ${tripod_headers})
if(tripod_small)
  tripod_precompiled(tripod_pch_small "${tripod_small}" ${tripod_headers})
endif()

# tripod_library(NAME [COLD] [SELDOM path...] SOURCES file... DEPS target...): the static library tripod_NAME of one
# folder. COLD code runs seldom: the product has it small rather than fast. SELDOM: so do the sources whose paths begin
# so.
# The DEPS edges are the dependency diagram of the house; tests/lint holds them.
function(tripod_library name)
  cmake_parse_arguments(arg "COLD" "" "SELDOM;SOURCES;DEPS" ${ARGN})
  if(arg_SELDOM)
    list(JOIN arg_SELDOM "|" beginnings)
    set(seldom ${arg_SOURCES})
    list(FILTER seldom INCLUDE REGEX "^(${beginnings})")
    list(REMOVE_ITEM arg_SOURCES ${seldom})
    tripod_library(${name}_seldom COLD SOURCES ${seldom} DEPS ${arg_DEPS})
    list(APPEND arg_DEPS tripod_${name}_seldom)
  endif()
  add_library(tripod_${name} STATIC ${arg_SOURCES})
  target_link_libraries(tripod_${name} PUBLIC tripod_flags ${arg_DEPS})
  target_compile_options(tripod_${name} PRIVATE -Xclang -fno-pch-timestamp)
  set(suffix "")
  if(arg_COLD AND tripod_small)
    set(suffix _small)
    target_compile_options(tripod_${name} PRIVATE ${tripod_small})
    set_property(GLOBAL APPEND PROPERTY tripod_cold_libraries tripod_${name})
  else()
    target_compile_options(tripod_${name} PRIVATE ${tripod_pgo_options})
    set_property(GLOBAL APPEND PROPERTY tripod_fast_libraries tripod_${name})
  endif()
  target_precompile_headers(tripod_${name} REUSE_FROM tripod_pch${suffix})
endfunction()

# tripod_order_code(TARGET EXCEPT library...): links the objects of the libraries that are declared so far: first the
# fast ones, then the COLD ones, each in the order of declaration. The linker keeps the first copy of a template. In its
# usual order that is a slow copy amid the commands' code, whose pages a server would then keep resident.
function(tripod_order_code target)
  cmake_parse_arguments(arg "" "" "EXCEPT" ${ARGN})
  foreach(kind fast cold)
    get_property(libraries GLOBAL PROPERTY tripod_${kind}_libraries)
    list(REMOVE_ITEM libraries ${arg_EXCEPT})
    foreach(library ${libraries})
      target_link_libraries(${target} PRIVATE $<TARGET_OBJECTS:${library}>)
    endforeach()
  endforeach()
endfunction()

# tripod_program(NAME SOURCES file... DEPS target...): an executable. A release build moves its symbols to NAME.debug.
function(tripod_program name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE tripod_flags ${arg_DEPS})
  target_compile_options(${name} PRIVATE -Xclang -fno-pch-timestamp ${tripod_pgo_options})
  target_precompile_headers(${name} REUSE_FROM tripod_pch)
  if(NOT TRIPOD_SANITIZE AND NOT TRIPOD_COVERAGE)
    target_link_options(${name} PRIVATE -Wl,--icf=safe)  # equal functions whose addresses nobody compares become one
    add_custom_command(TARGET ${name} POST_BUILD
      COMMAND llvm-objcopy-${tripod_llvm} --only-keep-debug $<TARGET_FILE:${name}> $<TARGET_FILE:${name}>.debug
      COMMAND llvm-objcopy-${tripod_llvm} --strip-all --add-gnu-debuglink=$<TARGET_FILE:${name}>.debug
        $<TARGET_FILE:${name}>)
  endif()
endfunction()
