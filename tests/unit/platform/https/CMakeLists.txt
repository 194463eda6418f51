tripod_test(platform_https_test LABEL unit SOURCES client_test.cpp common_name_test.cpp
  DEPS tripod_https tripod_linux tripod_pki)
