#pragma once
// Asks the boards for a page that polls. A dead board and a slow one look alike until a request
// times out, which takes too long for a page. So requests go on in the background, at most one of
// each kind for a board, and a caller waits only briefly:
//
// - A board that is late keeps its previous status, unless the other members have lost it.
// - Without a previous status, it is waited for only while the others vouch for it.
//
// Nothing is asked unless somebody calls. Calls may overlap. Loop thread only.

#include "firmware/admin/boards/inventory.h"
#include "platform/async/sync.h"

namespace tripod::operations {

/// close() must be awaited before it dies, and before the contexts' pool is closed.
class ClusterPoller {
 public:
  explicit ClusterPoller(os::World world) : clock_(world.clock), scope_(world.executor) {}

  /// As survey() in inventory.h, without browsing.
  Task<Result<Cluster>> survey(Context* context, std::vector<std::string> hosts);
  /// Does what add_claim_folders() does, and returns what probe_server() returns.
  Task<Result<std::string>> add_details(const Context* context, Cluster* cluster);
  /// Whether survey() shows an earlier status of that host.
  bool is_late(const std::string& host) const;
  Task<void> close();

 private:
  struct Request {
    bool is_open = false;
    MonotonicTime deadline = {};  // until which callers wait for it
    MonotonicTime started = {};
    MonotonicTime ended = {};  // the previous one, while this one is open
  };
  template <typename T>
  struct Polled : Request {
    std::optional<T> last = {};
  };
  struct PolledFolders : Polled<protocol::FolderReport> {
    std::vector<std::string> paths = {};  // of the claims that it was asked about
  };

  template <typename T>
  Task<void> run(Polled<T>* polled, Duration wait, Task<T> request);
  Task<Result<>> wait_for(std::vector<const Request*> requests);
  /// Asks those of `hosts` that are not in `asked`, and adds them.
  Task<Result<>> ask_boards(const Context* context, std::vector<std::string> hosts,
                            std::set<std::string>* asked);
  std::map<std::string, Board> statuses_of(const std::set<std::string>& hosts) const;
  /// Whether the cluster reaches that board, by the answers since `since`. None if they do not say.
  std::optional<bool> is_reached(const Board& board, MonotonicTime since) const;
  bool must_wait(const Cluster& cluster, const std::set<std::string>& hosts) const;

  os::Clock& clock_;
  Scope scope_;
  async::Signal ended_;
  std::map<std::string, Polled<Board>> statuses_;  // by host, as are the folders
  std::map<std::string, PolledFolders> folders_;
  Polled<std::string> server_error_;
};

}  // namespace tripod::operations
