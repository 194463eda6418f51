#include "firmware/claims/volumes/room.h"

#include <format>

#include "firmware/admin/text.h"
#include "firmware/health/inventory.h"
#include "firmware/kube/volumes/disk_room.h"
#include "platform/base/human_size.h"
#include "platform/boards/replication/layout.h"

namespace tripod::operations {
namespace {

kube::DiskRoom disk_room_of(const Board& board, std::string_view path) {
  const protocol::DiskStatus& own = board.status.disk;
  const protocol::ClaimDirectory* directory = health::find_directory(board.folders, path);
  if (directory != nullptr && directory->total_bytes != own.total_bytes)
    return {directory->total_bytes, directory->free_bytes};
  return {own.total_bytes, directory != nullptr ? directory->free_bytes : own.free_bytes,
          kube::disk_eviction_threshold(own.total_bytes, own.eviction_bytes)};
}

std::int64_t replaced_bytes_on(const Board& board, std::uint64_t disk_bytes) {
  std::uint64_t bytes = 0;
  for (const protocol::ReplacedData& data : board.status.disk.replaced) {
    if (data.disk_bytes == disk_bytes) bytes += data.bytes;
  }
  return static_cast<std::int64_t>(bytes);
}

Plan plan_release(const Board& board, std::uint64_t disk_bytes, std::int64_t lacking_bytes) {
  Plan plan;
  for (const protocol::ReplacedData& data :
       protocol::choose_to_give_way(board.status.disk.replaced, disk_bytes, lacking_bytes)) {
    plan.losses.push_back(
        {.kind = LossKind::claim_data,
         .subject = printable(data.claim),
         .board = board.name,
         .bytes = data.bytes,
         .text = printable(std::format(
             "the data of {} ({}) that were replaced at {}, because {} needs their room",
             data.claim, human_size(static_cast<std::int64_t>(data.bytes)), data.time,
             board.name))});
  }
  return plan;
}

}  // namespace

std::int64_t room_for_files(const Board& board, std::string_view path) {
  const kube::DiskRoom room = disk_room_of(board, path);
  return room.spare_bytes() + replaced_bytes_on(board, room.total_bytes);
}

std::int64_t free_room_for_copies(const Board& board) {
  const kube::DiskRoom room = disk_room_of(board, {});
  const std::uint64_t for_images =
      room.total_bytes - boards::replication::room_for_copies(room.total_bytes, room.total_bytes);
  return static_cast<std::int64_t>(room.free_bytes) -
         static_cast<std::int64_t>(std::max(room.reserved_bytes(), for_images));
}

std::int64_t room_for_copies(const Board& board) {
  return free_room_for_copies(board) + replaced_bytes_on(board, board.status.disk.total_bytes);
}

void take_room(Board& board, std::int64_t bytes) {
  std::uint64_t& free_bytes = board.status.disk.free_bytes;
  free_bytes -= std::min(free_bytes, static_cast<std::uint64_t>(bytes));
}

Plan plan_giving_way(const Board& board, std::int64_t bytes, std::string_view path) {
  const kube::DiskRoom room = disk_room_of(board, path);
  return bytes == 0 ? Plan() : plan_release(board, room.total_bytes, bytes - room.spare_bytes());
}

Plan plan_giving_way_to_copy(const Board& board, std::int64_t bytes) {
  return plan_release(board, board.status.disk.total_bytes, bytes - free_room_for_copies(board));
}

}  // namespace tripod::operations
