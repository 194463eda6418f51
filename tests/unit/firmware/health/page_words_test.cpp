#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/firmware/health/examples.h"

namespace tripod::health {
namespace {

/// Flags, commands, INI syntax, names of files, paths and placeholders.
constexpr const char* for_a_terminal =
    R"(--|[[`@]|(^| )tripod [a-z]|[a-z]ctl|\.(ini|conf|key|crt|pub)|(^| )/|pki/|FILE|VALUE|BOARD)";

void expect_page_words(const ClusterFacts& facts) {
  const auto is_plain = testing::Not(testing::ContainsRegex(for_a_terminal));
  const auto is_plain_text = testing::AllOf(is_plain, testing::Ne(""));
  const json::Value problems = to_json(diagnose(facts, example_time));
  for (const json::Value& problem : json::items_of(problems)) {
    EXPECT_THAT(std::string(json::get_string(problem, "title")), is_plain_text);
    EXPECT_THAT(std::string(json::get_string(problem, "detail")), is_plain_text);
    for (const json::Value& remedy : json::items_of(problem, "remedies")) {
      EXPECT_THAT(std::string(json::get_string(remedy, "condition")), is_plain);
      EXPECT_THAT(std::string(json::get_string(remedy, "advice")), is_plain_text);
    }
  }
}

/// Boards word their own reports for the command line.
void quote_commands(protocol::Status& status) {
  const std::string quoted = "tripod.ini:4: see `tripod logs BOARD --previous`";
  for (std::string* text :
       {&status.settings_problem, &status.problem, &status.last_end, &status.backup_failure,
        &status.unapplied_settings, &status.release.failure}) {
    if (!text->empty()) *text = quoted;
  }
  for (protocol::DamageIncident& each : status.damage.incidents)
    each.subject = each.remedy = quoted;
  if (!status.server) return;
  for (protocol::FaultReport& fault : status.server->faults) fault.detail = quoted;
}

TEST(EveryCheck, has_words_for_the_page) {
  for (const Check& check : checks()) {
    SCOPED_TRACE(check.name);
    ClusterFacts facts = example_of(check.id);
    expect_page_words(facts);
    // Debian machines, and backups without volumes, get other advice.
    for (BoardFacts& board : facts.boards) {
      board.status.model.clear();
      board.status.backup_scope = protocol::BackupScope::none;
      quote_commands(board.status);
    }
    expect_page_words(facts);
  }
}

TEST(Problem, has_its_subject_in_its_title) {
  const auto title = [](CheckId id) {
    return diagnose(example_of(id), example_time).at(0).title();
  };
  EXPECT_EQ(title(CheckId::clock_off), "board-4 has the wrong time");
  EXPECT_EQ(title(CheckId::volume_degraded), "The volume shop/db has only one current copy");
  EXPECT_EQ(title(CheckId::no_backup), "The cluster has no backup");
}

}  // namespace
}  // namespace tripod::health
