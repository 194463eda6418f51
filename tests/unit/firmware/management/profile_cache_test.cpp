#include "firmware/management/diagnostics/profile_cache.h"

#include <gtest/gtest.h>

#include "platform/pki/authority.h"
#include "platform/sim/board.h"

namespace tripod::management {
namespace {

class CachedProfile : public testing::Test {
 protected:
  void SetUp() override { write_settings("/boot/tripod.ini", "one"); }

  void write(const std::string& path, BytesView text) {
    ASSERT_TRUE(write_private(world_.storage, path, text));
  }
  void write_settings(const std::string& path, const std::string& name) {
    write(path,
          "[kubelet]\napi-server = https://192.168.1.10:6443\nnode-ip = 192.168.1.14\n"
          "worker-ca-file = /elsewhere/ca.crt\nworker-cert-file = /data/pki/worker.crt\n"
          "worker-key-file = /data/pki/worker.key\n"
          "[node]\ndata-dir = /data\nroles = kubelet\nname = " +
              name + "\n");
  }
  /// Returns the end of its validity.
  std::string write_authority(const std::string& path, int days) {
    const auto authority = pki::Authority::create("ca", std::chrono::days(days),
                                                  world_.clock.wall_now(), world_.entropy);
    write(path, authority->pair().certificate_pem);
    return to_rfc3339(pki::describe(authority->pair().certificate_pem)->not_after);
  }
  const ProfileSummary& read() { return cache_.read(world_.storage, layout_); }
  std::string reported_end(std::string_view name) {
    const auto& certificates = read().certificates;
    const auto found = std::ranges::find(certificates, name, &protocol::CertificateStatus::name);
    return found == certificates.end() ? "none" : found->not_after;
  }

  sim::Simulation simulation_{1};
  sim::Links links_{simulation_};
  sim::SimFabric fabric_{simulation_, links_};
  sim::SimBoard board_{simulation_, fabric_, "one", "192.168.1.14"};
  os::World world_ = board_.world();
  Layout layout_{.settings_file = "/boot/tripod.ini", .data_dir = "/data"};
  ProfileCache cache_;
};

TEST_F(CachedProfile, keeps_the_summary_of_unchanged_files) {
  write_authority("/elsewhere/ca.crt", 100);
  const protocol::CertificateStatus* first = read().certificates.data();
  ASSERT_NE(first, nullptr);
  EXPECT_EQ(read().certificates.data(), first);
}

TEST_F(CachedProfile, follows_a_file_that_appears_changes_and_disappears) {
  for (const auto& [name, path] :
       {std::pair("ca", "/elsewhere/ca.crt"), std::pair("next-ca", "/data/pki/next-ca.crt")}) {
    EXPECT_EQ(reported_end(name), "none");
    for (const int days : {100, 200}) {
      const std::string end = write_authority(path, days);
      EXPECT_EQ(reported_end(name), end);
    }
    ASSERT_TRUE(world_.storage.remove_file(path));
    EXPECT_EQ(reported_end(name), "none");
  }
}

TEST_F(CachedProfile, follows_the_settings_and_the_last_good_ones) {
  EXPECT_EQ(read().config.value().name, "one");
  write_settings("/boot/tripod.ini", "two");
  EXPECT_EQ(read().config.value().name, "two");
  write("/boot/tripod.ini", "[node");
  EXPECT_FALSE(read().config);
  for (const std::string name : {"three", "four"}) {
    write_settings(layout_.state("last-good.ini"), name);
    EXPECT_EQ(read().config.value().name, name);
    EXPECT_NE(read().settings_problem, "");
  }
  write_settings("/boot/tripod.ini", "five");
  EXPECT_EQ(read().config.value().name, "five");
  EXPECT_EQ(read().settings_problem, "");
}

}  // namespace
}  // namespace tripod::management
