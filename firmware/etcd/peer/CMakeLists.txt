tripod_library(etcd_peer
  SOURCES certificate.cpp dial.cpp discover.cpp link.cpp transport.cpp
  DEPS tripod_etcd_api tripod_async tripod_os tripod_pki tripod_quota tripod_snappy)
