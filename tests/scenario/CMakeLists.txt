# The runner, and one program of verbs per module; their stories are the text files beside them.
add_library(scenario_runner STATIC runner.cpp)
tripod_test_code(scenario_runner)
target_link_libraries(scenario_runner PUBLIC tripod_base)

add_subdirectory(raft)
add_subdirectory(pods)
