tripod_library(network_dns COLD
  SOURCES cache.cpp forwarder.cpp local_zone.cpp multicast_query.cpp query_limits.cpp server.cpp zone.cpp
  DEPS tripod_async tripod_base tripod_dns tripod_json tripod_kube tripod_kube_client tripod_kube_dns tripod_os)
