tripod_library(api_load
  SOURCES options.cpp
  DEPS tripod_load tripod_base)
tripod_program(api-load
  SOURCES main.cpp pods.cpp
  DEPS tripod_api_load tripod_http tripod_linux)
