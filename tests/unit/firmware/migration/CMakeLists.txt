tripod_test(migration_test LABEL unit
  SOURCES check_test.cpp classify_test.cpp manifests_test.cpp old_cluster.cpp storage_test.cpp
  DEPS tripod_migration)
