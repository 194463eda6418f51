// tests/functional/specs_certificates.py and pod_certificates.py compare with OpenSSL.

#include "platform/pki/key_request.h"

#include <gtest/gtest.h>

#include <random>

#include "platform/pki/pem.h"

namespace tripod::pki {
namespace {

class SeededEntropy final : public os::Entropy {
 public:
  void fill(std::span<std::byte> out) override {
    for (std::byte& byte : out) byte = static_cast<std::byte>(generator_());
  }

 private:
  std::mt19937 generator_{1};
};

TEST(KeyRequest, is_refused_after_any_change) {
  SeededEntropy entropy;
  for (const std::string_view type :
       {"ED25519", "ECDSAP256", "ECDSAP384", "ECDSAP521", "RSA3072"}) {
    const Bytes request = make_key_request(type, entropy).value().request;
    ASSERT_TRUE(verify_key_request(request)) << type;
    for (std::size_t at = 0; at < request.size(); ++at) {
      // The empty parameters of RSA's signature algorithm are not signed, and say nothing.
      if (type == "RSA3072" && (request.size() - at == 390 || request.size() - at == 391)) continue;
      Bytes changed = request;
      changed[at] = static_cast<char>(changed[at] ^ 0x10);
      EXPECT_FALSE(verify_key_request(changed)) << type << " at " << at;
      EXPECT_FALSE(verify_key_request(request.substr(0, at))) << type << " cut at " << at;
    }
    EXPECT_FALSE(summarize_certificate(request));
  }
  EXPECT_EQ(make_key_request("RSA1024", entropy).error(), ErrorCode::unsupported);
}

TEST(KeyRequest, of_a_short_rsa_key_is_refused_though_zeros_pad_it) {
  SeededEntropy entropy;
  Bytes request = make_key_request("RSA3072", entropy).value().request;
  const std::size_t modulus = request.find(BytesView("\x02\x82\x01\x81\x00", 5)) + 5;
  request.replace(modulus, 256, 256, '\0');
  EXPECT_EQ(verify_key_request(request).error(), ErrorCode::unsupported);
}

TEST(Pem, is_read_between_other_text_and_damaged_blocks) {
  const std::string block = write_pem("A", Bytes(100, 'x'));
  const std::vector<PemBlock> blocks =
      read_pem("note\n-----BEGIN B-----\n!\n-----END B-----\n" + block + "-----BEGIN C-----\nAAAA");
  ASSERT_EQ(blocks.size(), 1U);
  EXPECT_EQ(write_pem(blocks[0].label, blocks[0].der), block);
  EXPECT_EQ(read_pem("-----BEGIN A-----\n\teHh4\n-----END A-----\n").at(0).der, "xxx");
  for (std::size_t end = 0; end + 1 < block.size(); ++end)
    EXPECT_TRUE(read_pem(block.substr(0, end)).empty()) << end;
}

}  // namespace
}  // namespace tripod::pki
