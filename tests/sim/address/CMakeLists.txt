tripod_library(address_sim_cluster
  SOURCES cluster.cpp
  DEPS tripod_balancer_address tripod_sim)
tripod_test(address_sim_test LABEL sim
  SOURCES address_sim_test.cpp
  DEPS tripod_address_sim_cluster)
