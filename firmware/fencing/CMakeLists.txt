tripod_library(fencing COLD
  SOURCES agent.cpp detector.cpp
  DEPS tripod_async tripod_kube tripod_kube_client)
