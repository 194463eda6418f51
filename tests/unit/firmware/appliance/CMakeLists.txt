tripod_test(firmware_appliance_test LABEL unit
  SOURCES appliance_test.cpp handover_test.cpp hardware_test.cpp
  DEPS tripod_appliance tripod_linux)
