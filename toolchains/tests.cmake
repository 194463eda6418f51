# How tests are compiled and registered. They link the product's own libraries, so the product is compiled once.

# Test code is not optimized, which cuts its compile time to about a third. Code that runs for long, such as the cluster
# of a simulation, belongs in a tripod_library. A precompiled header needs the options of its users.
set(tripod_test_options -O0 -U_FORTIFY_SOURCE)
tripod_precompiled(tripod_pch_test "${tripod_test_options}" ${tripod_headers} <gtest/gtest.h> <gmock/gmock.h>)

# A static PIE needs -R among the arguments, or it has almost no room for brk(2).
set(TRIPOD_TEST_EMULATOR "" CACHE STRING "The program of `tools/peers qemu-user` for the tests, and its arguments")
if(TRIPOD_TEST_EMULATOR)
  set(CMAKE_CROSSCOMPILING_EMULATOR "${tripod_cache}/peers/qemu-user/usr/bin/${TRIPOD_TEST_EMULATOR}")
endif()

# tripod_test_code(TARGET): compiles the target's sources as test code.
function(tripod_test_code target)
  target_link_libraries(${target} PRIVATE tripod_flags)
  target_compile_options(${target} PRIVATE -Xclang -fno-pch-timestamp ${tripod_test_options})
  target_precompile_headers(${target} REUSE_FROM tripod_pch_test)
endfunction()

# tripod_ctest(NAME PROGRAM target LABEL label TIMEOUT seconds COMMAND argument...): one ctest entry. The target
# tests-LABEL builds the programs of all entries with that label.
function(tripod_ctest name)
  cmake_parse_arguments(arg "" "PROGRAM;LABEL;TIMEOUT" "COMMAND" ${ARGN})
  if(TRIPOD_SANITIZE AND arg_LABEL STREQUAL "sim")
    set(arg_TIMEOUT 14400)  # sanitizers make a simulation twenty times slower
  endif()
  add_test(NAME ${name} COMMAND ${arg_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS ${arg_LABEL} TIMEOUT ${arg_TIMEOUT})
  if(NOT TARGET tests-${arg_LABEL})
    add_custom_target(tests-${arg_LABEL})
  endif()
  add_dependencies(tests-${arg_LABEL} ${arg_PROGRAM})
endfunction()

# tripod_test(NAME LABEL label SOURCES file... DEPS target...): a GoogleTest program, one ctest entry per program.
function(tripod_test name)
  cmake_parse_arguments(arg "" "LABEL" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  tripod_test_code(${name})
  target_link_libraries(${name} PRIVATE ${arg_DEPS} dep_gtest)
  target_compile_options(${name} PRIVATE -Wno-global-constructors)
  tripod_ctest(${name} PROGRAM ${name} LABEL ${arg_LABEL} TIMEOUT 2700 COMMAND ${name})
endfunction()
