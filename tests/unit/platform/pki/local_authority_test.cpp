#include "platform/pki/local_authority.h"

#include <gtest/gtest.h>

#include "platform/linux/machine.h"

namespace tripod::pki {
namespace {

struct LocalAuthorityTest : testing::Test {
  std::string leaf_for(const std::string& name) {
    return local.issue({.common_name = "leaf", .names = {name}, .server = true}, start, entropy)
        ->certificate_pem;
  }

  linux_os::KernelEntropy entropy;
  WallTime start{std::chrono::days(20'000)};
  Authority local = *create_local_authority(start, start, entropy);
  Authority root = *Authority::create("root", std::chrono::days(9999), start, entropy);
};

TEST_F(LocalAuthorityTest, permits_only_local_names_and_private_addresses) {
  for (const char* name : {"notes.local", "A.b.Home.Arpa", "*.apps.home.arpa", "10.255.0.1",
                           "172.31.255.255", "192.168.0.1", "fd00::1", "fe80::1", "127.0.0.2"}) {
    EXPECT_TRUE(is_local_name(name)) << name;
    EXPECT_TRUE(is_signed_by(leaf_for(name), local.pair().certificate_pem)) << name;
  }
  for (const char* name :
       {"example.org", "a.notlocal", "local.example", "myhome.arpa", "board-1", "172.32.0.0",
        "172.15.255.255", "100.64.0.1", "2001:db8::1", "fe00::1", "::ffff:192.0.2.1"}) {
    EXPECT_FALSE(is_local_name(name)) << name;
    EXPECT_FALSE(is_signed_by(leaf_for(name), local.pair().certificate_pem)) << name;
  }
}

TEST_F(LocalAuthorityTest, a_successor_wins_whatever_its_clock_said) {
  const KeyPair next =
      create_local_authority(start, WallTime(), entropy, local.pair().certificate_pem)->pair();
  EXPECT_EQ(newest_local_authority({local.pair(), next, {}}, entropy)->pair(), next);
  const KeyPair torn{next.certificate_pem, local.pair().key_pem};
  EXPECT_EQ(newest_local_authority({torn, root.pair(), local.pair()}, entropy)->pair(),
            local.pair());
}

}  // namespace
}  // namespace tripod::pki
