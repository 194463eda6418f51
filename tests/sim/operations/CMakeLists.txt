tripod_library(operations_sim COLD
  SOURCES board.cpp client.cpp laptop.cpp machine.cpp owner.cpp scenario.cpp snapshot.cpp testbed.cpp
  DEPS tripod_appliance tripod_operations tripod_sim tripod_sim_process_network)
# fatal() and fatal_data_lost() end one simulated process, and not the test.
set(fatal _ZN6tripod5fatalESt17basic_string_viewIcSt11char_traitsIcEE)
set(data_lost _ZN6tripod15fatal_data_lostESt17basic_string_viewIcSt11char_traitsIcEE)
target_compile_definitions(tripod_operations_sim PRIVATE FATAL_SYMBOL="${fatal}" DATA_LOST_SYMBOL="${data_lost}")
target_link_options(tripod_operations_sim PUBLIC -Wl,--wrap=${fatal} -Wl,--wrap=${data_lost})
# Not a tripod_test: the linker would keep its unoptimized copies of std::string's functions for all of the product.
tripod_program(operations_sim_test
  SOURCES failure_paths_test.cpp operations_sim_test.cpp
  DEPS tripod_operations_sim dep_gtest)
tripod_ctest(operations_sim_test PROGRAM operations_sim_test LABEL sim TIMEOUT 2700 COMMAND operations_sim_test)
