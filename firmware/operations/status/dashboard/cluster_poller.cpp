#include "firmware/operations/status/dashboard/cluster_poller.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/claims/volumes/inventory.h"

namespace tripod::operations {
namespace {

constexpr Duration status_wait = std::chrono::seconds(2);
/// For details, and for a board that did not answer last time.
constexpr Duration brief_wait = Milliseconds(600);
/// An older answer is forgotten: nobody has polled for a while.
constexpr Duration answer_age_max = std::chrono::seconds(20);
constexpr Duration server_probe_interval = std::chrono::seconds(15);

// These outlive their caller, so each has a copy of its context.
Task<Board> request_status(Context context, std::string host) {
  co_return co_await inspect(&context, std::move(host));
}

Task<protocol::FolderReport> request_folders(Context context, Board board,
                                             std::vector<Claim> claims) {
  co_return co_await list_folders(&context, std::move(board), std::move(claims));
}

Task<std::string> request_server(Context context, Cluster cluster) {
  co_return co_await probe_server(&context, &cluster);
}

/// What the status of another board says: etcd's connection to a member, or a worker's Node.
std::optional<bool> reaches_board(const protocol::Status& other, const Board& board) {
  if (board.is_worker()) {
    if (!other.server || !other.server->nodes) return std::nullopt;
    return std::ranges::none_of(*other.server->nodes, [&](const protocol::NodeReport& node) {
      return node.name == board.name && !node.is_ready;
    });
  }
  if (!other.etcd) return std::nullopt;
  const auto peer = std::ranges::find(other.etcd->members, board.name, &protocol::PeerReport::name);
  if (peer == other.etcd->members.end()) return std::nullopt;
  return peer->connected;
}

}  // namespace

template <typename T>
Task<void> ClusterPoller::run(Polled<T>* polled, Duration wait, Task<T> request) {
  CHECK(!polled->is_open);
  polled->is_open = true;
  polled->started = clock_.now();
  polled->deadline = polled->started + wait;
  if (polled->started - polled->ended > answer_age_max) polled->last.reset();
  polled->last = co_await std::move(request);
  polled->is_open = false;
  polled->ended = clock_.now();
  ended_.notify();
}

Task<Result<>> ClusterPoller::wait_for(std::vector<const Request*> requests) {
  const MonotonicTime begin = clock_.now();
  for (const Request* request : requests) {
    // Another caller may have started the next one meanwhile.
    while (request->is_open && request->started <= begin && clock_.now() < request->deadline) {
      const Result<> woken =
          co_await async::with_timeout(clock_, request->deadline - clock_.now(), ended_.wait());
      if (!woken && woken.error() != ErrorCode::timeout) co_return woken;
    }
  }
  co_return Result<>{};
}

Task<Result<>> ClusterPoller::ask_boards(const Context* context, std::vector<std::string> hosts,
                                         std::set<std::string>* asked) {
  std::vector<const Request*> requests;
  for (const std::string& host : hosts) {
    if (host.empty() || !asked->insert(host).second) continue;
    Polled<Board>& status = statuses_[host];
    const Duration wait = status.last && !status.last->answers() ? brief_wait : status_wait;
    if (!status.is_open) scope_.spawn(run(&status, wait, request_status(*context, host)));
    requests.push_back(&status);
  }
  co_return co_await wait_for(std::move(requests));
}

bool ClusterPoller::is_late(const std::string& host) const {
  const auto found = statuses_.find(host);
  return found != statuses_.end() && found->second.is_open &&
         clock_.now() >= found->second.deadline;
}

std::optional<bool> ClusterPoller::is_reached(const Board& board, MonotonicTime since) const {
  std::optional<bool> best;
  for (const auto& [host, other] : statuses_) {
    if (other.last && other.ended >= since && other.last->name != board.name &&
        other.last->owner == Board::Owner::this_cluster)
      best = std::max(best, reaches_board(other.last->status, board));
  }
  return best;
}

std::map<std::string, Board> ClusterPoller::statuses_of(const std::set<std::string>& hosts) const {
  std::map<std::string, Board> seen;
  for (const std::string& host : hosts) {
    const Polled<Board>& status = statuses_.at(host);
    const std::optional<Board>& last = status.last;
    // Nobody reaches a board whose server is down, but it may still be merely slow.
    const bool is_refuted = last && is_late(host) && (last->is_ready() || last->has_leader()) &&
                            !is_reached(*last, status.started).value_or(true);
    seen[host] = last && !is_refuted ? *last : Board{.host = host, .error = "timed out"};
  }
  return seen;
}

bool ClusterPoller::must_wait(const Cluster& cluster, const std::set<std::string>& hosts) const {
  return std::ranges::any_of(hosts, [&](const std::string& host) {
    const Polled<Board>& status = statuses_.at(host);
    if (status.last) return false;
    const auto board = std::ranges::find(cluster.boards, host, &Board::host);
    if (board == cluster.boards.end())
      return std::ranges::all_of(cluster.boards, &Board::is_worker);
    return is_reached(*board, clock_.now() - status_timeout).value_or(false);
  });
}

Task<Result<Cluster>> ClusterPoller::survey(Context* context, std::vector<std::string> hosts) {
  bool may_retry = true;
  for (Wait wait(*context);;) {
    std::set<std::string> asked;
    CO_TRY(co_await ask_boards(context, hosts, &asked));
    Cluster cluster = cluster_of(*context, statuses_of(asked), hosts);
    std::vector<std::string> addresses;
    std::ranges::transform(cluster.boards, std::back_inserter(addresses), &Board::address);
    CO_TRY(co_await ask_boards(context, std::move(addresses), &asked));
    cluster = cluster_of(*context, statuses_of(asked), hosts);
    if (context->expected_ids.empty() && cluster.doubt == Doubt::none && !cluster.id.empty())
      context->expected_ids = {cluster.id};
    // A late answer may have named further boards.
    const bool has_unasked = std::ranges::any_of(cluster.boards, [&](const Board& board) {
      return !board.host.empty() && !asked.contains(board.host);
    });
    if (!has_unasked && !must_wait(cluster, asked)) {
      if (!may_retry || !cluster.missed_leader()) co_return cluster;
      may_retry = false;
    }
    std::ranges::transform(cluster.boards, std::back_inserter(hosts), &Board::host);
    if (!CO_TRY(co_await wait.next())) co_return cluster;
  }
}

Task<Result<std::string>> ClusterPoller::add_details(const Context* context, Cluster* cluster) {
  const bool is_probe_due =
      server_error_.last != "" || clock_.now() - server_error_.ended >= server_probe_interval;
  if (is_probe_due && !server_error_.is_open)
    scope_.spawn(run(&server_error_, brief_wait, request_server(*context, *cluster)));
  std::vector<const Request*> requests = {&server_error_};
  const health::ClusterFacts facts = facts_of(*cluster);
  const ClaimListing* listing = facts.claims();
  std::vector<std::string> paths;
  if (listing != nullptr)
    std::ranges::transform(listing->claims, std::back_inserter(paths), &Claim::path);
  std::vector<Board*> boards;
  for (Board& board : cluster->boards) {
    PolledFolders& folders = folders_[board.host];
    // A request that failed when the board went down says nothing about its disk.
    if (!board.answers()) folders.last.reset();
    if (listing == nullptr || !board.answers()) continue;
    boards.push_back(&board);
    requests.push_back(&folders);
    if (folders.is_open) continue;
    // An answer from before a claim was made would say that its folder is gone.
    if (folders.paths != paths) folders.last.reset();
    folders.paths = paths;
    scope_.spawn(run(&folders, brief_wait, request_folders(*context, board, listing->claims)));
  }
  CO_TRY(co_await wait_for(std::move(requests)));
  for (Board* board : boards) {
    const PolledFolders& folders = folders_.at(board->host);
    if (folders.last && folders.paths == paths) board->folders = *folders.last;
  }
  co_return server_error_.last.value_or("");
}

Task<void> ClusterPoller::close() {
  scope_.cancel();
  return scope_.join();
}

}  // namespace tripod::operations
