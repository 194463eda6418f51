tripod_library(etcd_api
  SELDOM auth_codec coordination_codec json_codec
  SOURCES auth_codec.cpp codec.cpp coordination_codec.cpp json_codec.cpp
  DEPS tripod_base tripod_json)
