#pragma once
// The names and metadata of all files below a folder, in memory. Pods may change the folder at any
// time, so no link in it is followed. Calls block, and need root.
//
// If a scan finds no change, all entries were true together, from the end of the scan before it to
// its own beginning. The README of backup/restic/consistency says what a ctime proves of a file's
// content.

#include <chrono>
#include <functional>
#include <map>
#include <memory>

#include "platform/boards/system/files.h"

struct stat;

namespace tripod::boards {

/// Long work calls it often, and ends with its error.
using KeepGoing = std::function<Result<>()>;

struct FileStatus {
  std::uint64_t inode = 0;
  std::uint64_t size = 0;  // a device has its number here
  std::int64_t ctime_ns = 0;
  std::int64_t mtime_s = 0;
  std::uint32_t mtime_ns = 0;
  std::uint32_t mode = 0;
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  std::uint32_t links = 0;

  friend bool operator==(const FileStatus&, const FileStatus&) = default;
};

struct ScannedFile {
  /// What most regular files do not need.
  struct Details {
    std::string path;  // of a folder: "./a/b"; of a link: its target
    std::uint64_t inode = 0;
    bool is_listed = false;
    std::vector<ScannedFile> children;  // ordered by name
    std::map<std::string, Bytes, std::less<>> attributes;
  };

  std::string name;
  [[no_unique_address]] FileStatus status = {};
  bool is_stale = true;      // the next scan reads it again, whatever its status
  bool is_sealed = false;    // its content cannot change without a new ctime
  bool is_recent = false;    // it was changed shortly before the first scan, or later
  bool has_changed = false;  // since the first scan
  const Details* parent = nullptr;
  std::unique_ptr<Details> details = {};
};

class FolderScan {
 public:
  struct Totals {
    std::uint64_t used_bytes = 0;  // on the disk
    std::size_t with_attributes = 0;
  };

  /// Syncs the file system. A file with a ctime more than `write_time_max` ago is taken to have no
  /// write in flight.
  static Result<FolderScan> open(const std::string& folder, std::size_t files_max,
                                 std::chrono::seconds write_time_max = std::chrono::minutes(1));

  /// Returns whether anything may have changed since the last scan. After a failure, the entries
  /// are of no use until a scan succeeds. `exhausted`: there are more than `files_max` files.
  Result<bool> update(const KeepGoing& keep_going);

  const ScannedFile& root() const { return root_; }
  std::size_t files() const { return files_; }
  const Totals& totals() const { return totals_; }
  /// Whether the first write to a mapped page after its writeback gives the file a new ctime.
  bool stamps_mapped_writes() const { return stamps_mapped_writes_; }
  Result<> for_each_regular(const std::function<Result<>(const ScannedFile&)>& visit) const;
  /// Opens the regular file that now has this name in the same folder, or fails with `not_found`.
  Result<Descriptor> open_regular(const ScannedFile& file) const;
  bool is_unchanged(const ScannedFile& file, const Descriptor& opened) const;

 private:
  FolderScan() = default;
  FileStatus status_of(const struct stat& facts) const;
  Result<Descriptor> open_directory(const ScannedFile::Details& folder) const;
  Result<> visit_file(int folder, ScannedFile& file);
  Result<> visit_folder(ScannedFile& folder, const KeepGoing& keep_going);

  Descriptor top_;
  std::uint64_t device_ = 0;
  std::size_t files_max_ = 0;
  bool stamps_mapped_writes_ = false;
  std::int64_t recent_since_ns_ = 0;
  ScannedFile root_{.name = "."};
  bool is_first_ = true;
  // Of the last scan:
  Totals totals_;
  std::size_t files_ = 0;
  bool has_changes_ = false;
  std::int64_t settled_at_ns_ = 0;  // from then on, each change gives another ctime than it saw
};

}  // namespace tripod::boards
