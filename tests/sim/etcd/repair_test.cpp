// One kind of damage at a time, and what a member does about it.
#include <gtest/gtest.h>

#include <format>

#include "firmware/etcd/server/repair/data_files.h"
#include "platform/sqlite/database.h"
#include "tests/sim/etcd/cluster.h"

namespace tripod::etcd {
namespace {

class RepairTest : public testing::Test {
 protected:
  static constexpr Duration timeout = std::chrono::seconds(40);

  void found(std::size_t size) {
    const auto change = [this](Options& options) {
      options.healing.enabled = heals;
      options.healing.scrub_interval = scrub_interval;
      options.force_new_cluster = forces;
      options.state_flush_interval = std::chrono::hours(1);
      options.log_store.wal_pages = 10'000;
    };
    cluster.emplace(7, SimCluster::Setup{.size = size, .change = change, .start = false});
    for (std::size_t node = 0; node < size; ++node) cluster->boot_and_heal(node);
    cluster->run_for(std::chrono::seconds(10));
    write(20);
    cluster->run_for(std::chrono::seconds(1));
  }

  static std::string value_of(std::int64_t number) { return std::format("value-{}.", number); }
  void write(int count) {
    for (; count > 0; --count) {
      ++written;
      const PutRequest put{.key = std::format("key-{}", written), .value = value_of(written)};
      ASSERT_TRUE(cluster->wait(cluster->member(cluster->leader()).put(put, Credentials::board())));
    }
  }

  /// The keys with the right value, once the member votes; -1 if it does not.
  std::int64_t keys_on(std::size_t node) {
    const auto votes = [&] {
      return cluster->running(node) && !cluster->member(node).is_learner() &&
             cluster->member(node).hears_leader();
    };
    if (!cluster->run_until(votes, timeout)) return -1;
    const auto all = cluster->wait(
        cluster->member(node).range({.key = "key-", .range_end = "key."}, Credentials::board()));
    if (!all) return -1;
    return std::ranges::count_if(
        all->kvs, [](const KeyValue& kv) { return kv.value == "value" + kv.key.substr(3) + "."; });
  }
  std::int64_t boot_and_count(std::size_t node) {
    cluster->boot_and_heal(node);
    return keys_on(node);
  }
  /// Afterwards the databases have everything, and the WALs nothing.
  void restart(std::size_t node) {
    cluster->stop(node);
    ASSERT_EQ(boot_and_count(node), written);
  }
  bool asks_for_restart(std::size_t node) {
    return cluster->run_until([&] { return !cluster->member(node).restart_reason().empty(); },
                              std::chrono::minutes(3));
  }

  std::shared_ptr<sim::DiskFile> file(std::size_t node, const std::string& name) {
    return cluster->board(node).disk().find("/data/" + name);
  }
  void remove(std::size_t node, std::initializer_list<std::string> names) {
    for (const std::string& name : names) cluster->board(node).disk().remove("/data/" + name);
  }
  /// In the first place that has `text`, so many bytes from its start.
  void flip(std::size_t node, const std::string& name, const std::string& text,
            std::size_t offset = 0, bool is_cached = false) {
    const BytesView content = file(node, name)->content();
    ASSERT_TRUE(content.contains(text));
    const std::size_t at = content.find(text) + offset;
    file(node, name)->damage(at, Bytes(1, static_cast<char>(content[at] ^ 1)), is_cached);
  }
  void execute(std::size_t node, const std::string& sql) {
    auto state =
        sqlite::Database::open("/data/state.db", {.vfs = cluster->board(node).disk().vfs_name()});
    ASSERT_TRUE(state && state->execute(sql));
  }
  void plant_wrong_value(std::size_t node) {
    execute(node, "UPDATE kv SET value = x'00', sum = NULL WHERE id = (SELECT min(id) FROM kv)");
  }
  /// In a page that later writes do not touch.
  void write_large_value() {
    const PutRequest put{.key = "large", .value = Bytes(5000, 'x') + "middle" + Bytes(5000, 'x')};
    ASSERT_TRUE(cluster->wait(cluster->member(cluster->leader()).put(put, Credentials::board())));
    cluster->run_for(std::chrono::seconds(1));
  }
  Damage last_report() {
    return cluster->damage_reports().empty() ? Damage{.stage = Damage::Stage::healed}
                                             : cluster->damage_reports().back();
  }

  /// Also checks that reading it has written nothing.
  repair::StoredPosition stored_position(std::size_t node) {
    sim::SimBoard& board = cluster->board(node);
    const auto contents = [&] {
      std::map<std::string, Bytes> all;
      for (const std::string& path : board.disk().paths())
        all[path] = board.disk().find(path)->content();
      return all;
    };
    const auto before = contents();
    Options options;
    options.data_dir = "/data";
    const auto position = repair::DataFiles(board.world().storage, options).read_position();
    EXPECT_TRUE(before == contents());
    EXPECT_TRUE(position);
    return position.value_or(repair::StoredPosition());
  }

  Duration scrub_interval = std::chrono::seconds(60);
  bool heals = true;
  bool forces = false;
  std::int64_t written = 0;
  std::optional<SimCluster> cluster;
};

TEST_F(RepairTest, a_bad_frame_stops_a_lone_member_until_the_owner_accepts_the_loss) {
  found(1);
  cluster->crash(0);
  flip(0, "raft.db-wal", value_of(19));
  for (int start = 0; start < 2; ++start) EXPECT_EQ(boot_and_count(0), -1);
  EXPECT_EQ(last_report().part, Damage::Part::log);
  EXPECT_EQ(last_report().stage, Damage::Stage::stuck);
  forces = true;
  EXPECT_EQ(boot_and_count(0), 18) << cluster->boot_error(0);
  cluster->crash(0);
  EXPECT_EQ(boot_and_count(0), 18) << cluster->boot_error(0);
}

TEST_F(RepairTest, the_position_of_a_stopped_member_ends_where_its_log_can_no_longer_be_read) {
  found(1);
  const std::uint64_t last = cluster->member(0).last_index();
  cluster->crash(0);
  EXPECT_EQ(stored_position(0).last.index.value, last);
  flip(0, "raft.db-wal", value_of(19));
  EXPECT_EQ(stored_position(0).last.index.value, last - 2);
  EXPECT_EQ(boot_and_count(0), -1);
  EXPECT_FALSE(stored_position(0).is_state_damaged);
}

TEST_F(RepairTest, a_member_with_a_damaged_log_goes_on_alone_although_a_stale_one_answers) {
  found(3);
  cluster->crash(2);
  cluster->run_for(std::chrono::seconds(10));
  write(20);
  for (const std::size_t node : {0UZ, 1UZ}) cluster->crash(node);
  flip(0, "raft.db-wal", value_of(39));
  cluster->boot_and_heal(2);
  EXPECT_EQ(boot_and_count(0), -1);
  cluster->crash(0);
  EXPECT_TRUE(stored_position(0).is_log_damaged);
  EXPECT_EQ(stored_position(0).members.size(), 3);
  forces = true;
  EXPECT_EQ(boot_and_count(0), 38) << cluster->boot_error(0);
}

TEST_F(RepairTest, damage_to_the_last_write_alone_passes_for_a_torn_one) {
  found(1);
  cluster->crash(0);
  flip(0, "raft.db-wal", value_of(20));
  EXPECT_EQ(boot_and_count(0), 19);
}

TEST_F(RepairTest, a_file_that_is_cut_short_or_gone_is_not_taken_for_a_new_one) {
  found(1);
  restart(0);
  write(20);
  cluster->crash(0);
  sim::Disk& disk = cluster->board(0).disk();
  const sim::Disk::Image whole = disk.image_after_cut(cluster->random(), sim::Loss::everything);
  for (const std::string name : {"raft.db", "raft.db-wal", "state.db"}) {
    for (const std::size_t bytes : {0UZ, 10UZ, 1024UZ}) {
      disk.restore(whole);
      file(0, name)->truncate(bytes);
      if (bytes == 0) disk.remove("/data/" + name);
      ASSERT_EQ(boot_and_count(0), -1) << name << " " << bytes;
      EXPECT_TRUE(cluster->boot_error(0).starts_with("corrupt")) << cluster->boot_error(0);
    }
  }
}

TEST_F(RepairTest, a_log_that_is_deleted_with_all_its_files_is_written_anew_or_given_up) {
  found(1);
  remove(0, {"raft.db", "raft.db-wal", "raft.db-watermark"});
  ASSERT_TRUE(asks_for_restart(0));
  restart(0);
  cluster->stop(0);
  remove(0, {"raft.db", "raft.db-wal", "raft.db-watermark"});
  EXPECT_EQ(boot_and_count(0), -1);
  forces = true;
  EXPECT_EQ(boot_and_count(0), 20) << cluster->boot_error(0);
}

TEST_F(RepairTest, a_member_without_both_databases_is_not_taken_for_a_new_one) {
  for (const std::size_t size : {1UZ, 3UZ}) {
    written = 0;
    found(size);
    cluster->stop(0);
    remove(0, {"raft.db", "raft.db-wal", "raft.db-watermark", "state.db"});
    EXPECT_EQ(boot_and_count(0), size == 1 ? -1 : 20) << cluster->boot_error(0);
    if (size == 1) EXPECT_EQ(boot_and_count(0), -1);
  }
}

TEST_F(RepairTest, a_member_that_was_off_follows_a_leader_that_has_joined_meanwhile) {
  found(5);
  cluster->crash(3);
  cluster->crash(4);
  flip(4, "raft.db-wal", value_of(10));
  ASSERT_EQ(boot_and_count(4), 20);
  ASSERT_TRUE(
      cluster->wait(cluster->member(cluster->leader()).move_leader({cluster->member(4).id()})));
  EXPECT_EQ(boot_and_count(3), 20);
  EXPECT_EQ(cluster->leader(), 4U);
}

TEST_F(RepairTest, a_member_with_a_damaged_log_waits_for_a_majority_and_gets_a_new_id) {
  found(3);
  cluster->crash(1);
  cluster->run_for(std::chrono::seconds(5));
  write(20);
  const MemberId before = cluster->member(2).id();
  cluster->crash(0);
  cluster->crash(2);
  flip(2, "raft.db-wal", value_of(25));
  cluster->boot_and_heal(2);
  EXPECT_EQ(boot_and_count(1), -1) << "the damaged and the stale member have elected a leader";
  EXPECT_EQ(last_report().stage, Damage::Stage::stuck);
  EXPECT_EQ(boot_and_count(0), 40);
  ASSERT_EQ(keys_on(2), 40);
  EXPECT_NE(cluster->member(2).id(), before);
  EXPECT_EQ(cluster->member(2).neighbours().size(), 2U);
  EXPECT_TRUE(file(2, "raft.db.damaged-wal"));
}

TEST_F(RepairTest, two_damaged_states_come_from_the_third_member_without_a_leader) {
  found(3);
  const MemberId before = cluster->member(2).id();
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) cluster->stop(node);
  flip(1, "state.db", value_of(3));
  flip(2, "state.db", "applied_index", 13);
  flip(2, "members", "https");
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) cluster->boot_and_heal(node);
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) ASSERT_EQ(keys_on(node), 20);
  EXPECT_EQ(cluster->member(2).id(), before);
  EXPECT_TRUE(file(1, "state.db.damaged") && file(2, "state.db.damaged"));
}

TEST_F(RepairTest, a_member_that_the_owner_has_removed_does_not_come_back) {
  found(3);
  const MemberId id = cluster->member(2).id();
  cluster->crash(2);
  cluster->run_for(std::chrono::seconds(15));
  ASSERT_TRUE(cluster->wait(cluster->member(0).member_remove({.id = id}, Credentials::board())));
  flip(2, "raft.db-wal", value_of(5));
  EXPECT_EQ(boot_and_count(2), -1);
  EXPECT_FALSE(cluster->booting(2));
  EXPECT_EQ(cluster->member(0).neighbours().size(), 1U);
}

TEST_F(RepairTest, without_healing_the_files_stay) {
  heals = false;
  found(3);
  cluster->stop(2);
  flip(2, "state.db", value_of(3));
  EXPECT_EQ(boot_and_count(2), -1);
  EXPECT_EQ(last_report().stage, Damage::Stage::stuck);
  flip(2, "state.db", "walue-3.");
  EXPECT_EQ(boot_and_count(2), 20);
}

TEST_F(RepairTest, a_scrub_of_whole_files_writes_nothing) {
  found(3);
  cluster->run_for(std::chrono::minutes(2));  // the first hash commits the writes that are pending
  const std::uint64_t before = cluster->board(0).disk().operations();
  cluster->run_for(std::chrono::minutes(3));
  EXPECT_GE(cluster->member(0).metrics().counter("tripod_etcd_scrubs_total", "").value(), 3);
  EXPECT_EQ(cluster->board(0).disk().operations(), before);
  EXPECT_TRUE(cluster->damage_reports().empty());
}

TEST_F(RepairTest, a_lone_member_repairs_from_memory_what_its_scrub_finds) {
  found(1);
  restart(0);
  write(20);
  flip(0, "state.db", value_of(3), 0, true);
  cluster->run_for(std::chrono::seconds(70));
  EXPECT_EQ(last_report().part, Damage::Part::state);
  cluster->crash(0);
  ASSERT_EQ(boot_and_count(0), 40);
  flip(0, "raft.db-wal", value_of(25));
  ASSERT_TRUE(asks_for_restart(0));
  restart(0);
}

TEST_F(RepairTest, a_state_that_only_the_others_can_tell_from_theirs_is_replaced) {
  found(3);
  cluster->stop(2);
  plant_wrong_value(2);
  ASSERT_EQ(boot_and_count(2), 19);
  ASSERT_TRUE(asks_for_restart(2));
  restart(2);
  EXPECT_FALSE(asks_for_restart(0));
  EXPECT_FALSE(asks_for_restart(1));
}

TEST_F(RepairTest, only_the_comparison_waits_for_the_flush) {
  scrub_interval = std::chrono::hours(6);
  found(3);
  cluster->stop(2);
  plant_wrong_value(2);
  ASSERT_EQ(boot_and_count(2), 19);
  write(1);
  cluster->run_for(std::chrono::minutes(50));
  EXPECT_TRUE(cluster->damage_reports().empty());
  cluster->run_for(std::chrono::minutes(10));
  ASSERT_TRUE(asks_for_restart(2));
  restart(2);

  write(1);
  ASSERT_TRUE(file(2, "repair.confirm-copy"));
  cluster->run_for(std::chrono::minutes(31));
  EXPECT_FALSE(file(2, "repair.confirm-copy")) << "a copy has no vote, so it does not wait";
  restart(2);

  write(5);
  flip(2, "raft.db-wal", value_of(written - 3));
  cluster->run_for(std::chrono::minutes(28));
  ASSERT_TRUE(asks_for_restart(2));
  EXPECT_EQ(last_report().part, Damage::Part::log);
}

TEST_F(RepairTest, damage_that_a_hash_finds_ends_the_wait_for_the_flush) {
  scrub_interval = std::chrono::hours(6);
  found(3);
  write_large_value();
  restart(2);
  write(1);
  cluster->run_for(std::chrono::minutes(31));
  flip(2, "state.db", "middle");
  EXPECT_FALSE(cluster->wait(cluster->member(2).hash_kv({})));
  ASSERT_TRUE(asks_for_restart(2));
  restart(2);
}

TEST_F(RepairTest, a_copy_of_a_wrong_state_does_not_outvote_the_right_one) {
  found(3);
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) cluster->stop(node);
  plant_wrong_value(0);
  flip(2, "state.db", value_of(1));  // the only row that would tell
  cluster->boot_and_heal(0);
  ASSERT_EQ(boot_and_count(2), 19);
  ASSERT_EQ(boot_and_count(1), 20);
  EXPECT_FALSE(asks_for_restart(1));
  EXPECT_EQ(last_report().part, Damage::Part::hash);
  EXPECT_EQ(last_report().stage, Damage::Stage::stuck);
}

TEST_F(RepairTest, a_copy_votes_again_once_all_members_have_agreed_with_it) {
  found(3);
  cluster->stop(2);
  flip(2, "state.db", value_of(3));
  ASSERT_EQ(boot_and_count(2), 20);
  cluster->run_for(std::chrono::seconds(70));
  cluster->stop(1);
  plant_wrong_value(1);
  ASSERT_EQ(boot_and_count(1), 19);
  ASSERT_TRUE(asks_for_restart(1));
  restart(1);
}

TEST_F(RepairTest, the_rows_that_are_left_decide_between_two_members_that_differ) {
  found(3);
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) cluster->stop(node);
  plant_wrong_value(0);
  flip(2, "state.db", value_of(3));
  for (const std::size_t node : {0UZ, 1UZ}) cluster->boot_and_heal(node);
  EXPECT_EQ(boot_and_count(2), 20);
}

TEST_F(RepairTest, a_lone_donor_must_agree_with_the_rows_that_are_left) {
  found(3);
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) cluster->stop(node);
  plant_wrong_value(0);
  flip(2, "state.db", value_of(3));
  cluster->boot_and_heal(0);
  EXPECT_EQ(boot_and_count(2), -1);
  cluster->stop(0);
  cluster->boot_and_heal(1);
  EXPECT_EQ(keys_on(2), 20);
}

TEST_F(RepairTest, members_that_are_all_damaged_serve_on_and_say_so) {
  for (const bool is_on : {true, false}) {
    heals = is_on;
    written = 0;
    found(2);
    write_large_value();
    for (const std::size_t node : {0UZ, 1UZ}) restart(node);
    for (const std::size_t node : {0UZ, 1UZ}) flip(node, "state.db", "middle");
    for (const std::size_t node : {0UZ, 1UZ}) EXPECT_FALSE(asks_for_restart(node));
    EXPECT_FALSE(cluster->wait(cluster->member(0).hash_kv({})));
    EXPECT_EQ(keys_on(1), 20);
    write(1);
    // A range over all keys would now step over the damaged row, which lies between them.
    const auto last =
        cluster->wait(cluster->member(1).range({.key = "key-21"}, Credentials::board()));
    EXPECT_TRUE(last && last->kvs.size() == 1);
    EXPECT_EQ(last_report().stage, Damage::Stage::stuck);
    for (const std::size_t node : {0UZ, 1UZ}) cluster->crash(node);
  }
}

TEST_F(RepairTest, a_serving_member_stops_only_when_it_has_the_copy) {
  found(3);
  write_large_value();
  restart(2);
  flip(2, "state.db", "middle");
  ASSERT_TRUE(asks_for_restart(2));
  for (const std::size_t node : {0UZ, 1UZ}) cluster->crash(node);
  cluster->stop(2);
  cluster->boot_and_heal(2);
  EXPECT_TRUE(cluster->run_until([&] { return cluster->running(2); }, timeout));
  EXPECT_EQ(boot_and_count(0), 20);
  EXPECT_EQ(keys_on(2), 20);
  EXPECT_FALSE(file(2, "state.db.spare"));
}

TEST_F(RepairTest, a_log_that_can_be_read_again_keeps_its_vote) {
  found(2);
  const MemberId before = cluster->member(1).id();
  for (const bool is_restarted : {true, false}) {
    write(5);
    cluster->crash(1);
    const auto wal = file(1, "raft.db-wal");
    wal->make_unreadable(wal->content().find(value_of(written - 3)), 1, false);
    ASSERT_EQ(boot_and_count(1), -1);
    wal->make_unreadable(0, 0, false);
    if (is_restarted) cluster->crash(1);
    if (is_restarted) cluster->boot_and_heal(1);
    cluster->run_for(timeout);
    ASSERT_EQ(keys_on(1), written);
    EXPECT_EQ(cluster->member(1).id(), before);
  }
}

TEST_F(RepairTest, the_newest_state_is_not_given_up_for_a_majority_of_older_images) {
  found(3);
  std::vector<sim::Disk::Image> images;
  for (const std::size_t node : {0UZ, 1UZ}) {
    images.push_back(
        cluster->board(node).disk().image_after_cut(cluster->random(), sim::Loss::everything));
  }
  write(20);
  restart(2);
  write(5);
  for (const std::size_t node : {0UZ, 1UZ, 2UZ}) cluster->crash(node);
  flip(2, "raft.db-wal", value_of(42));
  for (const std::size_t node : {0UZ, 1UZ}) cluster->board(node).disk().restore(images[node]);
  cluster->boot_and_heal(0);
  ASSERT_EQ(boot_and_count(1), 20);
  EXPECT_EQ(boot_and_count(2), -1);
  write(30);
  EXPECT_EQ(keys_on(2), -1);
  EXPECT_TRUE(file(2, "state.db")->content().contains(value_of(35)));
}

TEST_F(RepairTest, what_an_earlier_release_writes_is_no_damage_but_a_lost_row_is) {
  found(1);
  cluster->stop(0);
  execute(0, "INSERT INTO lease VALUES(5, 500, NULL); REPLACE INTO fact VALUES('once/5', x'')");
  ASSERT_EQ(boot_and_count(0), 20) << cluster->boot_error(0);
  cluster->stop(0);
  execute(0, "DELETE FROM kv WHERE id = (SELECT min(id) FROM kv)");
  EXPECT_EQ(boot_and_count(0), -1);
}

}  // namespace
}  // namespace tripod::etcd
