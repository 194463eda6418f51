tripod_test(management_test LABEL unit
  SOURCES damage_record_test.cpp file_healer_test.cpp monitor_process_test.cpp
          profile_cache_test.cpp trends_test.cpp write_history_test.cpp
  DEPS tripod_management tripod_sim)
