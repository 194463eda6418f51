tripod_library(dns COLD
  SOURCES framed_stream.cpp message.cpp resolv_conf.cpp
  DEPS tripod_async tripod_base tripod_os)
