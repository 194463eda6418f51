# The two builds of profile-guided optimization, which tools/optimize runs. tripod_pgo_options are for the code that is
# compiled for speed. COLD libraries are the same objects as in a plain build.

set(tripod_pgo_options)
if(TRIPOD_PGO STREQUAL "instrumented")
  set(runtime ${CMAKE_BINARY_DIR}/profile-runtime.a)  # clang brings only that of this machine's architecture
  if(NOT EXISTS ${runtime})
    message(FATAL_ERROR "no ${runtime}; run: tools/optimize ${tripod_debian_arch}")
  endif()
  set(tripod_pgo_options -Os -fprofile-generate)
  target_link_options(tripod_flags INTERFACE -Wl,--undefined=__llvm_profile_runtime)
  target_link_libraries(tripod_flags INTERFACE ${runtime})
elseif(TRIPOD_PGO STREQUAL "optimized")
  set(profile ${CMAKE_BINARY_DIR}/tripod.profdata)
  if(NOT EXISTS ${profile})
    message(FATAL_ERROR "no ${profile}; run: tools/optimize ${tripod_debian_arch}")
  endif()
  # The compiler does not name the profile as a dependency, so another profile has to change the command.
  file(SHA256 ${profile} digest)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${profile})
  # A board keeps the program in memory. With -O2, the inlining of hot calls would add a tenth to it.
  set(tripod_pgo_options -Os -fprofile-use=tripod.profdata -DTRIPOD_PROFILE_DIGEST=${digest} -flto=thin)
  target_link_options(tripod_flags INTERFACE -Wl,--thinlto-cache-dir=thinlto -Wl,-z,keep-text-section-prefix)
elseif(TRIPOD_PGO)
  message(FATAL_ERROR "TRIPOD_PGO=${TRIPOD_PGO}: expected instrumented or optimized")
endif()
