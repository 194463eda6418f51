tripod_library(tls
  SOURCES aead.cpp common_name.cpp context.cpp curves.cpp key_sizes.cpp peer.cpp session.cpp stream.cpp
          verified_chains.cpp
  DEPS tripod_async tripod_base tripod_os tripod_pki tripod_quota dep_mbedtls dep_nettle)
# Calls of these functions of mbedTLS go to key_sizes.cpp, aead.cpp and curves.cpp.
target_link_options(tripod_tls PUBLIC -Wl,--wrap=mbedtls_pk_parse_subpubkey
  -Wl,--wrap=mbedtls_gcm_setkey -Wl,--wrap=mbedtls_gcm_free
  -Wl,--wrap=mbedtls_gcm_crypt_and_tag -Wl,--wrap=mbedtls_gcm_auth_decrypt
  -Wl,--wrap=mbedtls_chachapoly_setkey -Wl,--wrap=mbedtls_chachapoly_free
  -Wl,--wrap=mbedtls_chachapoly_encrypt_and_tag -Wl,--wrap=mbedtls_chachapoly_auth_decrypt
  -Wl,--wrap=mbedtls_ecp_mul -Wl,--wrap=mbedtls_ecp_mul_restartable -Wl,--wrap=mbedtls_ecdsa_verify_restartable)
