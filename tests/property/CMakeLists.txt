# The meter counts calls of json::find() and, without sanitizers, of four functions of libc.
set(json_find
  _ZN6tripod4json4findERKN5boost4json5valueESt16initializer_listISt17basic_string_viewIcSt11char_traitsIcEEE)
add_library(property_meter OBJECT meter.cpp)
target_link_libraries(property_meter PUBLIC tripod_flags tripod_json)
target_link_options(property_meter INTERFACE -Wl,--wrap=${json_find})
if(NOT TRIPOD_SANITIZE)
  target_link_options(property_meter INTERFACE -Wl,--wrap=memcmp,--wrap=bcmp,--wrap=memchr,--wrap=memmove)
endif()

add_library(property_cases STATIC
  budget.cpp cluster.cpp generator.cpp inflate.cpp node.cpp run_case.cpp ../unit/firmware/apiserver/memory_etcd.cpp)
target_link_libraries(property_cases PUBLIC tripod_flags tripod_apiserver tripod_controllers tripod_scheduler
  tripod_kubelet tripod_network_rules tripod_network_dns tripod_http)
target_compile_options(property_cases PRIVATE -Xclang -fno-pch-timestamp)
target_precompile_headers(property_cases REUSE_FROM tripod_pch)

# Not stripped, so that a debugger or a profiler names the function that exceeds a bound.
add_executable(property_sim main.cpp)
target_link_libraries(property_sim PRIVATE property_meter property_cases tripod_test_build)
target_compile_options(property_sim PRIVATE -Xclang -fno-pch-timestamp)
target_precompile_headers(property_sim REUSE_FROM tripod_pch)

tripod_test(property_test LABEL sim
  SOURCES deletion_test.cpp growth_test.cpp property_test.cpp
  DEPS property_meter property_cases tripod_test_support)
