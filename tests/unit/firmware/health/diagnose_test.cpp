#include "firmware/health/diagnose.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "firmware/alerts/formats.h"
#include "firmware/alerts/tracker.h"
#include "firmware/health/thresholds.h"
#include "platform/yaml/yaml.h"
#include "tests/unit/firmware/health/examples.h"

namespace tripod::health {
namespace {

using std::chrono::days;
using testing::HasSubstr;

std::string file_text(const char* path) {
  std::stringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

std::string names_found(const ClusterFacts& facts) {
  std::string names;
  for (const Problem& each : diagnose(facts, example_time))
    names += std::format("{}{} {}", names.empty() ? "" : ", ", check_of(each.id).name,
                         each.subject.text());
  return names;
}

/// What is sent once those facts have lasted for a day.
alerts::Records sent_after_a_day(alerts::Tracker& tracker, const ClusterFacts& facts, int day) {
  const Problems problems = diagnose(facts, example_time);
  alerts::Tracker::Round round{MonotonicTime(days(day)), example_time, std::chrono::minutes(3)};
  tracker.update(facts, problems, round);
  round.now += days(1);
  alerts::Records due = tracker.update(facts, problems, round);
  tracker.merge(due, example_time);
  return due;
}

/// The dashboard and the console show the JSON. tests/functional/alerts_faults.py compares them.
TEST(EveryCheck, reaches_each_outlet_and_is_resolved) {
  for (const Check& check : checks()) {
    SCOPED_TRACE(check.name);
    ClusterFacts facts = example_of(check.id);
    for (BoardFacts& board : facts.boards)
      board.status =
          protocol::parse_status(*json::parse(json::serialize(json::write_fields(board.status))));
    const Problems problems = diagnose(facts, example_time);
    ASSERT_EQ(problems.size(), 1U) << names_found(facts);
    const Problem& problem = problems[0];
    EXPECT_EQ(problem.id, check.id);
    EXPECT_NE(problem.fix(), "");
    EXPECT_THAT(to_text(problems), HasSubstr(problem.text() + "\n  -> " + problem.fix()));
    const json::Value listed = to_json(problems);
    EXPECT_EQ(json::get_string(listed.at(0), "id"), check.name);
    EXPECT_EQ(json::items_of(listed.at(0), "remedies").size(), problem.remedies.size());
    metrics::Registry registry;
    set_problem_metric(registry, listed);
    EXPECT_THAT(registry.expose(),
                HasSubstr(std::format("tripod_problem{{check=\"{}\"", check.name)));
    alerts::Tracker tracker;
    const alerts::Records fired = sent_after_a_day(tracker, facts, 0);
    ASSERT_EQ(fired.size(), 1U);
    EXPECT_THAT(alerts::alertmanager_message(fired), HasSubstr(check.summary));
    EXPECT_THAT(alerts::plain_message(fired).text, HasSubstr(problem.fix()));

    const alerts::Records resolved = sent_after_a_day(tracker, healthy_cluster(), 1);
    ASSERT_EQ(resolved.size(), 1U);
    EXPECT_FALSE(resolved[0].is_firing());
    set_problem_metric(registry, to_json(diagnose(healthy_cluster(), example_time)));
    EXPECT_EQ(registry.expose(), "");
  }
}

TEST(EveryCheck, has_a_section_in_the_manual) {
  const std::string manual = file_text("docs/reference/problems.md");
  for (const Check& check : checks())
    EXPECT_TRUE(manual.contains(std::format("\n### {}\n", check.name))) << check.name;
}

TEST(EveryCheck, has_a_button_for_each_command_that_the_console_can_run) {
  const std::string script = file_text("firmware/web/static/operations/remedies.js");
  for (const Check& check : checks()) {
    const Problems problems = diagnose(example_of(check.id), example_time);
    for (const Remedy& remedy : problems.at(0).remedies) {
      if (!remedy.command || remedy.command->command == "console disable") continue;
      EXPECT_TRUE(script.contains(std::format("\n  \"{}\":", remedy.command->command)))
          << remedy.text();
    }
  }
}

TEST(PrometheusRules, have_the_severities_and_thresholds_of_the_checks) {
  const auto file = yaml::parse(file_text("config/monitoring/alerts.yml"));
  ASSERT_TRUE(file.has_value());
  std::map<std::string, std::string> expressions;
  for (const json::Value& rule :
       json::items_of(json::items_of(file->value, "groups")[0], "rules")) {
    const Check* check = find_check(json::get_string(rule, "alert"));
    if (check == nullptr || check->id == CheckId::address_without_holder ||
        check->id == CheckId::database_nearly_full)
      continue;
    expressions[std::string(check->name)] = json::get_string(rule, "expr");
    EXPECT_EQ(json::get_string(rule, "labels", "severity") == "critical",
              check->severity == Severity::error)
        << check->name;
  }
  const std::pair<const char*, std::int64_t> thresholds[] = {
      {"DiskNearlyFull", disk_free_bytes_min >> 20},
      {"CertificateEnds", certificate_left_min.count()},
      {"ClockOff", clock_offset_max.count()},
      {"BackupOld", backup_age_max({}).count()},
      {"TransmitterStalled", stall_shown_for.count()},
      {"DamageHealed", healed_damage_shown_for.count()},
      {"DamageRepeated", repeated_occasions_min}};
  for (const auto& [name, value] : thresholds)
    EXPECT_THAT(expressions[name] + " ", HasSubstr(std::format(" {} ", value)));
}

TEST(Diagnose, warns_of_a_disk_before_pods_are_evicted) {
  ClusterFacts facts = healthy_cluster();
  protocol::DiskStatus& disk = facts.boards[0].status.disk;
  disk.free_bytes = disk.total_bytes * 14 / 100;
  EXPECT_EQ(names_found(facts), "");
  disk.eviction_bytes = disk.total_bytes * 12 / 100;
  EXPECT_EQ(names_found(facts), "DiskNearlyFull board-1");
  disk.free_bytes = 1 << 20;
  EXPECT_TRUE(diagnose(facts, example_time).at(0).is_error());
}

TEST(Diagnose, a_certificate_is_late_only_when_no_renewal_would_have_left_so_little) {
  const auto is_late = [](std::chrono::hours lifetime, std::chrono::hours left) {
    ClusterFacts facts = healthy_cluster();
    facts.boards[0].status.certificates.push_back({"board", false, to_rfc3339(example_time + left),
                                                   to_rfc3339(example_time + left - lifetime)});
    return !names_found(facts).empty();
  };
  EXPECT_TRUE(is_late(days(365), days(29)));
  EXPECT_FALSE(is_late(days(365), days(31)));
  EXPECT_FALSE(is_late(days(1), std::chrono::hours(7)));
  EXPECT_TRUE(is_late(days(1), std::chrono::hours(3)));
}

TEST(Diagnose, a_board_with_a_wrong_clock_does_not_blame_the_others) {
  ClusterFacts facts = healthy_cluster();
  facts.kubeconfig.reset();
  for (const std::size_t other : {1U, 2U, 3U}) facts.boards[other].clock_offset_s = 3600;
  EXPECT_EQ(names_found(facts), "ClockOff board-1");
}

TEST(Diagnose, every_part_of_the_pool_must_be_in_a_network) {
  ClusterFacts facts = healthy_cluster();
  facts.boards[0].status.load_balancer_pool = {"10.0.0.200-10.0.0.220", "10.0.0.64/28",
                                               "10.0.0.99"};
  EXPECT_EQ(names_found(facts), "");
  for (const char* entry : {"10.0.0.250-10.0.1.5", "10.0.0.0/16", "fd00::1"}) {
    facts.boards[0].status.load_balancer_pool = {entry};
    EXPECT_EQ(names_found(facts), "PoolOutsideNetwork cluster") << entry;
  }
}

TEST(Diagnose, a_worker_has_to_agree_only_on_its_own_settings) {
  for (const auto& [name, expected] : {std::pair("backup.target", ""),
                                       std::pair("registries.mirrors", "SettingsDiffer cluster")}) {
    ClusterFacts facts = healthy_cluster();
    for (const std::size_t member : {0U, 1U, 2U})
      facts.boards[member].status.shared_settings->push_back({name, "1"});
    EXPECT_EQ(names_found(facts), expected);
  }
}

TEST(Diagnose, what_is_not_known_is_never_fine) {
  const std::function<void(protocol::Status&)> gaps[] = {
      [](auto& status) { status.alerts.reset(); }, [](auto& status) { status.disk = {}; },
      [](auto& status) { status.etcd->volumes = "unknown"; },
      [](auto& status) { status.server->gaps = {"the Nodes cannot be listed"}; },
      [](auto& status) { status.faults.push_back({"OfALaterRelease"}); }};
  for (const auto& lose : gaps) {
    ClusterFacts facts = healthy_cluster();
    lose(facts.boards[0].status);
    EXPECT_EQ(names_found(facts), "FactsMissing board-1");
  }
}

TEST(Diagnose, names_the_command_that_helps_a_volume) {
  const auto fix = [](const char* state, const char* primary, const char* replica) {
    ClusterFacts facts = healthy_cluster();
    facts.boards[2].status = {};
    set_volume(facts, state, primary, replica);
    return diagnose(facts, example_time).back().fix();
  };
  EXPECT_EQ(fix("Degraded", "board-1", "board-2"), "wait for the resync: tripod volume list");
  EXPECT_EQ(fix("Degraded", "board-1", "board-3"),
            "start board-3; if it is lost: tripod board replace board-3");
  EXPECT_THAT(
      fix("Unavailable", "board-3", "board-1"),
      testing::AllOf(testing::StartsWith("start board-3;"), testing::EndsWith("promote shop/db")));
  EXPECT_EQ(fix("Lost", "board-3", "board-3"), "tripod volume restore shop/db FILE");
}

}  // namespace
}  // namespace tripod::health
