tripod_library(boards_sim_cluster
  SOURCES clients.cpp cluster.cpp faults.cpp liveness.cpp virtual_ip_network.cpp
  DEPS tripod_node tripod_sim tripod_sim_process_network)
tripod_test(liveness_sim_test LABEL sim
  SOURCES liveness_sim_test.cpp
  DEPS tripod_boards_sim_cluster)
