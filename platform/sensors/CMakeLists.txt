tripod_library(sensors COLD
  SOURCES sensors.cpp
  DEPS tripod_base tripod_os tripod_async)
