tripod_library(sim_process_network
  SOURCES process_network.cpp
  DEPS tripod_sim)

add_subdirectory(raft)
add_subdirectory(etcd)
add_subdirectory(controllers)
add_subdirectory(address)
add_subdirectory(failover)
add_subdirectory(boards)
add_subdirectory(apps)
add_subdirectory(operations)
