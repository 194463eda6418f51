tripod_test(platform_pki_test LABEL unit
  SOURCES authority_test.cpp local_authority_test.cpp passphrase_test.cpp password_hash_test.cpp signature_test.cpp
    key_request_test.cpp value_cipher_test.cpp web_signature_test.cpp
  DEPS tripod_pki tripod_linux)
