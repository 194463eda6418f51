tripod_library(migration_export COLD
  SOURCES check_command.cpp copy_plan.cpp export.cpp group_copy.cpp hold.cpp interruption.cpp
    selection.cpp source_cluster.cpp
  DEPS tripod_operations tripod_migration)
