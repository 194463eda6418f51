add_executable(pod_scenario main.cpp)
tripod_test_code(pod_scenario)
target_link_libraries(pod_scenario PRIVATE scenario_runner tripod_kubelet)
tripod_ctest(pod_scenario PROGRAM pod_scenario LABEL scenario TIMEOUT 60 COMMAND pod_scenario)
