#include "platform/boards/backup/snapshot/staged_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "platform/base/check.h"
#include "platform/boards/system/host.h"

namespace tripod::boards {
namespace {

constexpr std::size_t slot_bytes = 16 << 10;
constexpr std::uint32_t memory_slots = 1024;
constexpr std::size_t blocks_per_read = 8;
constexpr std::size_t blocks_per_flush = 64;
constexpr std::size_t staged_blocks_max = 2 << 20;  // 32 GiB; each takes 24 bytes of memory

std::uint64_t offset_of_slot(std::uint32_t slot) {
  return std::uint64_t{slot} * slot_bytes;
}

bool has_only_zeros(BytesView content) {
  return content.front() == '\0' && content.starts_with(content.substr(1));
}

}  // namespace

Result<std::size_t> read_up_to(const Descriptor& file, std::uint64_t offset, std::span<char> out) {
  std::size_t size = 0;
  while (size < out.size()) {
    const ssize_t got =
        ::pread(file.get(), &out[size], out.size() - size, static_cast<off_t>(offset + size));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return os_failure("reading a file");
    if (got == 0) break;
    size += static_cast<std::size_t>(got);
  }
  return size;
}

StagedFiles::StagedFiles(Room room)
    : room_(std::move(room)), key_(slot_bytes / sizeof(std::uint32_t) + 2) {
  ::arc4random_buf(key_.data(), std::span(key_).size_bytes());
}

/// NH, the universal hash of UMAC, twice with a shifted key. Whatever two blocks hold, one key in
/// 2^64 makes them collide. SHA-256 would take most of a pause on a board.
StagedFiles::Digest StagedFiles::digest_of(BytesView content) const {
  CHECK(content.size() == slot_bytes);
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  const std::uint32_t* key = key_.data();
  const char* const end = content.data() + slot_bytes;
  for (const char* at = content.data(); at != end; at += 8, key += 2) {
    std::uint32_t words[2];
    std::memcpy(words, at, sizeof words);
    first += std::uint64_t{words[0] + key[0]} * (words[1] + key[1]);
    second += std::uint64_t{words[0] + key[2]} * (words[1] + key[3]);
  }
  return {first, second};
}

Result<bool> StagedFiles::update(const FolderScan& scan, Pass pass, const KeepGoing& keep_going) {
  pass_ = pass;
  changed_blocks_ = 0;
  for (auto& [inode, copy] : copies_) {
    copy.is_wanted = false;
    if (!copy.is_sealed) copy.status.reset();
  }
  TRY(scan.for_each_regular([&](const ScannedFile& file) {
    return file.is_sealed ? Result<>() : copy_file(scan, file, keep_going);
  }));
  const bool has_differed = changed_blocks_ > 0;
  TRY(scan.for_each_regular([&](const ScannedFile& file) -> Result<> {
    if (!file.is_sealed || !file.is_recent) return {};
    if (!file.has_changed) {
      const std::uint64_t bytes = file.status.size + slot_bytes;
      if (bytes > pass.recent_bytes_max) return {};
      pass.recent_bytes_max -= bytes;
    }
    Result<> copied = copy_file(scan, file, keep_going);
    if (copied || copied.error() != ErrorCode::no_space) return copied;
    copies_[file.status.inode].is_wanted = false;
    return {};
  }));
  for (auto& [inode, copy] : copies_) {
    if (!copy.is_wanted) resize(copy, 0);
  }
  std::erase_if(copies_, [](const auto& each) { return !each.second.is_wanted; });
  return has_differed;
}

Result<> StagedFiles::copy_file(const FolderScan& scan, const ScannedFile& file,
                                const KeepGoing& keep_going) {
  Copy& copy = copies_[file.status.inode];
  copy.is_wanted = true;
  if (copy.status == file.status) return {};
  copy.status.reset();
  TRY(keep_going());
  const Result<Descriptor> source = scan.open_regular(file);
  if (!source && source.error() == ErrorCode::not_found) return {};  // the next scan sees that
  if (!source) return std::unexpected(source.error());
  const std::uint64_t blocks = (file.status.size + slot_bytes - 1) / slot_bytes;
  if (blocks_ - copy.blocks.size() + blocks > staged_blocks_max)
    return fail(ErrorCode::no_space, "the files that are being written have more than 32 GiB");
  if (struct stat facts{}; copy.blocks.empty() && ::fstat(source->get(), &facts) == 0)
    TRY(check_room(static_cast<std::uint64_t>(facts.st_blocks) * S_BLKSIZE));
  // After this, a write through a mapping gives the file a new ctime.
  constexpr unsigned write_all =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  if (!file.is_sealed && ::sync_file_range(source->get(), 0, 0, write_all) != 0)
    return os_failure("writing back " + file.name);
  resize(copy, static_cast<std::size_t>(blocks));
  TRY(copy_blocks(*source, copy, keep_going));
  copy.is_sealed = file.is_sealed;
  if (scan.is_unchanged(file, *source)) copy.status = file.status;
  return {};
}

Result<> StagedFiles::copy_blocks(const Descriptor& source, Copy& copy,
                                  const KeepGoing& keep_going) {
  Bytes buffer(std::min(blocks_per_read, copy.blocks.size()) * slot_bytes, '\0');
  for (std::size_t index = 0; index < copy.blocks.size();) {
    TRY(keep_going());
    const std::uint64_t offset = std::uint64_t{index} * slot_bytes;
    const off_t data = ::lseek(source.get(), static_cast<off_t>(offset), SEEK_DATA);
    if (data < 0 && errno != ENXIO) return os_failure("searching a file for data");
    const std::uint64_t hole_end =
        data < 0 ? copy.blocks.size() : static_cast<std::uint64_t>(data) / slot_bytes;
    if (index < hole_end) {
      while (index < hole_end && index < copy.blocks.size()) release(copy.blocks[index++]);
      continue;
    }
    const std::size_t size = TRY(read_up_to(source, offset, buffer));
    std::ranges::fill(std::span(buffer).subspan(size), '\0');
    for (std::size_t at = 0; at < buffer.size() && index < copy.blocks.size(); at += slot_bytes)
      TRY(store(copy.blocks[index++], BytesView(buffer).substr(at, slot_bytes)));
  }
  return {};
}

Result<> StagedFiles::store(Block& block, BytesView content) {
  if (has_only_zeros(content)) {
    release(block);
    return {};
  }
  const Digest digest = digest_of(content);
  if (block.slot && block.digest == digest) return {};
  const std::uint32_t slot = block.slot ? *block.slot : TRY(allocate());
  const bool is_on_disk = slot >= memory_slots;
  block = {};  // in case that the write fails
  TRY(write_at((is_on_disk ? disk_ : memory_).get(), offset_of_slot(slot), content));
  block = {digest, slot};
  ++changed_blocks_;
  if (!is_on_disk || !pass_.waits_for_disk) return {};
  ++disk_writes_;
  if (disk_writes_ % blocks_per_flush == 0 &&
      ::sync_file_range(disk_.get(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) !=
          0)
    return fail(ErrorCode::io, os_error(errno, "writing a copy").message);
  return {};
}

Result<std::uint32_t> StagedFiles::allocate() {
  if (!free_slots_.empty()) {
    const std::uint32_t slot = free_slots_.back();
    free_slots_.pop_back();
    return slot;
  }
  if (slots_ % blocks_per_flush == 0) TRY(check_room(blocks_per_flush * slot_bytes));
  if (!memory_) memory_ = TRY(make_memory_file(""));
  if (!disk_ && slots_ >= memory_slots) disk_ = TRY(open_file(room_.folder, O_TMPFILE | O_RDWR));
  return slots_++;
}

void StagedFiles::release(Block& block) {
  if (!block.slot) return;
  free_slots_.push_back(*block.slot);
  block = {};
  ++changed_blocks_;
}

void StagedFiles::resize(Copy& copy, std::size_t blocks) {
  for (std::size_t index = blocks; index < copy.blocks.size(); ++index) release(copy.blocks[index]);
  blocks_ = blocks_ - copy.blocks.size() + blocks;
  CHECK(blocks_ <= staged_blocks_max);
  copy.blocks.resize(blocks);
}

std::uint64_t StagedFiles::free_bytes() const {
  struct statvfs system{};
  if (::statvfs(room_.folder.c_str(), &system) != 0) return 0;
  return std::uint64_t{system.f_bavail} * system.f_frsize;
}

Result<> StagedFiles::check_room(std::uint64_t more_bytes) const {
  const std::uint64_t spare_slots =
      free_slots_.size() + memory_slots - std::min(slots_, memory_slots);
  const std::uint64_t spare_bytes = spare_slots * slot_bytes;
  if (more_bytes <= spare_bytes || room_.free_bytes_min + more_bytes - spare_bytes <= free_bytes())
    return {};
  return fail(ErrorCode::no_space,
              "the disk has no room for a copy of the files that are being written");
}

bool StagedFiles::is_in_the_way() const {
  return disk_ && free_bytes() < room_.short_bytes;
}

void StagedFiles::clear() {
  *this = StagedFiles(room_);
}

bool StagedFiles::has(const ScannedFile& file) const {
  const auto found = copies_.find(file.status.inode);
  return found != copies_.end() && found->second.status == file.status;
}

Result<std::size_t> StagedFiles::read(const ScannedFile& file, std::uint64_t offset,
                                      std::span<char> out) const {
  CHECK(has(file));
  const std::vector<Block>& blocks = copies_.at(file.status.inode).blocks;
  std::size_t size = 0;
  while (size < out.size() && offset < file.status.size) {
    const Block& block = blocks[static_cast<std::size_t>(offset / slot_bytes)];
    const std::uint64_t inside = offset % slot_bytes;
    const auto piece = out.subspan(
        size, static_cast<std::size_t>(std::min<std::uint64_t>(
                  {slot_bytes - inside, out.size() - size, file.status.size - offset})));
    if (block.slot) {
      // A failed writeback may have lost the block, so it is checked.
      const Descriptor& store = *block.slot >= memory_slots ? disk_ : memory_;
      const Bytes content = TRY(read_at(store.get(), offset_of_slot(*block.slot), slot_bytes));
      if (digest_of(content) != block.digest) return fail(ErrorCode::corrupt, "a copy is damaged");
      content.copy(piece.data(), piece.size(), static_cast<std::size_t>(inside));
    } else {
      std::ranges::fill(piece, '\0');
    }
    size += piece.size();
    offset += piece.size();
  }
  return size;
}

}  // namespace tripod::boards
