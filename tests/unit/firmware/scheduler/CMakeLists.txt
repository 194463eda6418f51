tripod_test(scheduler_test LABEL unit
  SOURCES configuration_test.cpp csi_drivers_test.cpp device_claims_test.cpp devices_test.cpp hints_test.cpp
          reference.cpp reference_test.cpp scenario_test.cpp scheduler_test.cpp volumes_test.cpp
  DEPS tripod_scheduler tripod_test_support)
