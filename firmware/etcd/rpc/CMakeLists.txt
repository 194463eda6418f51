tripod_library(etcd_rpc
  SELDOM auth_service coordination/ gateway/ health maintenance_service range_stream
  SOURCES auth_service.cpp client_port.cpp coordination/election.cpp coordination/lock.cpp coordination/queue.cpp
          credentials.cpp gateway/gateway.cpp gateway/routes.cpp gateway/transcoded_exchange.cpp health.cpp
          maintenance_service.cpp range_stream.cpp service_metrics.cpp watch_stream.cpp
  DEPS tripod_etcd tripod_grpc tripod_http tripod_json)
