// The freelist's reader, and what a ScratchWal saves with it.
#include "platform/sqlite/freelist.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <format>

#include "platform/sim/disk.h"
#include "platform/sqlite/database.h"
#include "platform/sqlite/scratch_wal.h"

namespace tripod::sqlite {
namespace {

class FreelistTest : public testing::Test {
 protected:
  static constexpr std::size_t page_bytes = 512;
  static constexpr int rows = 200;  // a page each, so that the freelist needs two trunks
  static constexpr std::uint64_t table_bytes = rows * page_bytes;

  void SetUp() override {
    open();
    commit("CREATE TABLE t(value)");
    commit(fill('a'));
    checkpoint();
  }
  Database connect() {
    return Database::open("t.db", {.scratch = scratch_,
                                   .synchronous = Synchronous::normal,
                                   .page_size_bytes = page_bytes,
                                   .checkpoint_wal_pages = 0,
                                   .exclusive = false,
                                   .incremental_vacuum = true})
        .value();
  }
  void open() {
    scratch_ = ScratchWal::open("t.db", disk_.vfs_name()).value();
    writer_ = std::make_unique<Database>(connect());
  }
  void restart_after_power_cut() {
    disk_.cut_power();
    writer_.reset();
    scratch_.reset();
    disk_.trip_never();
    disk_.crash();
    open();
    EXPECT_TRUE(writer_->integrity_check());
  }
  static std::string fill(char letter) {
    return std::format(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {})"
        " INSERT INTO t SELECT '{}' FROM n;",
        rows, std::string(400, letter));
  }
  std::int64_t count(char letter) {
    return writer_
        ->query_int64(
            std::format("SELECT count(*) FROM t WHERE value = '{}'", std::string(400, letter)))
        .value_or(-1);
  }
  void commit(const std::string& sql) {
    ASSERT_TRUE(writer_->execute(std::format("BEGIN; {}; COMMIT", sql)));
    ASSERT_TRUE(writer_->skip_free_pages());
  }
  std::uint64_t synced_bytes() const {
    std::uint64_t bytes = 0;
    for (const std::string& path : disk_.paths()) bytes += disk_.find(path)->synced_bytes();
    return bytes;
  }
  /// Returns how many bytes it has written.
  std::uint64_t checkpoint() {
    const std::uint64_t before = synced_bytes();
    EXPECT_TRUE(writer_->checkpoint(Checkpoint::passive));
    return synced_bytes() - before;
  }
  void empty_durably() {
    commit("DELETE FROM t");
    checkpoint();
  }

  sim::Random random_{1};
  sim::Disk disk_{"freelist", random_};
  std::shared_ptr<ScratchWal> scratch_;
  std::unique_ptr<Database> writer_;
};

TEST_F(FreelistTest, lists_what_sqlite_counts_but_for_the_trunks) {
  EXPECT_TRUE(writer_->free_pages(10).value().empty());
  empty_durably();
  const auto all = writer_->free_pages(10).value();
  EXPECT_EQ(writer_->query_int64("PRAGMA freelist_count"), std::ssize(all) + 2);
  EXPECT_LT(writer_->free_pages(1).value().size(), all.size());
}

TEST(Freelist, refuses_cycles_and_numbers_out_of_range) {
  const auto read = [](char next, char count, char leaf) {
    std::vector<Bytes> pages(3, Bytes(512, '\0'));
    pages[0][31] = 3;  // pages
    pages[0][35] = 2;  // the first trunk
    pages[1][3] = next;
    pages[1][7] = count;
    pages[1][11] = leaf;
    return read_free_pages([&](Page page) { return page <= 3 ? pages[page - 1] : Bytes(); }, 100);
  };
  EXPECT_EQ(read(0, 1, 3), std::vector<Page>{3});
  EXPECT_FALSE(read(2, 1, 3));
  EXPECT_FALSE(read(4, 1, 3));
  EXPECT_FALSE(read(0, 127, 3));
  EXPECT_FALSE(read(0, 1, 1));
  EXPECT_FALSE(read(0, 1, 4));
}

TEST_F(FreelistTest, a_page_that_was_changed_and_freed_is_not_written) {
  commit("DELETE FROM t;" + fill('b') + "DELETE FROM t");
  EXPECT_LT(checkpoint(), table_bytes / 10);
  restart_after_power_cut();
  EXPECT_EQ(count('a') + count('b'), 0);
}

TEST_F(FreelistTest, a_free_page_is_reused_without_an_undo_copy) {
  empty_durably();
  commit(fill('b'));
  EXPECT_LT(checkpoint(), table_bytes * 11 / 10);
  restart_after_power_cut();
  EXPECT_EQ(count('b'), rows);
}

TEST_F(FreelistTest, a_page_that_is_freed_and_reused_between_checkpoints_is_saved_and_written) {
  commit("DELETE FROM t;" + fill('b') + "DELETE FROM t");
  commit(fill('c'));
  EXPECT_GT(checkpoint(), 2 * table_bytes);
  restart_after_power_cut();
  EXPECT_EQ(count('c'), rows);
}

TEST_F(FreelistTest, a_checkpoint_writes_the_pages_that_a_commit_beside_it_frees) {
  struct Methods : sqlite3_io_methods {
    std::function<void()> race;
  };
  commit("DELETE FROM t;" + fill('b'));
  {
    Database checkpointer = connect();
    commit("CREATE TABLE u(value)");
    sqlite3_file* file = nullptr;
    sqlite3_file_control(checkpointer.handle(), "main", SQLITE_FCNTL_FILE_POINTER,
                         static_cast<void*>(&file));
    Methods methods{*file->pMethods, [this] { commit("DELETE FROM t"); }};
    methods.iVersion = 3;
    // A checkpoint calls it right after it has read the WAL's header.
    methods.xUnfetch = [](sqlite3_file* same, sqlite3_int64, void*) {
      static_cast<const Methods*>(same->pMethods)->race();
      return SQLITE_OK;
    };
    const sqlite3_io_methods* usual = std::exchange(file->pMethods, &methods);
    EXPECT_TRUE(checkpointer.checkpoint(Checkpoint::passive));
    file->pMethods = usual;
  }
  EXPECT_EQ(count('b'), 0);
  restart_after_power_cut();
  EXPECT_EQ(count('b'), rows);
}

TEST_F(FreelistTest, a_freelist_is_not_trusted_if_its_page_has_changed) {
  empty_durably();
  commit(fill('b'));
  disk_.find("t.db")->damage(80, "x", false);
  EXPECT_GT(checkpoint(), 2 * table_bytes);
}

TEST_F(FreelistTest, an_undo_mends_a_free_page_that_the_power_cut_left_unreadable) {
  empty_durably();
  const Page torn = writer_->free_pages(10).value().back();
  commit(fill('b'));
  const std::uint64_t syncs = disk_.syncs();
  disk_.set_observer([&] {
    if (disk_.syncs() > syncs) disk_.cut_power();  // the undo file is durable
  });
  EXPECT_FALSE(writer_->checkpoint(Checkpoint::passive));
  disk_.set_observer({});
  disk_.find("t.db")->make_unreadable((torn - 1) * page_bytes, page_bytes, false);
  restart_after_power_cut();
  EXPECT_EQ(count('b'), 0);
  EXPECT_TRUE(check_readable("t.db", disk_.vfs_name(), 2 * table_bytes));
}

}  // namespace
}  // namespace tripod::sqlite
