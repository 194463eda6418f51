tripod_library(os
  SOURCES network.cpp packet_filter.cpp storage.cpp volume_helper.cpp
  DEPS tripod_base)
