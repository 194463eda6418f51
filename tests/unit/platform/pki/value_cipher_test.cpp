#include "platform/pki/value_cipher.h"

#include <gtest/gtest.h>

#include "platform/base/encoding/base64.h"

namespace tripod::pki {
namespace {

const Bytes key = *from_base64("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=");

class CountingEntropy final : public os::Entropy {
 public:
  void fill(std::span<std::byte> out) override {
    for (std::byte& byte : out) byte = static_cast<std::byte>(next_++);
  }

 private:
  unsigned next_ = 0;
};

TEST(ValueCipher, opens_what_it_sealed_for_every_length) {
  CountingEntropy entropy;
  for (const std::size_t length : {0U, 1U, 15U, 16U, 17U, 1000U}) {
    const Bytes text(length, 'x');
    EXPECT_EQ(open_gcm(key, seal_gcm(key, text, "here", entropy), "here"), text);
    EXPECT_EQ(open_cbc(key, seal_cbc(key, text, entropy)), text);
  }
}

TEST(ValueCipher, agrees_with_openssl_for_each_size_of_key) {
  const Bytes text = "The value of a Secret";
  const std::tuple<std::size_t, std::string_view, std::string_view> answers[] = {
      {16, "AAECAwQFBgcICQoLxwTC7hB6myEu8g7sFsJQW9ZFaIMn+3o9hrDz6CnoLeUmHu471w==",
       "AAECAwQFBgcICQoLDA0ODwGPxWkk3KOP1YFBCudtfHOH7xs3sAZ9WDV3U+0brcK0"},
      {24, "AAECAwQFBgcICQoLspFHu+/YpXu1E7Pk38j8I2v8QW5MhAqEFjucLhexkv889n1GMg==",
       "AAECAwQFBgcICQoLDA0OD6FgWJa1C8tWkNeHSUxwjHw26bBpCyGFxZH7M5Du/cB1"},
      {32, "AAECAwQFBgcICQoLE2qzO7OErm7oYfjtkYhYPua19VGESYNGr+1AxlY3pmL0G1OrKQ==",
       "AAECAwQFBgcICQoLDA0OD68ubTr/r38YllffR0fW8nTmdytePLd4ycDTqX7KfEbl"}};
  for (const auto& [size, gcm, cbc] : answers) {
    const Bytes own = key.substr(0, size);
    CountingEntropy for_gcm;
    CountingEntropy for_cbc;
    EXPECT_EQ(to_base64(seal_gcm(own, text, "here", for_gcm)), gcm);
    EXPECT_EQ(to_base64(seal_cbc(own, text, for_cbc)), cbc);
    EXPECT_EQ(open_gcm(own, *from_base64(gcm), "here"), text);
    EXPECT_EQ(open_cbc(own, *from_base64(cbc)), text);
  }
}

TEST(ValueCipher, gcm_notices_every_change) {
  CountingEntropy entropy;
  const Bytes sealed = seal_gcm(key, "text", "here", entropy);
  EXPECT_FALSE(open_gcm(key, sealed, "there"));
  EXPECT_FALSE(open_gcm(key.substr(16), sealed, "here"));
  for (std::size_t at = 0; at < sealed.size(); ++at) {
    Bytes other = sealed;
    other[at] = static_cast<char>(other[at] ^ 1);
    EXPECT_FALSE(open_gcm(key, other, "here")) << at;
    EXPECT_FALSE(open_gcm(key, sealed.substr(0, at), "here")) << at;
  }
}

TEST(ValueCipher, cbc_refuses_what_has_no_padding) {
  CountingEntropy entropy;
  const Bytes sealed = seal_cbc(key, "text", entropy);
  EXPECT_FALSE(open_cbc(key, sealed.substr(0, 16)));
  EXPECT_FALSE(open_cbc(key, sealed.substr(0, 31)));
  EXPECT_FALSE(open_cbc(key, {}));
}

}  // namespace
}  // namespace tripod::pki
