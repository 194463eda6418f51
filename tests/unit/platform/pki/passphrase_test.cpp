#include "platform/pki/passphrase.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "platform/base/hash/sha256.h"

namespace tripod::pki {
namespace {

struct FixedSalt final : os::Entropy {
  void fill(std::span<std::byte> out) override { std::ranges::fill(out, std::byte{'s'}); }
};

TEST(Passphrase, follows_its_format_and_notices_missing_and_moved_chunks) {
  FixedSalt salt;
  const Bytes plain(std::size_t{3} * 65536, 'x');
  FileEncryptor encryptor("words", salt);
  Bytes file = encryptor.add(plain.substr(0, 100), false);
  file += encryptor.add(plain.substr(100), false);
  file += encryptor.add("", true);
  // Made with Python's cryptography package, by the grammar in passphrase.h.
  EXPECT_EQ(to_hex(sha256(file)),
            "268f95bb84e2e31f0e115ef053aef7bffff41aa89913288725de05134f30f462");

  FileDecryptor after_header("words");
  EXPECT_EQ(after_header.add(file.substr(0, 7), false).value_or("refused"), "");
  EXPECT_EQ(after_header.add(file.substr(7, 28), false).value_or("refused"), "");
  const auto decrypt = [&](std::initializer_list<std::size_t> order) {
    Bytes chunks;
    for (const std::size_t index : order) chunks += file.substr(35 + index * 65552, 65552);
    return FileDecryptor(after_header).add(chunks, true);
  };
  EXPECT_TRUE(decrypt({0, 1, 2}).value_or("") == plain);
  EXPECT_FALSE(decrypt({}));
  EXPECT_FALSE(decrypt({0, 1}));
  EXPECT_FALSE(decrypt({0, 2}));
  EXPECT_FALSE(decrypt({1, 0, 2}));
  EXPECT_FALSE(decrypt({0, 1, 2, 2}));
  EXPECT_EQ(FileDecryptor("other").add(file, true).error_or(Error()).code, ErrorCode::denied);
}

}  // namespace
}  // namespace tripod::pki
