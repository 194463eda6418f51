tripod_test(firmware_network_test LABEL unit
  SOURCES api_access_test.cpp node_network_test.cpp random_rules_test.cpp real_kernel.cpp
  DEPS tripod_network tripod_boards_pod_network tripod_sim tripod_test_support)
