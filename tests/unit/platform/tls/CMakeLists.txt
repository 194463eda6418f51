tripod_test(platform_tls_test LABEL unit
  SOURCES aes_gcm_test.cpp chacha_test.cpp cipher_choice_test.cpp curves_test.cpp peers_test.cpp stream_test.cpp
  DEPS tripod_linux tripod_pki tripod_tls)
