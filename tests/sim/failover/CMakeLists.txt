tripod_library(failover_sim_cluster
  SOURCES cluster.cpp kernel.cpp
  DEPS tripod_fencing tripod_storage)
tripod_test(failover_sim_test LABEL sim
  SOURCES failover_sim_test.cpp
  DEPS tripod_failover_sim_cluster)
