#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/node/config/problems.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/operations/settings/listing.h"
#include "firmware/operations/settings/probe.h"
#include "platform/ini/form.h"

namespace tripod::operations {
namespace {

using testing::ElementsAre;

TEST(settings, a_shown_value_has_no_secret) {
  for (const auto& [name, written, shown] : std::vector<std::array<std::string_view, 3>>{
           {"alerts.webhook", "https://ntfy.test/topic", ""},
           {"node.join-token", "abcdef.0123456789abcdef", ""},
           {"backup.passphrase-file", "/key", ""},
           {"outgoing.proxy", "http://ada:p@s/s@proxy:3128", "http://ada:***@proxy:3128"},
           {"registries.proxy", "http://token@proxy:3128", "http://***@proxy:3128"},
           {"backup.target", "restic:rest:https://ada:pw@nas/", "restic:rest:https://ada:***@nas/"},
           {"backup.target", "nfs://nas/@backups", "nfs://nas/@backups"},
           {"board.address", "fd00::11/64@eth1", "fd00::11/64@eth1"},
           {"etcd.snapshot-dir", "/snapshots", "/snapshots"}}) {
    EXPECT_EQ(shown_value(*node::find_setting(name), written), shown);
  }
}

TEST(settings, days_become_what_earlier_releases_read) {
  EXPECT_EQ(ini::days_as_hours("7d"), "168h");
  EXPECT_EQ(ini::days_as_hours("1d30m"), "1470m");
  for (const char* other : {"", "d", "90m", "1day", "1.5d", "-1d", "1d1d", "99999999999d"})
    EXPECT_EQ(ini::days_as_hours(other), other);
}

TEST(settings, a_sentence_keeps_the_spelling_of_names) {
  EXPECT_EQ(as_sentence("expected a number"), "Expected a number.");
  EXPECT_EQ(as_sentence("board-1 is off."), "board-1 is off.");
}

TEST(settings, a_mistake_of_the_setup_is_explained_at_its_flag) {
  const Profile profile{
      .settings_file = "tripod.ini",
      .settings =
          "[node]\nname = a\nroles = kubelet\n[kubelet]\nkubeconfig = /k\nnode-ip = 10.0.0.11\n"
          "[board]\naddress = 10.0.0.11/24\ngateway = 10.0.1.1\n"};
  const auto config = checked_config(profile);
  ASSERT_FALSE(config);
  EXPECT_EQ(details_of(config.error()).field, "gateway");
  EXPECT_FALSE(config.error().message.contains("tripod.ini")) << config.error().message;
}

TEST(settings, only_what_is_concerned_and_switched_on_is_probed) {
  node::Config next;
  next.backup.target = "/backups";
  next.alerts.webhook = "http://alerts.test/";
  EXPECT_THAT(probes_for({"Backup.s3-endpoint-"}, next), ElementsAre(Probe::backup));
  EXPECT_THAT(probes_for({"alerts.format=ntfy"}, next), ElementsAre(Probe::alert));
  EXPECT_THAT(probes_for({"outgoing.proxy-"}, next), ElementsAre(Probe::backup, Probe::alert));
  EXPECT_THAT(probes_for({"node.log-level=debug"}, next), ElementsAre());
}

}  // namespace
}  // namespace tripod::operations
