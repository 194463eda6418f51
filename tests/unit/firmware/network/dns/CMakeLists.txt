tripod_test(network_dns_test LABEL unit
  SOURCES local_zone_test.cpp server_test.cpp zone_test.cpp
  DEPS tripod_network_dns tripod_sim)
