tripod_test(etcd_peer_test LABEL unit
  SOURCES certificate_test.cpp transport_test.cpp
  DEPS tripod_etcd_peer tripod_sim)
