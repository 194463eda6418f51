tripod_library(update COLD
  SOURCES door.cpp resyncs.cpp rollout.cpp
  DEPS tripod_apiserver tripod_async tripod_boards tripod_http tripod_json tripod_pki)
