tripod_library(management COLD
  SOURCES agent.cpp backup_schedule.cpp changes/changes.cpp changes/journal.cpp changes/validation.cpp disk.cpp
          identity.cpp log_store.cpp profile.cpp status.cpp
  DEPS tripod_node tripod_etcd_backup tripod_boards tripod_linux)
