tripod_library(https COLD
  SOURCES client.cpp proxy.cpp s3_signature.cpp url.cpp
  DEPS tripod_http tripod_tls tripod_async tripod_os tripod_base)
