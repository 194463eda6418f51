#include "firmware/console/jobs/uploads.h"

#include "platform/async/sync.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/os/listing.h"

namespace tripod::console {
namespace {

/// More than the share at which the kubelet evicts pods.
constexpr std::uint64_t disk_reserve_percent = 12;
/// Settings and passphrases, which may be needed to mend a disk that is nearly full.
constexpr std::uint64_t small_upload_bytes = 64 << 10;
/// Long enough to look for a passphrase.
constexpr std::chrono::minutes kept_upload_lifetime{30};

Task<Result<>> store_upload(const LocalBoard* board, http::Exchange* exchange, std::string path,
                            std::uint64_t bytes_left) {
  const os::World& world = board->world;
  const auto file = CO_TRY(world.storage.create_file(path, 0600));
  exchange->set_body_limit(std::numeric_limits<std::size_t>::max());
  while (true) {
    const auto piece = CO_TRY(
        co_await async::with_timeout(world.clock, std::chrono::minutes(1), exchange->read()));
    if (!piece && bytes_left == 0) break;
    if (!piece || piece->size() > bytes_left)
      co_return refuse("the file is not as long as announced");
    CO_TRY(co_await async::run_on(world.storage_lane, [&] {
      return check_room(*board, bytes_left).and_then([&] { return file->append(*piece); });
    }));
    bytes_left -= piece->size();
    exchange->forget_body();
  }
  co_return co_await async::run_on(world.storage_lane, [&] { return file->sync(); });
}

}  // namespace

std::uint64_t room_on_disk(const LocalBoard& board) {
  const os::DiskFacts disk = boards::PodGround().disk(board.layout.data_dir);
  return disk.free_bytes - std::min(disk.free_bytes, disk.total_bytes / 100 * disk_reserve_percent);
}

Result<> check_room(const LocalBoard& board, std::uint64_t bytes) {
  const std::uint64_t room = room_on_disk(board);
  if (bytes <= std::max(room, small_upload_bytes)) return {};
  return fail(ErrorCode::too_large, std::format("the file is too large: this board has room for {}",
                                                human_size(static_cast<std::int64_t>(room))));
}

Task<Result<std::string>> receive_upload(const LocalBoard* board, http::Exchange* exchange) {
  os::Storage& storage = board->world.storage;
  const auto bytes = to_number<std::uint64_t>(exchange->request().headers.get("content-length"));
  if (!bytes) co_return refuse("expected a content-length");
  CO_TRY(check_room(*board, *bytes));
  const std::string folder = board->paths.uploads();
  CO_TRY(storage.make_directories(folder, 0700));
  if (CO_TRY(storage.list(folder)).size() >= uploads_max)
    co_return fail(ErrorCode::too_large, std::format("expected at most {} files", uploads_max));
  std::string id = std::format("{:016x}", board->world.entropy.next());
  const Result<> stored = co_await store_upload(board, exchange, folder + "/" + id, *bytes);
  if (stored) co_return id;
  std::ignore = storage.remove_file(folder + "/" + id);
  co_return std::unexpected(stored.error());
}

void remove_uploads(const LocalBoard& board) {
  std::ignore = board.world.storage.remove_tree(board.paths.uploads());
}

void KeptUploads::take_from_job(const CommandRequest& request) {
  os::Storage& storage = board_.world.storage;
  for (const std::string& name : request.reusable_files) {
    const std::string& id = request.files.at(name);
    if (storage.make_directories(board_.paths.uploads(), 0700) &&
        storage.rename_file(board_.paths.job("files/" + name), path_of(id)))
      keep(id);
  }
}

void KeptUploads::keep_only(const std::vector<std::string>& wanted) {
  os::Storage& storage = board_.world.storage;
  ids_.clear();
  for (const std::string& id : os::empty_on_error(storage.list(board_.paths.uploads()))) {
    if (std::ranges::contains(wanted, id)) {
      keep(id);
    } else {
      std::ignore = storage.remove_file(path_of(id));
    }
  }
}

void KeptUploads::poll() {
  if (!ids_.empty() && (board_.world.clock.now() > expires_ || room_on_disk(board_) == 0)) remove();
}

void KeptUploads::remove() {
  for (const std::string& id : ids_) std::ignore = board_.world.storage.remove_file(path_of(id));
  ids_.clear();
}

void KeptUploads::keep(const std::string& id) {
  ids_.push_back(id);
  expires_ = board_.world.clock.now() + kept_upload_lifetime;
}

}  // namespace tripod::console
