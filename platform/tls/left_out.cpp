// Debian's mbedTLS is built to tell of each step, a dozen times for each record, if somebody
// listens. Nobody does, so the linker puts these in place of its functions (CMakeLists.txt).

extern "C" {

void __wrap_mbedtls_debug_print_msg() {}
void __wrap_mbedtls_debug_print_ret() {}
void __wrap_mbedtls_debug_print_buf() {}
void __wrap_mbedtls_debug_print_mpi() {}
void __wrap_mbedtls_debug_print_crt() {}
void __wrap_mbedtls_debug_printf_ecdh() {}
}
