#pragma once
// Copies of those files of a scan that are being written. An update reads the originals whole, but
// writes only the blocks that differ. The first 16 MiB are in memory. The rest is in a file without
// a name, so neither a kill nor a power cut leaves anything behind. Calls block.

#include <array>
#include <optional>
#include <span>

#include "platform/boards/backup/snapshot/folder_scan.h"

namespace tripod::boards {

/// Reads until `out` is full or the file ends, and returns the number of bytes.
Result<std::size_t> read_up_to(const Descriptor& file, std::uint64_t offset, std::span<char> out);

class StagedFiles {
 public:
  struct Room {
    std::string folder;                // any folder of the disk to use
    std::uint64_t free_bytes_min = 0;  // no block is added below this
    std::uint64_t short_bytes = 0;     // below this, the disk needs its room back
  };
  struct Pass {
    /// Up to so much of the files that were changed shortly before the first scan is copied, too.
    std::uint64_t recent_bytes_max = 0;
    bool waits_for_disk = true;  // so that etcd's syncs do not queue behind the copies
  };

  explicit StagedFiles(Room room);

  /// Copies each file that is not sealed, or fails with `no_space`. As far as there is room, it
  /// also copies those that have changed. The copies are right if the next scan finds no change.
  /// Returns whether the content of a file that is not sealed differed from its last copy.
  Result<bool> update(const FolderScan& scan, Pass pass, const KeepGoing& keep_going);
  bool has(const ScannedFile& file) const;
  /// As read_up_to(), for a file that it has.
  Result<std::size_t> read(const ScannedFile& file, std::uint64_t offset,
                           std::span<char> out) const;
  /// Whether it takes room on a disk that has run short.
  bool is_in_the_way() const;
  void clear();

 private:
  using Digest = std::array<std::uint64_t, 2>;
  struct Block {
    Digest digest = {};
    std::optional<std::uint32_t> slot = {};  // none: it has only zeros
  };
  struct Copy {
    std::optional<FileStatus> status;  // of its original; none while it is not up to date
    bool is_sealed = false;
    bool is_wanted = false;
    std::vector<Block> blocks;
  };

  Result<> copy_file(const FolderScan& scan, const ScannedFile& file, const KeepGoing& keep_going);
  Result<> copy_blocks(const Descriptor& source, Copy& copy, const KeepGoing& keep_going);
  Result<> store(Block& block, BytesView content);
  Result<std::uint32_t> allocate();
  void release(Block& block);
  void resize(Copy& copy, std::size_t blocks);
  Digest digest_of(BytesView content) const;
  std::uint64_t free_bytes() const;
  Result<> check_room(std::uint64_t more_bytes) const;

  Room room_;
  Pass pass_;
  std::vector<std::uint32_t> key_;
  std::map<std::uint64_t, Copy> copies_;  // by inode
  std::size_t blocks_ = 0;                // of all copies
  Descriptor memory_;
  Descriptor disk_;
  std::uint32_t slots_ = 0;
  std::vector<std::uint32_t> free_slots_;
  std::uint64_t changed_blocks_ = 0;
  std::uint64_t disk_writes_ = 0;
};

}  // namespace tripod::boards
