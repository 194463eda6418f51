#include "firmware/alerts/checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::alerts {
namespace {

TEST(Checks, are_the_rules_of_prometheus) {
  std::stringstream text;
  text << std::ifstream("config/monitoring/alerts.yml").rdbuf();
  const auto file = yaml::parse(text.str());
  ASSERT_TRUE(file.has_value());
  const auto rules = json::items_of(json::items_of(file->value, "groups")[0], "rules");
  for (const Check& check : checks()) {
    const auto rule = std::ranges::find(
        rules, check.name, [](const json::Value& each) { return json::get_string(each, "alert"); });
    EXPECT_TRUE(check.diagnose == nullptr || check.expression != nullptr) << check.name;
    ASSERT_EQ(rule != rules.end(), check.expression != nullptr) << check.name;
    if (rule == rules.end()) continue;
    EXPECT_EQ(json::get_string(*rule, "expr"), check.expression());
    EXPECT_EQ(json::get_string(*rule, "labels", "severity"), check.severity) << check.name;
  }
}

TEST(Checks, fail_each_for_its_own_fact) {
  const WallTime now = WallTime() + std::chrono::days(20000);
  const std::pair<BoardFacts, Kind> cases[] = {
      {{.disk_free_bytes = disk_free_bytes_min - 1}, Kind::disk_nearly_full},
      {{.certificate = Certificate{"a", {}, now + std::chrono::days(29)}}, Kind::certificate_ends},
      {{.clock_offset = std::chrono::seconds(-6)}, Kind::clock_off},
      {{.hardware_problem = "hot"}, Kind::hardware_problem},
      {{.backup_failure = "403"}, Kind::backup_failed},
      {{.last_backup = now - std::chrono::hours(50), .backup_interval = std::chrono::days(1)},
       Kind::backup_old},
      {{.update_rollback = "0.4.0: it hung"}, Kind::update_undone}};
  for (const auto& [facts, kind] : cases)
    EXPECT_THAT(check_board(facts, now),
                testing::ElementsAre(testing::Field(&Failure::kind, kind)));
  const BoardFacts sound{.disk_free_bytes = disk_free_bytes_min,
                         .certificate = Certificate{"a", {}, now + certificate_left_min},
                         .clock_offset = clock_offset_max};
  EXPECT_TRUE(check_board(sound, now).empty());
}

}  // namespace
}  // namespace tripod::alerts
