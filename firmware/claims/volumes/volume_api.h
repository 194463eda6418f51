#pragma once
// Calls to /tripod/v1/volumes of the boards' own API servers.

#include "firmware/claims/volumes/volume.h"

namespace tripod::operations {

/// A connection to one board. To be closed before it dies. Errors begin with the board's name.
class VolumeApi {
 public:
  struct Request {
    std::string method;
    std::string path;  // after `volumes_path`
    Bytes body = {};   // raw for PUT, else JSON
    Duration timeout = std::chrono::minutes(1);
  };

  static Result<std::unique_ptr<VolumeApi>> open(const Context& context, const Board& board);
  VolumeApi(const Context& context, std::string board, const Session& session)
      : context_(context), board_(std::move(board)), connection_(session) {}

  /// Fails with `closed` if no answer came, and else as check_status().
  Task<Result<Bytes>> send(Request request);
  /// Repeats it while the board asks for that, for at most the context's timeout. A GET or PUT is
  /// also repeated if no answer came.
  Task<Result<Bytes>> send_with_retries(Request request);
  Task<void> close() { return connection_.close(); }

 private:
  const Context& context_;
  std::string board_;
  Connection connection_;
};

/// send_with_retries() on a connection of its own. `action` follows the volume's name in the path.
Task<Result<Bytes>> call_volume(Context* context, Board board, std::string method,
                                std::string volume, std::string action);

struct VolumeListing {
  Volumes volumes;
  std::vector<Board> supported;  // the boards that can hold copies
};
/// Asks each board once. Empty if the boards have no replicated volumes.
Task<Result<VolumeListing>> list_volumes(Context* context, const Cluster* cluster);

/// The board with the newest stale copy that is complete.
Task<Result<Board>> find_promotable_board(Context* context, const Cluster* cluster, Volume volume);

/// Fails if `board` has the only current copy of a volume, unless --force was given. Waits for a
/// resync that is under way, for at most the context's timeout.
Task<Result<>> check_spare_copies(Context* context, Cluster cluster, std::string board,
                                  Overrides overrides);
/// The same check without the management API, and without waiting.
Task<Result<>> check_spare_copies(Session session, std::string board);

}  // namespace tripod::operations
