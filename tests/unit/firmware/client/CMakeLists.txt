tripod_test(kube_client_test LABEL unit
  SOURCES caches_test.cpp client_test.cpp
  DEPS tripod_kube_client tripod_test_support)
