tripod_library(console COLD
  SOURCES
    access/client_hello.cpp access/local_certificates.cpp
    access/authenticator.cpp access/login_throttle.cpp access/request_origin.cpp access/session_token.cpp
    jobs/command_request.cpp jobs/job_program.cpp jobs/job_runner.cpp jobs/uploads.cpp
    jobs/job_console.cpp jobs/resume.cpp
    routes/access.cpp routes/cluster.cpp routes/jobs.cpp routes/query.cpp routes/settings.cpp
    blank_boards.cpp cluster_login.cpp handler.cpp pages.cpp server.cpp
  DEPS tripod_operations tripod_management tripod_archive tripod_boards tripod_linux tripod_pki)
target_include_directories(tripod_console PRIVATE ${CMAKE_BINARY_DIR}/generated)
