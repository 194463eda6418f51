tripod_library(kube_dns COLD
  SOURCES corefile.cpp directives.cpp settings.cpp
  DEPS tripod_kube_values tripod_dns tripod_json tripod_os tripod_base)
