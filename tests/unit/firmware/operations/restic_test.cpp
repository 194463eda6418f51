#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/backup/restic/claims.h"
#include "firmware/backup/restic/output.h"
#include "firmware/backup/restic/retention.h"
#include "firmware/node/config/backup.h"

namespace tripod::operations {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::UnorderedElementsAre;

constexpr std::string_view own_prefix = "tripod-0000000a-";

std::vector<StoredBackup> listed(const RepositorySnapshots& snapshots) {
  return backups_in(snapshots, parse_rfc3339("2030-01-01T00:00:00Z").value());
}

/// `time`: "20260131T03". The ids are that time, and for the claim "files of" it.
void add_backup(RepositorySnapshots& snapshots, const std::string& time, bool is_complete = true,
                std::string_view prefix = own_prefix) {
  const std::string name = std::format("{}{}0000Z", prefix, time);
  snapshots.push_back({"files of " + time, name, "/run/tripod-claims/a/b", 5});
  snapshots.push_back({time, name, state_snapshot_path, 2, false, 1, !is_complete});
}

/// The times of the backups that stay.
std::vector<std::string> kept_by(RepositorySnapshots snapshots, RetentionPolicy policy) {
  const auto surplus = surplus_snapshots(snapshots, listed(snapshots).front(), policy, {});
  std::erase_if(snapshots,
                [&](const auto& each) { return std::ranges::contains(surplus, each.id); });
  std::vector<std::string> times;
  for (const StoredBackup& backup : listed(snapshots)) {
    EXPECT_EQ(backup.size_bytes, 7);
    times.push_back(backup.name.substr(own_prefix.size(), 11));
  }
  EXPECT_EQ(snapshots.size(), 2 * times.size());
  return times;
}

TEST(ResticRetention, keeps_the_last_of_each_day_week_and_month) {
  RepositorySnapshots snapshots;
  // 28 December 2026 is a Monday, and its week ends in the next year.
  for (const char* time :
       {"20261030T03", "20261129T03", "20261130T03", "20261220T03", "20261227T03", "20261228T03",
        "20261231T03", "20270101T03", "20270102T03", "20270102T15"})
    add_backup(snapshots, time);
  EXPECT_THAT(kept_by(snapshots, {.last = 2}), ElementsAre("20270102T15", "20270102T03"));
  EXPECT_THAT(kept_by(snapshots, {.daily = 2}), ElementsAre("20270102T15", "20270101T03"));
  EXPECT_THAT(kept_by(snapshots, {.weekly = 3}),
              ElementsAre("20270102T15", "20261227T03", "20261220T03"));
  EXPECT_THAT(kept_by(snapshots, {.monthly = 3}),
              ElementsAre("20270102T15", "20261231T03", "20261130T03"));
}

TEST(ResticRetention, incomplete_backups_displace_no_complete_one) {
  RepositorySnapshots snapshots;
  add_backup(snapshots, "20260101T03");
  add_backup(snapshots, "20260102T03");
  for (const char* time : {"20260102T15", "20260103T03", "20260104T03"})
    add_backup(snapshots, time, false);
  EXPECT_THAT(kept_by(snapshots, {.daily = 2}),
              ElementsAre("20260104T03", "20260103T03", "20260102T03", "20260101T03"));
}

TEST(ResticRetention, removes_what_failed_attempts_left_and_nothing_of_other_clusters) {
  RepositorySnapshots snapshots;
  add_backup(snapshots, "20250101T03", true, "tripod-0000000b-");
  add_backup(snapshots, "20260101T03");
  add_backup(snapshots, "20260102T03");
  snapshots.pop_back();
  add_backup(snapshots, "20260103T03");
  EXPECT_THAT(surplus_snapshots(snapshots, listed(snapshots).front(), {.last = 2}, {}),
              UnorderedElementsAre("files of 20260102T03"));
}

TEST(ResticRetention, keeps_the_new_backup_beside_those_from_the_future) {
  RepositorySnapshots snapshots;
  add_backup(snapshots, "20260101T03");
  add_backup(snapshots, "20990101T03");
  EXPECT_THAT(surplus_snapshots(snapshots, listed(snapshots).front(), {.last = 2}, {}),
              ElementsAre());
}

TEST(ResticCatalog, a_backup_whose_snapshot_is_removed_or_repaired_is_incomplete) {
  const std::string state = R"({"id":"1","paths":["/tripod-cluster.backup"],
      "tags":["claims=1","tripod","tripod-0000000a-20260101T030000Z"]})";
  const auto with_files = [&](std::string_view tag) {
    return std::format(
        R"([{},{{"id":"2","paths":["/a"],"tags":["{}","tripod-0000000a-20260101T030000Z"]}}])",
        state, tag);
  };
  const auto is_complete = [](const std::string& printed) {
    return listed(parse_snapshots(printed).value()).at(0).is_complete;
  };
  EXPECT_TRUE(is_complete(with_files("tripod")));
  EXPECT_FALSE(is_complete(with_files("repaired")));
  EXPECT_FALSE(is_complete("[" + state + "]"));
  EXPECT_THAT(parse_snapshots(R"([{"id":"3","paths":["/home"],"tags":["tripod"]}])").value(),
              ElementsAre());
  EXPECT_FALSE(parse_snapshots("<html>"));
}

TEST(ResticOutput, progress_does_not_change_with_the_time_alone) {
  EXPECT_EQ(progress_in_line("[0:10] 12.00%  3 / 25 packs"),
            progress_in_line("[9:10] 12.00%  3 / 25 packs"));
  EXPECT_EQ(
      progress_in_line(
          R"({"message_type":"status","seconds_elapsed":9,"bytes_done":2000,"total_bytes":3000,"total_files":4})"),
      "2.0 kB of 3.0 kB, 0 of 4 files");
  EXPECT_EQ(progress_in_line(R"({"message_type":"status","bytes_done":2000,"files_done":1})"),
            "2.0 kB, 1 file");
  EXPECT_EQ(progress_in_line(R"({"message_type":"summary"})"), "");
}

TEST(ResticOutput, a_file_that_is_gone_is_no_failure_but_one_that_is_unreadable_is) {
  ResticErrors errors;
  EXPECT_FALSE(errors.result(3));
  errors.add(
      R"({"message_type":"error","error":{"message":"lstat /a: no such file or directory"}})");
  EXPECT_TRUE(errors.result(3));
  EXPECT_FALSE(errors.result(1));
  errors.add(R"({"message_type":"error","error":{"message":"read /b: input/output error"}})");
  EXPECT_THAT(errors.result(3).error().message, HasSubstr("read /b: input/output error"));
}

TEST(ResticClaims, only_the_claim_that_a_volume_names_has_it) {
  const auto claims = json::parse(R"({"items":[
    {"metadata":{"namespace":"a","name":"db","uid":"1","annotations":{"tripod.dev/backup":"False"}},"spec":{"volumeName":"v"}},
    {"metadata":{"namespace":"b","name":"other","uid":"2"},"spec":{"volumeName":"v"}},
    {"metadata":{"namespace":"b","name":"pending","uid":"3"}}]})");
  const auto volumes = json::parse(R"({"items":[{"metadata":{"name":"v"},
    "spec":{"claimRef":{"uid":"1"},"csi":{"driver":"replicated.tripod.dev","volumeHandle":"pvc-1"}}}]})");
  const ClaimListing listing = node::parse_claims(*claims, *volumes, {});
  ASSERT_EQ(listing.claims.size(), 1U);
  EXPECT_EQ(listing.claims[0].volume, "pvc-1");
  EXPECT_EQ(listing.claims[0].kind, Claim::Kind::replicated);
  EXPECT_FALSE(listing.claims[0].is_excluded);
  EXPECT_THAT(listing.invalid_annotations, ElementsAre(HasSubstr("of a/db")));
}

TEST(ResticClaims, data_that_have_outlived_their_claim_are_saved_unless_they_are_being_deleted) {
  const auto released = [](std::string_view name, std::string_view policy) {
    return std::format(
        R"({{"metadata":{{"name":"{0}"}},"spec":{{"persistentVolumeReclaimPolicy":"{1}",
        "csi":{{"driver":"replicated.tripod.dev","volumeHandle":"{0}"}}}}}})",
        name, policy);
  };
  const auto volumes = json::parse(
      std::format(R"({{"items":[{},{}]}})", released("a", "Retain"), released("b", "Delete")));
  Volumes replicated(3);
  for (std::size_t i = 0; i < replicated.size(); ++i) replicated[i].name = "abc"[i];
  EXPECT_THAT(node::parse_claims(nullptr, *volumes, replicated).claims,
              ElementsAre(testing::Field(&Claim::claim, ".retained/a"),
                          testing::Field(&Claim::claim, ".retained/c")));
}

TEST(ResticTarget, takes_the_forms_of_the_manual) {
  EXPECT_EQ(node::parse_backup_target("restic:s3:s3.example/bucket").value().url,
            "https://s3.example/bucket");
  EXPECT_EQ(node::parse_backup_target("restic:rest:http://nas:8000").value().url,
            "http://nas:8000");
  EXPECT_EQ(node::parse_backup_target("restic:nfs://nas/export").value().host, "nas");
  EXPECT_TRUE(node::parse_backup_target("restic:/srv/lab").value().is_restic);
  for (const char* wrong :
       {"restic:", "restic:lab", "restic:s3://bucket/lab", "restic:s3:https://nas",
        "restic:rest:nas", "restic:rest:https://me:secret@nas/", "restic:restic:/srv",
        "restic:b2:bucket:lab"})
    EXPECT_FALSE(node::parse_backup_target(wrong)) << wrong;
}

}  // namespace
}  // namespace tripod::operations
