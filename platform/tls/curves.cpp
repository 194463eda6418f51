// P-256 and X25519 by Nettle. mbedTLS computes them with its general big numbers, which takes seven
// times as long and was most of a handshake. So the linker puts these functions in front of the
// library's (CMakeLists.txt). Keys, nonces and the checks of points stay the library's, and so do
// all other curves and every answer to what is not valid.

#include <mbedtls/ecp.h>
#include <mbedtls/platform_util.h>
#include <nettle/curve25519.h>
#include <nettle/ecc-curve.h>
#include <nettle/ecdsa.h>

#include <array>
#include <bit>

using Random = int (*)(void*, unsigned char*, std::size_t);

extern "C" {

/// The library's own.
int __real_mbedtls_ecp_mul_restartable(mbedtls_ecp_group* group, mbedtls_ecp_point* product,
                                       const mbedtls_mpi* scalar, const mbedtls_ecp_point* point,
                                       Random random, void* source, void* restart);
int __real_mbedtls_ecdsa_verify_restartable(mbedtls_ecp_group* group, const unsigned char* digest,
                                            std::size_t digest_bytes, const mbedtls_ecp_point* key,
                                            const mbedtls_mpi* r, const mbedtls_mpi* s,
                                            void* restart);
/// What everybody who calls these functions of the library gets.
int __wrap_mbedtls_ecp_mul(mbedtls_ecp_group* group, mbedtls_ecp_point* product,
                           const mbedtls_mpi* scalar, const mbedtls_ecp_point* point, Random random,
                           void* source);
int __wrap_mbedtls_ecp_mul_restartable(mbedtls_ecp_group* group, mbedtls_ecp_point* product,
                                       const mbedtls_mpi* scalar, const mbedtls_ecp_point* point,
                                       Random random, void* source, void* restart);
int __wrap_mbedtls_ecdsa_verify_restartable(mbedtls_ecp_group* group, const unsigned char* digest,
                                            std::size_t digest_bytes, const mbedtls_ecp_point* key,
                                            const mbedtls_mpi* r, const mbedtls_mpi* s,
                                            void* restart);
}

namespace {

static_assert(sizeof(mp_limb_t) == sizeof(mbedtls_mpi_uint));
static_assert(std::endian::native == std::endian::little);

/// A number of mbedTLS that is not negative, as GMP reads it. Borrows its digits.
class Borrowed {
 public:
  explicit Borrowed(const mbedtls_mpi& number) {
    static constexpr mp_limb_t zero = 0;
    const auto* digits = reinterpret_cast<const mp_limb_t*>(number.MBEDTLS_PRIVATE(p));
    mpz_roinit_n(number_, digits != nullptr ? digits : &zero, number.MBEDTLS_PRIVATE(n));
  }
  mpz_srcptr get() const { return number_; }

 private:
  mpz_t number_;
};

/// Of P-256. It may be a shared secret, and is wiped.
class Point {
 public:
  Point() { ecc_point_init(&point_, nettle_get_secp_256r1()); }
  ~Point() {
    mbedtls_platform_zeroize(point_.p, 2 * coordinate_bytes);
    ecc_point_clear(&point_);
  }
  Point(const Point&) = delete;
  Point& operator=(const Point&) = delete;

  ecc_point* get() { return &point_; }
  /// False: it is not on the curve.
  bool set(const mbedtls_ecp_point& from) {
    return ecc_point_set(&point_, Borrowed(from.MBEDTLS_PRIVATE(X)).get(),
                         Borrowed(from.MBEDTLS_PRIVATE(Y)).get()) != 0;
  }
  int copy_to(mbedtls_ecp_point& to) const {
    mpz_t x;
    mpz_t y;
    mpz_init(x);
    mpz_init(y);
    ecc_point_get(&point_, x, y);
    const int of_x = take(x, to.MBEDTLS_PRIVATE(X));
    const int of_y = take(y, to.MBEDTLS_PRIVATE(Y));
    if (of_x != 0 || of_y != 0) return of_x != 0 ? of_x : of_y;
    return mbedtls_mpi_lset(&to.MBEDTLS_PRIVATE(Z), 1);
  }

  static constexpr std::size_t coordinate_bytes = 32;

 private:
  static int take(mpz_t from, mbedtls_mpi& to) {
    const std::size_t bytes = mpz_size(from) * sizeof(mp_limb_t);
    mp_limb_t* digits = mpz_limbs_modify(from, 1);
    const int code =
        mbedtls_mpi_read_binary_le(&to, reinterpret_cast<const unsigned char*>(digits), bytes);
    mbedtls_platform_zeroize(digits, bytes);
    mpz_clear(from);
    return code;
  }

  ecc_point point_{};
};

int multiply_p256(const mbedtls_ecp_group& group, mbedtls_ecp_point& product,
                  const mbedtls_mpi& scalar, const mbedtls_ecp_point& point) {
  Point factor;
  Point result;
  ecc_scalar times;
  ecc_scalar_init(&times, nettle_get_secp_256r1());
  const bool valid = ecc_scalar_set(&times, Borrowed(scalar).get()) != 0 && factor.set(point);
  if (valid && mbedtls_ecp_point_cmp(&point, &group.G) == 0) {
    ecc_point_mul_g(result.get(), &times);
  } else if (valid) {
    ecc_point_mul(result.get(), &times, factor.get());
  }
  mbedtls_platform_zeroize(times.p, Point::coordinate_bytes);
  ecc_scalar_clear(&times);
  return valid ? result.copy_to(product) : MBEDTLS_ERR_ECP_INVALID_KEY;
}

/// RFC 7748, section 5.
int multiply_x25519(const mbedtls_ecp_group& group, mbedtls_ecp_point& product,
                    const mbedtls_mpi& scalar, const mbedtls_mpi& u) {
  struct {
    std::array<std::uint8_t, CURVE25519_SIZE> times, factor, result;
  } bytes{};
  int code = mbedtls_mpi_write_binary_le(&scalar, bytes.times.data(), CURVE25519_SIZE);
  if (code == 0) code = mbedtls_mpi_write_binary_le(&u, bytes.factor.data(), CURVE25519_SIZE);
  if (mbedtls_mpi_cmp_mpi(&u, &group.G.MBEDTLS_PRIVATE(X)) == 0) {
    curve25519_mul_g(bytes.result.data(), bytes.times.data());
  } else {
    curve25519_mul(bytes.result.data(), bytes.times.data(), bytes.factor.data());
  }
  if (code == 0) {
    code = mbedtls_mpi_read_binary_le(&product.MBEDTLS_PRIVATE(X), bytes.result.data(),
                                      CURVE25519_SIZE);
  }
  mbedtls_platform_zeroize(&bytes, sizeof bytes);
  mbedtls_mpi_free(&product.MBEDTLS_PRIVATE(Y));
  return code != 0 ? code : mbedtls_mpi_lset(&product.MBEDTLS_PRIVATE(Z), 1);
}

bool is_positive(const mbedtls_mpi& number) {
  return mbedtls_mpi_cmp_int(&number, 0) > 0;
}

}  // namespace

int __wrap_mbedtls_ecp_mul_restartable(mbedtls_ecp_group* group, mbedtls_ecp_point* product,
                                       const mbedtls_mpi* scalar, const mbedtls_ecp_point* point,
                                       Random random, void* source, void* restart) {
  constexpr std::size_t u_bits_max = 255;
  const mbedtls_mpi& x = point->MBEDTLS_PRIVATE(X);
  const bool is_p256 = group->id == MBEDTLS_ECP_DP_SECP256R1;
  const bool is_x25519 =
      group->id == MBEDTLS_ECP_DP_CURVE25519 && mbedtls_mpi_bitlen(&x) <= u_bits_max;
  if ((is_p256 || is_x25519) && mbedtls_ecp_check_privkey(group, scalar) == 0 &&
      mbedtls_ecp_check_pubkey(group, point) == 0) {
    return is_p256 ? multiply_p256(*group, *product, *scalar, *point)
                   : multiply_x25519(*group, *product, *scalar, x);
  }
  return __real_mbedtls_ecp_mul_restartable(group, product, scalar, point, random, source, restart);
}

int __wrap_mbedtls_ecp_mul(mbedtls_ecp_group* group, mbedtls_ecp_point* product,
                           const mbedtls_mpi* scalar, const mbedtls_ecp_point* point, Random random,
                           void* source) {
  return __wrap_mbedtls_ecp_mul_restartable(group, product, scalar, point, random, source, nullptr);
}

int __wrap_mbedtls_ecdsa_verify_restartable(mbedtls_ecp_group* group, const unsigned char* digest,
                                            std::size_t digest_bytes, const mbedtls_ecp_point* key,
                                            const mbedtls_mpi* r, const mbedtls_mpi* s,
                                            void* restart) {
  Point signer;
  if (group->id != MBEDTLS_ECP_DP_SECP256R1 || !is_positive(*r) || !is_positive(*s) ||
      mbedtls_ecp_check_pubkey(group, key) != 0 || !signer.set(*key)) {
    return __real_mbedtls_ecdsa_verify_restartable(group, digest, digest_bytes, key, r, s, restart);
  }
  const dsa_signature signature{.r = {*Borrowed(*r).get()}, .s = {*Borrowed(*s).get()}};
  return ecdsa_verify(signer.get(), digest_bytes, digest, &signature) != 0
             ? 0
             : MBEDTLS_ERR_ECP_VERIFY_FAILED;
}
