tripod_library(monitor COLD
  SOURCES
    console_sync.cpp
    health_monitor.cpp
  DEPS
    tripod_claims tripod_alerts)
