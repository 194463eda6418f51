#include "firmware/admin/boards/lock.h"

#include <algorithm>
#include <list>

#include "firmware/management/protocol.h"
#include "platform/async/sync.h"

namespace tripod::operations {

struct ClusterLock {
  struct Hold {
    Board board;
    std::unique_ptr<Connection> connection = {};
    std::unique_ptr<http::Call> call = {};
    std::string generation = {};
    std::optional<Error> failure = {};  // why it is not held, unless the board has no lock
  };

  std::string id;
  std::list<Hold> holds = {};  // a connection points to its board
};

namespace {

constexpr Duration lock_retry_delay = Milliseconds(250);
/// A waiting operation holds a restarted board for a moment, until the next board refuses it.
constexpr Duration renewal_time_max = std::chrono::seconds(10);

Task<void> close_hold(ClusterLock::Hold* hold) {
  hold->call.reset();
  if (hold->connection) co_await hold->connection->close();
}

Task<Result<>> request_lock(Context* context, ClusterLock::Hold* hold) {
  const json::Value body = json::Object{{"id", context->lock->id}, {"command", context->name}};
  hold->connection = connect_to_board(context, &hold->board);
  hold->call =
      CO_TRY(co_await hold->connection->open(request_head("POST /v1/lock"), json::serialize(body)));
  http::ResponseHead head = CO_TRY(co_await hold->call->head());
  hold->generation = head.headers.get(management::lock_generation_header);
  if (head.status == 200) co_return Result<>{};
  co_return (co_await read_response(hold->call.get(), std::move(head))).and_then(check_status);
}

/// Fails only with `conflict`. A board that does not answer now can be changed by nobody, and one
/// of release 0.2.0 has no lock. Both are tried again at each renewal.
Task<Result<>> add_hold(Context* context, Board board) {
  ClusterLock::Hold* hold = &context->lock->holds.emplace_back(std::move(board));
  const Result<> taken = co_await async::with_timeout(context->world.clock, status_timeout,
                                                      request_lock(context, hold));
  if (!taken && taken.error() != ErrorCode::not_found) hold->failure = taken.error();
  if (taken || taken.error() != ErrorCode::conflict) co_return Result<>{};
  co_await close_hold(hold);
  context->lock->holds.pop_back();
  co_return taken;
}

Task<Result<>> try_lock(Context* context, const Cluster* cluster) {
  CHECK(context->lock == nullptr);
  context->lock =
      std::make_shared<ClusterLock>(std::format("{:016x}", context->world.entropy.next()));
  for (const Board& board : cluster->boards) {
    // A worker could otherwise hold up its own removal.
    if (!board.answers() || board.is_worker()) continue;
    if (const Result<> taken = co_await add_hold(context, board); !taken) {
      co_await release_lock(context);
      co_return taken;
    }
  }
  co_return Result<>{};
}

Task<Result<>> wait_for_lock(Context* context, const Cluster* cluster) {
  Wait wait(*context, context->timeout, lock_retry_delay);
  for (bool is_first = true;; is_first = false) {
    const Result<> taken = co_await try_lock(context, cluster);
    if (taken) co_return taken;
    // The first refusal may be of a command that has just ended.
    if (!is_first) {
      context->begin_step("Waiting for another operation");
      wait.report("waiting for " + taken.error().message);
    }
    CO_TRY(co_await wait.or_fail(
        refuse({.remedies = {remedy::advice("try again when it has ended")}},
               "nothing was changed, because {} is under way", taken.error().message)));
  }
}

/// Nobody else holds the lock, so nobody will confirm these changes.
Task<Result<Cluster>> end_open_changes(Context* context, Cluster cluster, Browse browse) {
  std::set<std::string> open;
  for (const Board& board : cluster.boards) {
    if (board.status.change != ChangePhase::none &&
        board.status.has(protocol::Capability::command_lock))
      open.insert(board.name);
  }
  if (open.empty()) co_return cluster;
  context->begin_step("Ending an interrupted change");
  context->progress("an interrupted command has left a change open; waiting until it has ended");
  const auto is_settled = [&](const std::string& name) {
    const auto board = cluster.find(name);
    return board && board->status.change == ChangePhase::none &&
           (board->is_ready() || !board->status.last_end.empty() ||
            !board->status.problem.empty() ||
            (board->status.store() != nullptr && !cluster.has_quorum() && !cluster.all()));
  };
  for (Wait wait(*context); !std::ranges::all_of(open, is_settled);) {
    for (const Board& board : cluster.boards) {
      if (board.status.change != ChangePhase::trial) continue;
      std::ignore = co_await call(context, board, "POST /v1/rollback",
                                  json::Object{{"why", "its command was interrupted"}});
    }
    if (!CO_TRY(co_await wait.next())) break;
    cluster = co_await survey(context, browse);
  }
  co_return cluster;
}

}  // namespace

Task<Result<Cluster>> lock_boards(Context* context, Cluster cluster, Browse browse) {
  if (context->lock != nullptr) co_return cluster;
  CO_TRY(co_await wait_for_lock(context, &cluster));
  const std::list<ClusterLock::Hold>& holds = context->lock->holds;
  const auto has_failed = [](const ClusterLock::Hold& hold) { return hold.failure.has_value(); };
  if (!holds.empty() && std::ranges::all_of(holds, has_failed))
    co_return wrap("no board could be locked", holds.front().failure.value_or(Error()));
  const bool is_current = std::ranges::all_of(
      holds, [](const auto& hold) { return hold.generation == hold.board.status.lock_generation; });
  if (!is_current) cluster = CO_TRY(co_await find_cluster(context, browse));
  co_return co_await end_open_changes(context, std::move(cluster), browse);
}

Task<Result<Cluster>> lock_cluster(Context* context, Browse browse) {
  Cluster cluster = CO_TRY(co_await find_cluster(context, browse));
  co_return co_await lock_boards(context, std::move(cluster), browse);
}

Task<Result<Cluster>> find_or_lock_cluster(Context* context, bool dry_run, Browse browse) {
  if (!dry_run) co_return co_await lock_cluster(context, browse);
  Result<Cluster> cluster = co_await find_cluster(context, browse);
  context->confirmed_id.clear();
  co_return cluster;
}

Task<Result<Cluster>> lock_if_managed(Context* context) {
  if (context->admin.client_certificate_data.empty()) co_return Cluster();
  Cluster cluster = CO_TRY(co_await survey_without_doubt(context, Browse::never));
  co_return co_await lock_boards(context, std::move(cluster), Browse::never);
}

Task<Result<>> renew_lock(Context* context) {
  if (context->lock == nullptr) co_return Result<>{};
  std::list<ClusterLock::Hold>& holds = context->lock->holds;
  Wait wait(*context, renewal_time_max, lock_retry_delay / 4);
  for (std::size_t left = holds.size(); left > 0;) {
    const Result<> taken = co_await add_hold(context, holds.front().board);
    if (taken) {
      co_await close_hold(&holds.front());
      holds.pop_front();
      --left;
    } else {
      CO_TRY(co_await wait.or_fail(
          refuse({.remedies = {remedy::advice("run this again when it has ended")}},
                 "{} has begun meanwhile", taken.error().message)));
    }
  }
  co_return Result<>{};
}

Task<void> release_lock(Context* context) {
  const std::shared_ptr<ClusterLock> lock = std::exchange(context->lock, nullptr);
  if (lock == nullptr) co_return;
  for (ClusterLock::Hold& hold : lock->holds) co_await close_hold(&hold);
}

}  // namespace tripod::operations
