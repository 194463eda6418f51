tripod_test(storage_test LABEL unit
  SOURCES fencing_detector_test.cpp objects_test.cpp record_test.cpp released_test.cpp
  DEPS tripod_fencing tripod_storage)
