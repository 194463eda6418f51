tripod_test(platform_http_test LABEL unit
  SOURCES connect_timeout_test.cpp gzip_test.cpp happy_eyeballs_test.cpp http2_server_test.cpp
          message_test.cpp server_test.cpp transport_test.cpp
  DEPS tripod_http)
tripod_test(platform_http_network_test LABEL unit
  SOURCES network_test.cpp
  DEPS tripod_http tripod_grpc tripod_linux tripod_pki tripod_tls)
