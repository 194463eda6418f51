tripod_library(alerts COLD
  SOURCES book.cpp checks.cpp findings.cpp notifier.cpp message.cpp
  DEPS tripod_async tripod_http tripod_https tripod_json tripod_os tripod_tls)
