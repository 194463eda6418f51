find_package(Python3 REQUIRED COMPONENTS Interpreter)

tripod_program(vectors SOURCES vectors.cpp DEPS tripod_kube tripod_yaml)
tripod_ctest(vectors PROGRAM vectors LABEL vectors TIMEOUT 600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${CMAKE_CROSSCOMPILING_EMULATOR}
    $<TARGET_FILE:vectors>)
set_tests_properties(vectors PROPERTIES SKIP_RETURN_CODE 69)  # EX_UNAVAILABLE of tools/peers
