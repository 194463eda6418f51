tripod_test(failover_sim_test LABEL sim
  SOURCES cluster.cpp failover_sim_test.cpp kernel.cpp
  DEPS tripod_fencing tripod_storage)
