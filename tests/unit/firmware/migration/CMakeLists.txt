tripod_test(migration_test LABEL unit
  SOURCES check_test.cpp classify_test.cpp manifests_test.cpp old_cluster.cpp storage_test.cpp
  DEPS tripod_migration)
tripod_test(firmware_export_import_test LABEL unit
  SOURCES export_test.cpp folder_test.cpp import_test.cpp transfer_test.cpp
  DEPS tripod_operations)
