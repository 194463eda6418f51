tripod_test(storage_test LABEL unit
  SOURCES objects_test.cpp record_test.cpp
  DEPS tripod_storage)
