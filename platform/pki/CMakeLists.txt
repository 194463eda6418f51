tripod_library(pki COLD
  SOURCES authority.cpp names.cpp passphrase.cpp password_hash.cpp signature.cpp value_cipher.cpp web_signature.cpp
  DEPS tripod_base tripod_os dep_mbedtls)
