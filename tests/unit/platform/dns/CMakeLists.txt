tripod_test(platform_dns_test LABEL unit
  SOURCES message_test.cpp
  DEPS tripod_dns)
