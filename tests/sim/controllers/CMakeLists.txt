tripod_library(workloads_sim_cluster
  SOURCES checker.cpp cluster.cpp
  DEPS tripod_controllers tripod_test_support)
tripod_test(workloads_sim_test LABEL sim
  SOURCES workloads_sim_test.cpp
  DEPS tripod_workloads_sim_cluster)
