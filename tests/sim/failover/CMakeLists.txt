tripod_library(failover_sim_cluster
  SOURCES checker.cpp cluster.cpp control_plane.cpp faults.cpp kernel.cpp mirror.cpp owner.cpp replicas.cpp server.cpp
  DEPS tripod_fencing tripod_sim tripod_storage tripod_test_support)
tripod_test(failover_sim_test LABEL sim
  SOURCES failover_sim_test.cpp scenarios_test.cpp
  DEPS tripod_failover_sim_cluster)
tripod_test(class_change_sim_test LABEL sim
  SOURCES class_change_test.cpp
  DEPS tripod_controllers tripod_failover_sim_cluster)
