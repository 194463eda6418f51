find_package(Python3 REQUIRED COMPONENTS Interpreter)

tripod_program(oracle_differences
  SOURCES apply.cpp definitions.cpp differences.cpp expressions.cpp objects.cpp patches.cpp random_object.cpp
          random_schema.cpp selectors.cpp values.cpp
  DEPS tripod_apiserver tripod_kube tripod_sim)
tripod_ctest(oracle PROGRAM oracle_differences LABEL oracle TIMEOUT 600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py $<TARGET_FILE:oracle_differences>)
set_tests_properties(oracle PROPERTIES SKIP_RETURN_CODE 69)  # EX_UNAVAILABLE of tools/peers
