tripod_test(firmware_alerts_test LABEL unit
  SOURCES book_test.cpp checks_test.cpp notifier_test.cpp message_test.cpp
  DEPS tripod_alerts tripod_linux tripod_yaml)
