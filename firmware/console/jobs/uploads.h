#pragma once
// Files that the page sends for its next job. They share the disk with etcd and the volumes, so
// they leave a part of it free. Loop thread only.

#include "firmware/console/jobs/command_request.h"
#include "firmware/console/local_board.h"

namespace tripod::console {

/// How much more the console may put on the board's disk.
std::uint64_t room_on_disk(const LocalBoard& board);
Result<> check_room(const LocalBoard& board, std::uint64_t bytes);
/// Returns its id. A file that is not complete is removed.
Task<Result<std::string>> receive_upload(const LocalBoard* board, http::Exchange* exchange);
void remove_uploads(const LocalBoard& board);

/// The uploads that wait for another attempt after a job has failed. Calls block.
class KeptUploads {
 public:
  explicit KeptUploads(const LocalBoard& board) : board_(board) {}

  /// Moves the backup or the update out of the last job's folder.
  void take_from_job(const CommandRequest& request);
  /// Removes all other uploads.
  void keep_only(const std::vector<std::string>& wanted);
  /// Removes them once their time is up, or the disk runs short.
  void poll();
  void remove();
  const std::vector<std::string>& ids() const { return ids_; }

 private:
  void keep(const std::string& id);
  std::string path_of(const std::string& id) const { return board_.paths.uploads() + "/" + id; }

  const LocalBoard& board_;
  std::vector<std::string> ids_;
  MonotonicTime expires_ = {};
};

}  // namespace tripod::console
