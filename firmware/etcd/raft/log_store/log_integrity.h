#pragma once
// Notices when raft.db has lost something that it had made durable: at the start, by its WAL and
// its watermark, and later by a scrub. The store tells it of each commit. Calls block.

#include "firmware/etcd/raft/actions.h"
#include "firmware/etcd/raft/log_store/watermark.h"
#include "platform/os/uncached_file.h"
#include "platform/sqlite/wal_check.h"

namespace tripod::etcd::raft {

/// Outlives the store's connection, whose lock it would release otherwise.
class LogIntegrity {
 public:
  /// After so many commits at the latest, the watermark is written again.
  static constexpr int commits_per_watermark = 256;

  LogIntegrity(std::string path, std::string vfs) : path_(std::move(path)), vfs_(std::move(vfs)) {}

  /// Before SQLite opens the files, and drops what it cannot read. Returns the frames of the WAL.
  Result<int> check_files();
  /// Fails with `corrupt` if `log`, as SQLite has read it, is behind the watermark.
  Result<> check(const Recovered& log) const;
  bool has_watermark() const { return watermark_.stored().has_value(); }
  bool has_torn_frames() const { return has_torn_frames_; }
  /// The log is founded, and holds that.
  Result<> start(std::uint64_t cluster, NodeId member, const Recovered& log);

  Result<> before_commit(const PersistBatch& batch);
  Result<> after_commit(const PersistBatch& batch);
  /// From then on the WAL may disappear.
  Result<> before_checkpoint();
  /// `with_wal`: it also records the size of the WAL.
  Result<> raise_watermark(bool with_wal);
  /// After the last commit, without `conf_changes`.
  const Recovered& current() const { return current_; }

  /// Checks the next piece of both files on the disk. True at their end; the next call begins anew.
  Result<bool> scrub(const os::OpenUncached& open, int wal_frames);
  /// The next call of scrub() begins anew.
  void reset_scrub();

 private:
  Result<sqlite::WalReader> read_wal();
  void follow(const PersistBatch& batch);
  Result<bool> scrub_wal(int wal_frames);
  Result<bool> scrub_file();

  std::string path_;
  std::string vfs_;
  std::uint64_t cluster_ = 0;
  NodeId member_;
  WatermarkFile watermark_;
  sqlite::VfsFile wal_, file_;
  Recovered current_;
  Recovered checkpointed_;  // the most that would be left without the WAL
  int commits_ = 0;         // since the watermark was written
  bool has_torn_frames_ = false;

  std::unique_ptr<os::UncachedFile> wal_on_disk_, file_on_disk_;
  std::optional<sqlite::WalReader> scrubbed_wal_;
  int scrubbed_frames_max_ = 0;
  bool is_wal_scrubbed_ = false;
  std::uint64_t scrubbed_bytes_ = 0;
};

}  // namespace tripod::etcd::raft
