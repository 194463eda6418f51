tripod_test(console_test LABEL unit
  SOURCES access_test.cpp blank_boards_test.cpp command_request_test.cpp
          job_history_test.cpp job_record_test.cpp names_test.cpp ../cli/error_text_test.cpp
  DEPS tripod_cli tripod_console)
