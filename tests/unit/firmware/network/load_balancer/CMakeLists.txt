tripod_test(network_load_balancer_test LABEL unit
  SOURCES address_holder_test.cpp
  DEPS tripod_network_load_balancer tripod_sim tripod_test_support)
