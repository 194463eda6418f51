tripod_test(network_dns_test LABEL unit
  SOURCES server_test.cpp zone_test.cpp
  DEPS tripod_network_dns tripod_sim)
