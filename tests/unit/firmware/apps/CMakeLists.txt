tripod_test(firmware_apps_test LABEL unit
  SOURCES assess_test.cpp capacity_test.cpp ports_test.cpp scene.cpp ../health/examples.cpp
  DEPS tripod_apps tripod_yaml)
