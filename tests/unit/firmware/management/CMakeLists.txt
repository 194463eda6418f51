tripod_test(management_test LABEL unit
  SOURCES write_history_test.cpp
  DEPS tripod_management)
