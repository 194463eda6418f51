#include "firmware/alerts/message.h"

#include <gtest/gtest.h>

#include "firmware/health/checks.h"
#include "platform/base/time.h"
#include "platform/json/json.h"

namespace tripod::alerts {
namespace {

constexpr WallTime noon{std::chrono::days(20'000) + std::chrono::hours(12)};

protocol::AlertRecord gone(std::string board) {
  return {.alert = "BoardGone", .board = std::move(board), .began = to_rfc3339_micro(noon)};
}

TEST(Message, is_what_alertmanager_posts) {
  const auto sent = json::parse(alertmanager_message(std::vector{gone("board-3")}));
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(json::get_string(*sent, "version"), "4");
  EXPECT_EQ(json::get_string(*sent, "status"), "firing");
  EXPECT_EQ(json::get_string(*sent, "commonLabels", "instance"), "board-3");
  const json::Value& alert = json::get_array(*sent, "alerts")->front();
  EXPECT_EQ(json::get_string(alert, "labels", "alertname"), "BoardGone");
  EXPECT_EQ(json::get_string(alert, "labels", "severity"), "warning");
  EXPECT_EQ(json::get_string(alert, "annotations", "summary"),
            "board-3 does not answer the other boards");
  EXPECT_EQ(json::get_string(alert, "startsAt"), "2024-10-04T12:00:00.000000Z");
  EXPECT_EQ(json::get_string(alert, "endsAt"), "0001-01-01T00:00:00Z");
  EXPECT_EQ(json::get_string(alert, "fingerprint").size(), 16U);
}

TEST(Message, says_what_is_over_and_what_all_have_in_common) {
  std::vector alerts{gone("board-2"), gone("board-3")};
  for (auto& alert : alerts) alert.ended = to_rfc3339_micro(noon + std::chrono::minutes(5));
  const auto sent = json::parse(alertmanager_message(alerts));
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(json::get_string(*sent, "status"), "resolved");
  const json::Object* common = json::get_object(*sent, "commonLabels");
  EXPECT_EQ(json::serialize(*common), R"({"alertname":"BoardGone","severity":"warning"})");
  const json::Array& both = *json::get_array(*sent, "alerts");
  EXPECT_EQ(json::get_string(both[1], "status"), "resolved");
  EXPECT_EQ(json::get_string(both[1], "endsAt"), "2024-10-04T12:05:00.000000Z");
  EXPECT_NE(json::get_string(both[0], "fingerprint"), json::get_string(both[1], "fingerprint"));
}

TEST(Message, keeps_the_names_and_severities_of_release_0_3_0) {
  const std::pair<const char*, std::vector<const char*>> names_by_severity[] = {
      {"critical",
       {"NoQuorum", "DataDamaged", "BackupFailed", "VolumeUnavailable", "VolumeLost",
        "VolumeDamaged"}},
      {"warning",
       {"BoardGone", "DiskNearlyFull", "CertificateEnds", "HardwareProblem", "ClockOff",
        "BackupOld", "UpdateUndone", "TransmitterStalled", "VolumeDegraded", "VolumeWarning"}}};
  for (const auto& [severity, names] : names_by_severity) {
    for (const char* name : names) {
      EXPECT_NE(health::find_check(name), nullptr) << name;
      const auto sent = json::parse(alertmanager_message(std::vector{protocol::AlertRecord{name}}));
      EXPECT_EQ(json::get_string(*sent, "commonLabels", "severity"), severity) << name;
    }
  }
}

TEST(Message, names_the_claim_of_a_volume) {
  const protocol::AlertRecord lost{.alert = "VolumeLost", .claim = "shop/db"};
  const auto sent = json::parse(alertmanager_message(std::vector{lost}));
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(json::get_string(*sent, "commonLabels", "namespace"), "shop");
  EXPECT_EQ(json::get_string(*sent, "commonLabels", "persistentvolumeclaim"), "db");
}

}  // namespace
}  // namespace tripod::alerts
