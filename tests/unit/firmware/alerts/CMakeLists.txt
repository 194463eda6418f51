tripod_test(firmware_alerts_test LABEL unit
  SOURCES formats_test.cpp message_test.cpp notifier_test.cpp tracker_test.cpp known_addresses_test.cpp
          ../health/apps_test.cpp
          ../health/diagnose_test.cpp ../health/examples.cpp ../health/page_words_test.cpp ../health/survival_test.cpp
  DEPS tripod_alerts tripod_linux tripod_sim tripod_yaml)
