tripod_test(kube_dns_test LABEL unit
  SOURCES corefile_test.cpp settings_test.cpp
  DEPS tripod_kube_dns)
