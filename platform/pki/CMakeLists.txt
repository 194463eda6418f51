tripod_library(pki COLD
  SOURCES authority.cpp local_authority.cpp names.cpp passphrase.cpp password_hash.cpp signature.cpp
          key.cpp key_request.cpp pem.cpp value_cipher.cpp web_signature.cpp
          x509/certificate.cpp x509/der.cpp x509/general_name.cpp x509/name_constraints.cpp x509/trust_store.cpp
  DEPS tripod_base tripod_os dep_mbedtls dep_nettle)
