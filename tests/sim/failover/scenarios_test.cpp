// Sequences of faults whose outcome is known.

#include <gtest/gtest.h>

#include "platform/json/items.h"
#include "tests/sim/child_process.h"
#include "tests/sim/failover/owner.h"

namespace tripod::storage::sim {
namespace {

using namespace std::chrono_literals;

/// The volume is healthy, with its primary and its pod on `a` and its replica on `b`.
struct Lab {
  explicit Lab(Cluster::Settings settings) : cluster(*new Cluster(1, settings)) {
    cluster.run(40s);
    EXPECT_EQ(cluster.state(), "Healthy");
    EXPECT_EQ(cluster.record().primary.board + cluster.record().replica.board, "ab");
  }

  bool writes_go_on(Duration within = 3s) {
    const int before = cluster.checker().writes();
    return cluster.run_until([&] { return cluster.checker().writes() > before + 1; }, within);
  }
  bool becomes(std::string_view state, Duration within = 60s) {
    return cluster.run_until([&] { return cluster.state() == state; }, within);
  }
  void drop_disk(Board& board) {
    board.kernel.drops_disk = true;
    EXPECT_TRUE(cluster.run_until([&] { return board.kernel.device.dropped; }, 10s));
    EXPECT_TRUE(writes_go_on());
  }
  void restart_all_but(const Board* staying_off) {
    for (Board* board : cluster.boards()) cluster.cut_power(*board);
    for (Board* board : cluster.boards())
      if (board != staying_off) cluster.power_on(*board);
  }
  std::string warnings(const Board& board) {
    const json::Value volume = board.server->describe_volume();
    std::string reasons;
    for (const json::Value& each : json::items_of(volume, "warnings"))
      reasons += json::get_string(each, "reason");
    return reasons;
  }

  Cluster& cluster;
  Owner owner{cluster};
  Board& a = cluster.board(0);
  Board& b = cluster.board(1);
  Board& c = cluster.board(2);
};

void play(void (*scenario)(Lab&), Cluster::Settings settings = {}) {
  const Result<std::string> verdict = test::run_in_child([&] {
    Lab lab(settings);
    scenario(lab);
    EXPECT_EQ(lab.cluster.checker().violation(), "");
    return testing::Test::HasFailure() ? "failed" : "passed";
  });
  EXPECT_EQ(verdict.value_or("aborted"), "passed");
}

TEST(DroppedDisk, of_the_primary_loses_nothing_although_no_server_has_seen_it) {
  play([](Lab& lab) {
    for (Board* board : {&lab.a, &lab.b}) lab.cluster.kill_server(*board);
    lab.drop_disk(lab.a);
    lab.restart_all_but(nullptr);
    EXPECT_TRUE(lab.writes_go_on(60s));
    EXPECT_TRUE(lab.cluster.checker().survivors().empty());
  });
}

TEST(DroppedDisk, of_the_primary_keeps_it_waiting_for_its_replica) {
  play([](Lab& lab) {
    for (Board* board : {&lab.b, &lab.c}) lab.cluster.kill_server(*board);
    lab.drop_disk(lab.a);
    lab.cluster.run(2s);
    lab.restart_all_but(&lab.b);
    EXPECT_FALSE(lab.writes_go_on(600s));
    EXPECT_EQ(lab.cluster.state(), "Unavailable");
    lab.cluster.heal();
    EXPECT_TRUE(lab.writes_go_on(60s));
  });
}

TEST(DroppedDisk, of_the_replica_keeps_it_from_taking_over) {
  play([](Lab& lab) {
    for (Board* board : {&lab.a, &lab.c}) lab.cluster.kill_server(*board);
    lab.drop_disk(lab.b);
    lab.cluster.run(2s);
    lab.restart_all_but(&lab.a);
    EXPECT_FALSE(lab.writes_go_on(600s));
    EXPECT_EQ(lab.cluster.state(), "Unavailable");
    lab.cluster.heal();
    EXPECT_TRUE(lab.writes_go_on(60s));
  });
}

TEST(DroppedDisk, that_nobody_could_know_of_leaves_the_newer_copy_and_a_warning) {
  play([](Lab& lab) {
    for (Board* board : {&lab.a, &lab.b}) lab.cluster.kill_server(*board);
    lab.drop_disk(lab.b);
    lab.restart_all_but(&lab.a);
    EXPECT_TRUE(lab.writes_go_on(90s));
    lab.cluster.run(60s);
    lab.cluster.heal();
    lab.cluster.run(60s);
    ASSERT_EQ(lab.cluster.checker().survivors().size(), 1U);
    ASSERT_EQ(lab.a.kernel.card.kept.size(), 1U);
    EXPECT_EQ(lab.a.kernel.card.kept.begin()->second, lab.cluster.checker().survivors()[0].file);
    EXPECT_EQ(lab.warnings(lab.a), "VolumeCopyKept");
  });
}

TEST(BadSector, fails_the_backup_and_moves_the_volume) {
  play([](Lab& lab) {
    lab.a.kernel.device.file->unreadable.set(block_count - 1);
    const Result<> saved = lab.owner.back_up();
    ASSERT_FALSE(saved);
    EXPECT_EQ(saved.error().code, ErrorCode::io);
    EXPECT_TRUE(lab.writes_go_on(30s));
    EXPECT_TRUE(lab.becomes("Healthy"));
    EXPECT_TRUE(lab.owner.back_up());
  });
}

TEST(BadSector, of_the_replica_is_found_and_left_behind) {
  play(
      [](Lab& lab) {
        const std::shared_ptr<File> bad = lab.b.kernel.device.file;
        bad->unreadable.set(block_count - 1);
        lab.cluster.run(200s);
        EXPECT_TRUE(lab.becomes("Healthy"));
        EXPECT_NE(lab.cluster.file_of(lab.cluster.record().replica), bad);
      },
      {.verify_interval = 60s});
}

TEST(BadSector, is_left_behind_also_without_room_for_two_files) {
  play(
      [](Lab& lab) {
        const std::shared_ptr<File> bad = lab.b.kernel.device.file;
        bad->unreadable.set(block_count - 1);
        lab.b.kernel.capacity_bytes = first_size_bytes + 1;
        lab.cluster.run(300s);
        EXPECT_TRUE(lab.becomes("Healthy"));
        EXPECT_NE(lab.cluster.file_of(lab.cluster.record().replica), bad);
      },
      {.verify_interval = 60s});
}

TEST(PassingDiskError, of_the_primary_ends_although_its_replica_has_just_died) {
  play([](Lab& lab) {
    lab.cluster.cut_power(lab.b);
    lab.a.kernel.device.queueing = true;
    EXPECT_TRUE(lab.writes_go_on(40s));
  });
}

void begin_move(Lab& lab) {
  lab.cluster.place_pod(&lab.c);
  ASSERT_TRUE(lab.cluster.run_until([&] { return lab.c.kernel.device.connection != 0; }, 30s));
  ASSERT_FALSE(lab.cluster.record().replica_current);
}

TEST(Move, goes_on_from_the_old_replica_when_the_primary_dies) {
  play([](Lab& lab) {
    begin_move(lab);
    lab.cluster.lose_card(lab.a);
    EXPECT_TRUE(lab.writes_go_on(60s));
    EXPECT_TRUE(lab.becomes("Healthy"));
  });
}

TEST(Move, goes_on_from_the_old_replica_when_the_primary_has_a_bad_sector) {
  play([](Lab& lab) {
    lab.a.kernel.device.file->unreadable.set(block_count - 1);
    begin_move(lab);
    EXPECT_TRUE(lab.writes_go_on(60s));
  });
}

TEST(Move, deletes_no_current_copy_to_make_room) {
  play([](Lab& lab) {
    lab.b.kernel.capacity_bytes = first_size_bytes + 1;
    const std::shared_ptr<File> old_replica = lab.b.kernel.device.file;
    begin_move(lab);
    lab.cluster.place_pod(nullptr);
    lab.cluster.cut_power(lab.c);
    lab.cluster.run(120s);
    EXPECT_EQ(lab.b.kernel.card.files.begin()->second, old_replica);
    lab.cluster.place_pod(&lab.b);
    EXPECT_TRUE(lab.writes_go_on(30s));
  });
}

TEST(Failover, a_primary_that_was_only_cut_off_keeps_no_copy) {
  play([](Lab& lab) {
    lab.a.reaches.fill(false);
    lab.cluster.cut_power(lab.b);
    lab.cluster.power_on(lab.b);
    EXPECT_TRUE(lab.writes_go_on(60s));
    lab.cluster.heal();
    EXPECT_TRUE(lab.becomes("Healthy"));
    EXPECT_TRUE(lab.a.kernel.card.kept.empty());
  });
}

TEST(OldCardImage, is_filled_anew) {
  play([](Lab& lab) {
    os::Storage& storage = lab.b.hardware.world().storage;
    const File image = *lab.b.kernel.device.file;
    Record saved = decode(storage.read_file("/volume/record.json", 4096).value()).value();
    --saved.session;
    lab.cluster.run(10s);
    lab.cluster.pod_writes = false;
    lab.cluster.run(5s);
    ASSERT_TRUE(storage.replace_file("/volume/record.json", encode(saved), 0600));
    *lab.b.kernel.device.file = image;
    lab.cluster.cut_power(lab.b);
    lab.cluster.run(7s);
    lab.cluster.heal();
    lab.cluster.run(30s);
    ASSERT_EQ(lab.cluster.state(), "Healthy");
    EXPECT_TRUE(
        lab.cluster.checker().has_all_writes(*lab.cluster.file_of(lab.cluster.record().replica)));
  });
}

TEST(Rebuild, leaves_the_stale_copy_to_be_promoted) {
  play([](Lab& lab) {
    lab.cluster.cut_power(lab.b);
    ASSERT_TRUE(lab.cluster.run_until([&] { return lab.c.kernel.device.connection != 0; }, 90s));
    lab.cluster.lose_card(lab.a);
    lab.cluster.heal();
    ASSERT_TRUE(lab.becomes("Lost"));
    lab.cluster.run(10s);
    EXPECT_TRUE(lab.owner.promote());
    EXPECT_EQ(lab.cluster.record().primary.board, "b");
    EXPECT_TRUE(lab.writes_go_on(60s));
  });
}

TEST(Comparison, keeps_a_replica_that_differs_and_warns) {
  play(
      [](Lab& lab) {
        lab.b.kernel.device.file->blocks.back() = rotten;
        ASSERT_TRUE(lab.cluster.run_until([&] { return !lab.b.kernel.card.kept.empty(); }, 100s));
        lab.cluster.run(20s);
        EXPECT_EQ(lab.cluster.state(), "Healthy");
        EXPECT_EQ(lab.warnings(lab.a) + lab.warnings(lab.b), "VolumeCopiesDifferedVolumeCopyKept");
        EXPECT_EQ(lab.b.kernel.card.kept.begin()->second->blocks.back(), rotten);
        EXPECT_EQ(lab.b.kernel.device.file->blocks.back(), 0);
        lab.cluster.run(100s);
        EXPECT_EQ(lab.warnings(lab.a), "");
      },
      {.verify_interval = 60s});
}

TEST(DamagedFileSystem, stops_the_pod_until_it_is_repaired) {
  play([](Lab& lab) {
    EXPECT_FALSE(lab.owner.repair()) << "it is mounted";
    lab.cluster.file_system_damaged = lab.a.kernel.device.state.file_system_stopped = true;
    EXPECT_TRUE(lab.becomes("Damaged"));
    EXPECT_TRUE(lab.owner.repair());
    EXPECT_TRUE(lab.writes_go_on(30s));
    EXPECT_EQ(lab.cluster.state(), "Healthy");
  });
}

TEST(Growth, says_why_it_waits) {
  play(
      [](Lab& lab) {
        lab.cluster.cut_power(lab.b);
        lab.cluster.run(15s);
        lab.cluster.request_size(2 * first_size_bytes);
        lab.cluster.run(15s);
        EXPECT_EQ(lab.warnings(lab.a), "VolumeResizePending");
        lab.cluster.heal();
        lab.cluster.run(40s);
        EXPECT_EQ(lab.warnings(lab.a), "");
        EXPECT_EQ(lab.a.kernel.device.state.file_system_bytes, 2 * first_size_bytes);
      },
      {.rebuild_delay = 10min});
}

TEST(Growth, is_pending_if_the_replica_dies_halfway) {
  play(
      [](Lab& lab) {
        // The servers take turns, so that the primary cannot act on the new size at once.
        lab.cluster.kill_server(lab.b);
        lab.cluster.request_size(2 * first_size_bytes);
        ASSERT_TRUE(lab.cluster.run_until(
            [&] { return lab.cluster.record().primary.reserved_bytes > first_size_bytes; }, 10s));
        lab.cluster.kill_server(lab.a);
        lab.cluster.start_server(lab.b);
        ASSERT_TRUE(lab.cluster.run_until(
            [&] { return lab.cluster.record().size_bytes > first_size_bytes; }, 10s));
        lab.cluster.cut_power(lab.b);
        lab.cluster.run(10s);
        lab.cluster.start_server(lab.a);
        lab.cluster.run(30s);
        ASSERT_EQ(lab.a.kernel.device.state.device_bytes, first_size_bytes);
        EXPECT_EQ(lab.warnings(lab.a), "VolumeResizePending");
      },
      {.rebuild_delay = 10min});
}

TEST(Growth, says_that_there_is_no_room_until_the_request_is_lowered) {
  play([](Lab& lab) {
    lab.cluster.request_size(1000 * first_size_bytes);
    lab.cluster.run(30s);
    EXPECT_EQ(lab.warnings(lab.a) + lab.warnings(lab.b), "VolumeResizeFailedVolumeResizeFailed");
    lab.cluster.request_size(2 * first_size_bytes);
    lab.cluster.run(40s);
    EXPECT_EQ(lab.warnings(lab.a) + lab.warnings(lab.b), "");
    EXPECT_EQ(lab.a.kernel.device.state.file_system_bytes, 2 * first_size_bytes);
  });
}

TEST(Failover, a_dead_primary_is_replaced_within_15_s_and_then_rebuilt) {
  play([](Lab& lab) {
    lab.cluster.cut_power(lab.a);
    EXPECT_TRUE(lab.writes_go_on(15s));
    lab.cluster.run(60s);
    EXPECT_TRUE(lab.cluster.record().replica_current);
    EXPECT_EQ(lab.cluster.record().copy_of("a"), nullptr);
  });
}

TEST(Failover, after_a_power_cut_of_all_the_primary_goes_on_at_once) {
  play([](Lab& lab) {
    lab.restart_all_but(nullptr);
    EXPECT_TRUE(lab.writes_go_on(10s));
    EXPECT_EQ(lab.cluster.record().primary.board, "a");
  });
}

TEST(Failover, after_a_power_cut_of_all_either_copy_goes_on_alone) {
  play([](Lab& lab) {
    lab.restart_all_but(&lab.a);
    EXPECT_TRUE(lab.writes_go_on(50s));
  });
  play([](Lab& lab) {
    lab.restart_all_but(&lab.b);
    EXPECT_TRUE(lab.writes_go_on(50s));
  });
}

TEST(Failover, stopped_servers_move_and_pause_nothing) {
  play([](Lab& lab) {
    for (Board* board : lab.cluster.boards()) {
      lab.cluster.kill_server(*board);
      lab.cluster.run(200s);
      EXPECT_TRUE(lab.writes_go_on());
    }
    const etcd::Revision revision = lab.cluster.etcd().revision;
    lab.cluster.heal();
    lab.cluster.run(30s);
    EXPECT_EQ(lab.cluster.failovers, 0);
    EXPECT_EQ(lab.cluster.etcd().revision, revision);
  });
}

TEST(Failover, a_dead_switch_or_one_broken_link_moves_nothing) {
  play([](Lab& lab) {
    for (Board* board : lab.cluster.boards()) board->reaches.fill(false);
    lab.cluster.run(400s);
    EXPECT_FALSE(lab.writes_go_on());
    lab.cluster.heal();
    lab.a.reaches[1] = false;
    lab.cluster.api().writes.clear();
    lab.cluster.run(60s);
    EXPECT_TRUE(lab.writes_go_on());
    EXPECT_LT(std::ranges::count(lab.cluster.api().writes, "PATCH /api/v1/nodes/a"), 16)
        << "suspicions are repeated too often";
    lab.cluster.kill_server(lab.a);  // the third board hears its pings
    lab.cluster.run(60s);
    EXPECT_EQ(lab.cluster.failovers, 0);
  });
}

TEST(Failover, a_board_that_announced_its_reboot_gets_five_minutes) {
  play([](Lab& lab) {
    lab.a.server->shut_down();
    lab.cluster.run(340s);
    EXPECT_EQ(lab.cluster.failovers, 0);
    EXPECT_TRUE(lab.writes_go_on(40s));
  });
}

}  // namespace
}  // namespace tripod::storage::sim
