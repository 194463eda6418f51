#include "platform/sqlite/page_buffers.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "platform/sim/disk.h"
#include "platform/sim/random.h"
#include "platform/sqlite/database.h"
#include "platform/sqlite/scratch_wal.h"

namespace tripod::sqlite {
namespace {

struct MemoryFile : sqlite3_file {
  MemoryFile() : sqlite3_file{&methods} {
    methods.xRead = [](sqlite3_file* file, void* out, int size, sqlite3_int64 offset) {
      return static_cast<MemoryFile*>(file)->read(
          {static_cast<char*>(out), static_cast<std::size_t>(size)}, offset);
    };
    methods.xFileSize = [](sqlite3_file* file, sqlite3_int64* size) {
      *size = std::ssize(static_cast<MemoryFile*>(file)->bytes);
      return SQLITE_OK;
    };
  }

  int read(std::span<char> out, std::int64_t offset) {
    ++reads;
    read_bytes += out.size();
    std::ranges::fill(out, '\0');
    const std::size_t from = std::min(static_cast<std::size_t>(offset), bytes.size());
    return bytes.copy(out.data(), out.size(), from) == out.size() ? SQLITE_OK
                                                                  : SQLITE_IOERR_SHORT_READ;
  }

  void write(BytesView data, std::int64_t offset) {
    const auto from = static_cast<std::size_t>(offset);
    bytes.resize(std::max(bytes.size(), from + data.size()));
    bytes.replace(from, data.size(), data);
  }

  sqlite3_io_methods methods{};
  Bytes bytes;
  std::size_t reads = 0;
  std::size_t read_bytes = 0;
};

TEST(ReadBuffer, joins_sequential_reads_and_no_others) {
  constexpr int frames = 300;
  constexpr std::int64_t frame_bytes = 24 + 4096;
  for (const bool is_forward : {true, false}) {
    MemoryFile file;
    for (int i = 0; i < frames; ++i) file.write(Bytes(4096, static_cast<char>(i)), i * frame_bytes);
    ReadBuffer buffer;
    Bytes page(4096, '\0');
    for (int i = 0; i < frames; ++i) {
      const int frame = is_forward ? i : frames - 1 - i;
      ASSERT_EQ(buffer.read(file, page, frame * frame_bytes), SQLITE_OK);
      ASSERT_EQ(page, Bytes(4096, static_cast<char>(frame)));
    }
    if (is_forward) {
      EXPECT_LT(file.reads, 50U);
    } else {
      EXPECT_EQ(file.read_bytes, frames * page.size());
    }
    EXPECT_EQ(buffer.read(file, page, frames * frame_bytes), SQLITE_IOERR_SHORT_READ);
  }
}

TEST(WriteBuffer, readers_see_every_accepted_write_while_the_disk_fails) {
  constexpr std::int64_t page_bytes = 8192;
  constexpr std::int64_t pages = 20;
  sim::Random random(1);
  const auto below = [&](std::int64_t bound) {
    return static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(bound)));
  };
  MemoryFile file;
  MemoryFile model;
  WriteBuffer buffer([&](BytesView data, std::size_t, std::int64_t offset) {
    if (below(3) == 0) return below(2) == 0 ? SQLITE_FULL : SQLITE_IOERR_WRITE;
    file.write(data, offset);
    return SQLITE_OK;
  });
  std::int64_t page = 0;
  for (int step = 0; step < 5000; ++step) {
    page = below(4) == 0 ? below(pages) : (page + 1) % pages;
    const Bytes data(page_bytes, static_cast<char>(step));
    if (buffer.write(data, page * page_bytes) == SQLITE_OK) model.write(data, page * page_bytes);
    if (below(20) == 0) {
      model.bytes.resize(static_cast<std::size_t>(below(pages) * page_bytes));
      buffer.truncate(std::ssize(model.bytes));
      file.bytes.resize(model.bytes.size());
    }
    if (below(20) == 0 && buffer.flush() == SQLITE_OK)
      ASSERT_TRUE(file.bytes == model.bytes) << step;

    const std::int64_t offset = below(pages * page_bytes);
    Bytes found(static_cast<std::size_t>(1 + below(3 * page_bytes)), 'x');
    Bytes expected = found;
    const int expected_result = model.read(expected, offset);
    if (const std::optional<int> result = buffer.read(file, found, offset)) {
      ASSERT_EQ(*result, expected_result) << step;
    } else {
      file.read(found, offset);
    }
    ASSERT_TRUE(found == expected) << step;
    sqlite3_int64 size = 0;
    ASSERT_EQ(buffer.size(file, size), SQLITE_OK);
    ASSERT_EQ(size, std::ssize(model.bytes)) << step;
  }
}

/// A database with a scratch WAL, whose empty table `t` is durable.
struct BufferedDatabase {
  BufferedDatabase() {
    EXPECT_TRUE(writer.execute("CREATE TABLE t(value); CREATE TABLE u(value)"));
    EXPECT_TRUE(checkpointer.checkpoint(Checkpoint::passive));
  }

  static std::int64_t stored_bytes(Options with) {
    with.incremental_vacuum = false;  // setting it would be a commit
    auto reader = Database::open("t.db", with);
    if (!reader || !reader->integrity_check()) return -1;
    return reader->query_int64("SELECT sum(length(hex(value))) / 2 FROM t").value_or(-1);
  }

  std::int64_t stored_bytes_after_power_cut() {
    sim::Disk copy("buffers-copy", random);
    copy.restore(disk.image_after_cut(random, sim::Loss::everything));
    Options after = options;
    after.scratch = *ScratchWal::open("t.db", copy.vfs_name());
    return stored_bytes(after);
  }

  sim::Random random{1};
  sim::Disk disk{"buffers", random};
  Options options{.scratch = *ScratchWal::open("t.db", disk.vfs_name()),
                  .synchronous = Synchronous::normal,
                  .page_size_bytes = 4096,
                  .checkpoint_wal_pages = 0,
                  .exclusive = false,
                  .incremental_vacuum = true};
  Database writer = *Database::open("t.db", options);
  Database checkpointer = *Database::open("t.db", options);
};

TEST(BufferedCheckpoint, takes_one_write_for_many_pages) {
  BufferedDatabase db;
  ASSERT_TRUE(db.writer.execute("INSERT INTO t VALUES(randomblob(2000000))"));
  const std::uint64_t before = db.disk.operations();
  ASSERT_TRUE(db.checkpointer.checkpoint(Checkpoint::passive));
  EXPECT_LT(db.disk.operations() - before, 50U) << "for 490 pages";
  EXPECT_EQ(db.stored_bytes_after_power_cut(), 2'000'000);
}

// After a commit during a checkpoint, SQLite counts the pages as moved without a sync.
TEST(BufferedCheckpoint, loses_nothing_if_the_disk_fills_at_any_operation) {
  for (const bool commits_meanwhile : {false, true}) {
    std::uint64_t point = 0;
    for (bool has_filled = true; has_filled; ++point) {
      SCOPED_TRACE(testing::Message() << commits_meanwhile << " " << point);
      BufferedDatabase db;
      ASSERT_TRUE(db.writer.execute("INSERT INTO t VALUES(randomblob(150000))"));
      bool commits = commits_meanwhile;
      std::uint64_t operations = 0;
      db.disk.set_observer([&] {
        if (std::exchange(commits, false))
          EXPECT_TRUE(db.writer.execute("INSERT INTO u VALUES(1)"));
        if (operations++ == point + 1) db.disk.set_capacity(db.disk.used_bytes());
      });
      const bool is_durable = db.checkpointer.checkpoint(Checkpoint::passive).has_value();
      db.disk.set_observer({});
      has_filled = operations > point + 1;
      EXPECT_EQ(BufferedDatabase::stored_bytes(db.options), 150'000);
      EXPECT_EQ(db.stored_bytes_after_power_cut(), is_durable ? 150'000 : 0);
      db.disk.set_capacity(UINT64_MAX);
      ASSERT_TRUE(db.checkpointer.checkpoint(Checkpoint::passive));
      EXPECT_EQ(db.stored_bytes_after_power_cut(), 150'000);
    }
    EXPECT_GT(point, 8U);
  }
}

TEST(BufferedCheckpoint, succeeds_on_a_full_disk_once_the_rows_without_room_are_deleted) {
  BufferedDatabase db;
  ASSERT_TRUE(db.writer.execute("INSERT INTO t VALUES('kept'), (randomblob(150000))"));
  db.disk.set_capacity(db.disk.used_bytes() + 30'000);
  ASSERT_FALSE(db.checkpointer.checkpoint(Checkpoint::passive));
  db.disk.set_capacity(UINT64_MAX);  // a member's WAL is preallocated
  ASSERT_TRUE(db.writer.execute("DELETE FROM t WHERE rowid = 2"));
  ASSERT_TRUE(db.writer.vacuum_some(1000));
  db.disk.set_capacity(db.disk.used_bytes() + 10'000);
  ASSERT_TRUE(db.checkpointer.checkpoint(Checkpoint::passive));
  EXPECT_EQ(db.stored_bytes_after_power_cut(), 4);
}

}  // namespace
}  // namespace tripod::sqlite
