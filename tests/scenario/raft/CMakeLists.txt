add_executable(raft_scenario describe.cpp theatre.cpp verbs.cpp)
tripod_test_code(raft_scenario)
target_link_libraries(raft_scenario PRIVATE scenario_runner tripod_raft)
tripod_ctest(raft_scenario PROGRAM raft_scenario LABEL scenario TIMEOUT 60 COMMAND raft_scenario)
