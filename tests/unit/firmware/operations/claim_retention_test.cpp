#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "firmware/backup/restic/retention.h"
#include "firmware/health/inventory.h"
#include "firmware/node/health/claim_listing.h"

namespace tripod::operations {
namespace {

using protocol::Claim;

/// Makes backups, and forgets what the retention does not keep.
struct PrunedRepository {
  struct Part {
    Claim claim;
    std::optional<SnapshotQuality> quality = SnapshotQuality::good;  // none: it cannot be read
    std::int64_t size_bytes = 1;
  };

  RetentionPolicy policy{7, 7, 4, 6};
  RepositorySnapshots snapshots = {};
  std::int64_t count = 0;

  static WallTime time_of(int day) {
    return parse_rfc3339("2027-01-01T00:00:00Z").value() + std::chrono::days(day);
  }
  std::string add(int day, const std::vector<Part>& parts) {
    std::string time = to_rfc3339(time_of(day) + std::chrono::seconds(++count));
    std::erase_if(time, [](char each) { return each == '-' || each == ':'; });
    StoredBackup backup = parse_backup_name("tripod-0000000a-" + time).value();
    std::vector<Claim> claims;
    for (const auto& [claim, quality, size_bytes] : parts) {
      claims.push_back(claim);
      if (!quality) backup.is_complete = false;
      if (quality)
        snapshots.push_back({.id = time + claim.claim,
                             .backup = backup.name,
                             .path = claim.snapshot_path(),
                             .size_bytes = size_bytes,
                             .volume = claim.volume,
                             .quality = *quality});
    }
    const auto surplus = surplus_snapshots(snapshots, backup, policy, claims);
    std::erase_if(snapshots,
                  [&](const auto& each) { return std::ranges::contains(surplus, each.id); });
    snapshots.push_back({.id = time,
                         .backup = backup.name,
                         .path = state_snapshot_path,
                         .claims = parts.size(),
                         .sequence = count});
    return backup.name;
  }
  bool has(const std::string& backup) const {
    return find_snapshot(snapshots, backup, state_snapshot_path) != nullptr;
  }
};

TEST(ClaimRetention, keeps_a_deleted_or_replaced_claim_until_the_policy_has_nothing_as_old) {
  for (const char* successor : {"a/other", "a/db"}) {
    PrunedRepository repository;
    const std::string last = repository.add(10, {{{"a/db", "old"}}});
    for (int day = 10; day < 200; ++day) {
      repository.add(day, {{{successor, "new"}}});
      ASSERT_EQ(repository.has(last), day < 151) << day;  // June is the sixth month
    }
  }
}

TEST(ClaimRetention, a_few_new_bytes_or_a_new_name_do_not_displace_the_data) {
  using Part = PrunedRepository::Part;
  for (const Part& later : {Part{{"a/db", "v"}, SnapshotQuality::good, 4096},
                            Part{{"a/db", "reinstalled"}, SnapshotQuality::good, 4096},
                            Part{{".retained/v", "v"}, std::nullopt}}) {
    PrunedRepository repository{.policy = {}};
    const std::string full = repository.add(
        0, {{{"a/db", "v"}, SnapshotQuality::good, 5 << 20}, {{"a/other", "w"}, std::nullopt}});
    for (int day = 1; day < 5; ++day) repository.add(day, {later});
    const auto backups = backups_in(repository.snapshots, PrunedRepository::time_of(5));
    EXPECT_EQ(best_snapshot(repository.snapshots, backups, later.claim).value().backup, full);
  }
}

TEST(ClaimRetention, a_clock_that_jumps_expires_nothing) {
  for (const int jump : {-3000, 3000}) {
    PrunedRepository repository;
    const std::string last = repository.add(0, {{{"a/db", "old"}}});
    for (int day = 1; day < 20; ++day) repository.add(day + jump, {});
    const std::string right = repository.add(20, {});
    for (int day = 21; day < 27; ++day) repository.add(day, {});
    EXPECT_TRUE(repository.has(last) && repository.has(right)) << jump;
  }
}

TEST(ClaimRetention, always_has_and_chooses_the_last_good_snapshot_of_each_claim) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    std::mt19937 random(seed);
    PrunedRepository repository{.policy = {1 + seed % 3, seed % 4, seed % 2, seed % 3}};
    std::vector<PrunedRepository::Part> parts{{{"a/x", "x"}}, {{"a/y", "y"}}, {{"a/z", "z"}}};
    std::map<std::string, std::string> last_good;
    for (int day = 0; day < 300; day += static_cast<int>(random() % 3)) {
      const int error = random() % 10 == 0 ? static_cast<int>(random() % 2000) - 1000 : 0;
      const std::string name = repository.add(day + error, parts);
      const auto backups = backups_in(repository.snapshots, PrunedRepository::time_of(day));
      ASSERT_EQ(backups.front().name, name);
      ASSERT_LT(backups.size(), 50U);
      for (auto& [claim, quality, size_bytes] : parts) {
        if (quality == SnapshotQuality::good) last_good[claim.claim] = name;
        ASSERT_EQ(best_snapshot(repository.snapshots, backups, claim).value().backup,
                  last_good[claim.claim])
            << "seed " << seed << ", day " << day;
        const auto dice = random() % 60;
        if (dice < 3) quality = static_cast<SnapshotQuality>(dice);
        if (dice == 3) quality.reset();
      }
    }
  }
}

TEST(ClaimOrigin, only_a_folder_that_continues_the_saved_one_is_newer) {
  using health::Lineage;
  const Claim saved{.volume = "v", .folder = {"a", 5}};
  EXPECT_EQ(health::lineage_of({{"a", 5}}, saved, "june"), Lineage::same);
  EXPECT_EQ(health::lineage_of({{"a", 4}}, saved, "june"), Lineage::other)
      << "an old copy of the card";
  EXPECT_EQ(health::lineage_of({{"b"}, "july", "v", "", {"a", 6}}, saved, "june"),
            Lineage::restored);
  EXPECT_EQ(health::lineage_of({{"b"}, "may", "v", "", {"a", 4}}, saved, "june"), Lineage::other);
  EXPECT_EQ(health::lineage_of({{"b"}, "june", "w", "", {"c", 5}}, saved, "june"), Lineage::other);
  EXPECT_EQ(health::lineage_of({}, saved, "june"), Lineage::unknown);
  EXPECT_EQ(health::lineage_of({}, {.volume = "v"}, "june"), Lineage::unknown);
}

TEST(ClaimInventory, calls_no_folder_an_orphan_that_a_claim_may_need) {
  const auto orphans = [](const std::string& directory, std::optional<std::string> own_id) {
    const std::string path = directory + "/a/db/pvc-1";
    health::ClusterFacts facts{.boards = {{.name = "own"}, {.name = "other"}}};
    if (own_id)
      facts.boards[0].folders.directories.push_back(
          {directory, 0, 0, {{path, false, {{*own_id}}}}});
    facts.boards[1].folders.directories.push_back(
        {"/v", 0, 0, {{"/v/a/db/pvc-1", false, {{"a"}}}}});
    protocol::ClaimListing listing;
    listing.claims.push_back({"a/db", "pvc-1", Claim::Kind::local, "own", path});
    return health::inventory_of(facts, listing, {}).orphans.size();
  };
  EXPECT_EQ(orphans("/v", "b"), 1U);
  EXPECT_EQ(orphans("/v", "a"), 0U) << "a shared file system";
  EXPECT_EQ(orphans("/link", "a"), 0U);
  EXPECT_EQ(orphans("/v", std::nullopt), 0U) << "it may be the last copy";
}

TEST(ClaimAnnotations, a_pause_is_honoured_or_named_as_invalid) {
  const auto volumes = json::parse(R"({"items":[{"spec":{"claimRef":{"uid":"1"}}}]})");
  for (const auto& [text, ms] : std::map<std::string, int>{
           {"0", 0}, {"1m30s", 90'000}, {"30", -1}, {"-1s", -1}, {"11m", -1}}) {
    const auto claims = json::parse(
        R"({"items":[{"metadata":{"uid":"1","annotations":{"tripod.dev/backup-pause":")" + text +
        "\"}}}]}");
    const protocol::ClaimListing listing = node::parse_claims(*claims, *volumes, {});
    EXPECT_EQ(listing.claims.at(0).pause_ms_max, ms < 0 ? 5000 : ms) << text;
    EXPECT_EQ(listing.invalid_annotations.empty(), ms >= 0) << text;
  }
}

}  // namespace
}  // namespace tripod::operations
