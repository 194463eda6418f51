tripod_library(alerts COLD
  SOURCES aliases.cpp delivery.cpp formats.cpp known_addresses.cpp message.cpp notifier.cpp tracker.cpp
  DEPS tripod_health tripod_async tripod_http tripod_https tripod_json tripod_os tripod_tls)
