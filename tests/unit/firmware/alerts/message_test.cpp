#include "firmware/alerts/message.h"

#include <gtest/gtest.h>

#include "platform/json/json.h"

namespace tripod::alerts {
namespace {

constexpr WallTime noon{std::chrono::days(20'000) + std::chrono::hours(12)};

Alert gone(std::string board) {
  return {.finding = {{Kind::board_gone, std::move(board)}}, .began = noon};
}

TEST(Message, is_what_alertmanager_posts) {
  const auto sent = json::parse(message(std::vector{gone("board-3")}));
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
  for (Alert& alert : alerts) alert.ended = noon + std::chrono::minutes(5);
  const auto sent = json::parse(message(alerts));
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(json::get_string(*sent, "status"), "resolved");
  const json::Object* common = json::get_object(*sent, "commonLabels");
  EXPECT_EQ(json::serialize(*common), R"({"alertname":"BoardGone","severity":"warning"})");
  const json::Array& both = *json::get_array(*sent, "alerts");
  EXPECT_EQ(json::get_string(both[1], "status"), "resolved");
  EXPECT_EQ(json::get_string(both[1], "endsAt"), "2024-10-04T12:05:00.000000Z");
  EXPECT_NE(json::get_string(both[0], "fingerprint"), json::get_string(both[1], "fingerprint"));
}

TEST(Message, notes_come_back_as_they_were) {
  const Alert alert{.finding = {{Kind::disk_nearly_full, "board-1"}, "3 MiB are free.", true},
                    .began = noon};
  const auto read = read_note(note_of(alert));
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->finding.subject, alert.finding.subject);
  EXPECT_EQ(read->finding.detail, alert.finding.detail);
  EXPECT_TRUE(read->finding.own);
  EXPECT_EQ(read->began, noon);
  for (std::string_view other :
       {"", "{", "[]", R"({"alert":"Newer","began":"2024-10-04T12:00:00Z"})"})
    EXPECT_FALSE(read_note(other).has_value()) << other;
}

TEST(Message, names_the_claim_of_a_volume) {
  const Alert lost{.finding = {{Kind::volume_lost, "", "shop/db"}}, .began = noon};
  const auto sent = json::parse(message(std::vector{lost}));
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(json::get_string(*sent, "commonLabels", "namespace"), "shop");
  EXPECT_EQ(json::get_string(*sent, "commonLabels", "persistentvolumeclaim"), "db");
  EXPECT_EQ(read_note(note_of(lost)).value_or(Alert()).subject(), lost.subject());
}

}  // namespace
}  // namespace tripod::alerts
