tripod_library(os
  SOURCES network.cpp packet_filter.cpp
  DEPS tripod_base)
