// What Nettle computes in front of mbedTLS, held against mbedTLS' own.

#include <gtest/gtest.h>
#include <mbedtls/ecdsa.h>

#include <random>

extern "C" {
int __real_mbedtls_ecp_mul_restartable(mbedtls_ecp_group*, mbedtls_ecp_point*, const mbedtls_mpi*,
                                       const mbedtls_ecp_point*,
                                       int (*)(void*, unsigned char*, std::size_t), void*, void*);
int __real_mbedtls_ecdsa_verify_restartable(mbedtls_ecp_group*, const unsigned char*, std::size_t,
                                            const mbedtls_ecp_point*, const mbedtls_mpi*,
                                            const mbedtls_mpi*, void*);
}

namespace {

int draw(void* source, unsigned char* out, std::size_t size) {
  std::generate_n(out, size, [&] { return (*static_cast<std::mt19937*>(source))() & 0xff; });
  return 0;
}

/// All of the library's types begin as zeros.
struct Curves : testing::Test {
  ~Curves() override {
    mbedtls_ecp_group_free(&group);
    for (mbedtls_ecp_point* point : {&key, &ours, &theirs}) mbedtls_ecp_point_free(point);
    for (mbedtls_mpi* number : {&secret, &r, &s}) mbedtls_mpi_free(number);
  }
  void begin(mbedtls_ecp_group_id id) {
    for (mbedtls_mpi* number : {&secret, &r, &s}) mbedtls_mpi_init(number);
    ASSERT_EQ(mbedtls_ecp_group_load(&group, id), 0);
    ASSERT_EQ(mbedtls_ecp_gen_keypair(&group, &secret, &key, draw, &random), 0);
  }
  int multiply(const mbedtls_ecp_point& point) {
    const int code = mbedtls_ecp_mul(&group, &ours, &secret, &point, draw, &random);
    EXPECT_EQ(code, __real_mbedtls_ecp_mul_restartable(&group, &theirs, &secret, &point, draw,
                                                       &random, nullptr));
    EXPECT_TRUE(code != 0 || mbedtls_ecp_point_cmp(&ours, &theirs) == 0);
    return code;
  }
  void multiply_many() {
    for (int i = 0; i < 50; ++i) {
      ASSERT_EQ(mbedtls_ecp_gen_privkey(&group, &secret, draw, &random), 0);
      ASSERT_EQ(multiply(group.G), 0);
      ASSERT_EQ(multiply(key), 0);
      ASSERT_EQ(mbedtls_ecp_copy(&key, &ours), 0);
    }
  }
  int verify(std::span<const unsigned char> digest) {
    const int code = mbedtls_ecdsa_verify(&group, digest.data(), digest.size(), &key, &r, &s);
    EXPECT_EQ(code, __real_mbedtls_ecdsa_verify_restartable(&group, digest.data(), digest.size(),
                                                            &key, &r, &s, nullptr));
    return code;
  }

  std::mt19937 random{1};
  mbedtls_ecp_group group{};
  mbedtls_ecp_point key{}, ours{}, theirs{};
  mbedtls_mpi secret{}, r{}, s{};
};

TEST_F(Curves, p256_gives_the_same_products_and_refuses_a_point_beside_the_curve) {
  begin(MBEDTLS_ECP_DP_SECP256R1);
  multiply_many();
  ASSERT_EQ(mbedtls_mpi_lset(&secret, 1), 0);
  EXPECT_EQ(multiply(key), 0);
  ASSERT_EQ(mbedtls_mpi_sub_int(&secret, &group.N, 1), 0);
  EXPECT_EQ(multiply(key), 0);
  ASSERT_EQ(mbedtls_mpi_lset(&key.MBEDTLS_PRIVATE(Y), 7), 0);
  EXPECT_EQ(multiply(key), MBEDTLS_ERR_ECP_INVALID_KEY);
}

TEST_F(Curves, x25519_gives_the_same_products_and_refuses_a_point_of_small_order) {
  begin(MBEDTLS_ECP_DP_CURVE25519);
  multiply_many();
  ASSERT_EQ(mbedtls_mpi_lset(&key.MBEDTLS_PRIVATE(X), 1), 0);
  EXPECT_EQ(multiply(key), MBEDTLS_ERR_ECP_INVALID_KEY);
}

TEST_F(Curves, the_same_signatures_hold) {
  begin(MBEDTLS_ECP_DP_SECP256R1);
  for (const std::size_t bytes : {20U, 32U, 48U, 64U}) {
    std::vector<unsigned char> digest(bytes);
    draw(&random, digest.data(), bytes);
    ASSERT_EQ(mbedtls_ecdsa_sign(&group, &r, &s, &secret, digest.data(), bytes, draw, &random), 0);
    EXPECT_EQ(verify(digest), 0);
    digest[3] ^= 1;
    EXPECT_NE(verify(digest), 0);
    digest[3] ^= 1;
    s.MBEDTLS_PRIVATE(s) = -1;
    EXPECT_NE(verify(digest), 0) << "negative";
    s.MBEDTLS_PRIVATE(s) = 1;
    ASSERT_EQ(mbedtls_mpi_add_mpi(&s, &s, &group.N), 0);
    EXPECT_NE(verify(digest), 0) << "beyond the order";
    ASSERT_EQ(mbedtls_mpi_lset(&r, 0) | mbedtls_mpi_lset(&s, 0), 0);
    EXPECT_NE(verify(digest), 0) << "zeros";
  }
}

}  // namespace
