tripod_test(firmware_class_change_test LABEL unit
  SOURCES class_change_test.cpp restore_rules_test.cpp volume_plans_test.cpp DEPS tripod_backup)
