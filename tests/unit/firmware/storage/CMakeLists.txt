tripod_test(storage_test LABEL unit
  SOURCES objects_test.cpp record_test.cpp released_test.cpp
  DEPS tripod_storage)
