#pragma once
// The steps that commands take for workers.

#include "firmware/operations/provisioning/steps.h"

namespace tripod::operations {

struct NewWorker {
  Member planned;  // its name and address
  Board board;     // a blank one, or the worker itself
};

/// Fails if the board's release knows no workers.
Result<> check_knows_workers(const Board& board);
Result<> check_knows_external_topology(const Board& board);
/// Fails if the settings of that member give the address to something else.
Result<> check_worker_address(const node::Config& member, const std::string& address);
/// Fails if a board with another CA answers at the address of that worker, as it does itself after
/// it has missed a CA rotation. It is not taken back: the old CA may have been stolen.
Result<> check_worker_has_current_ca(const Cluster& cluster, const Member& worker);

/// From the moment at which the cluster may know of the board, until that is ready.
PendingWork unfinished_joining(const Member& member);

/// server_for_workers() with the settings of the members that answer.
Task<Result<std::string>> find_server_for_workers(Context* context, const Cluster* cluster);
/// Registers them, gives them settings and a certificate, and waits until their Nodes are ready.
/// One that has settings keeps them, except for the address of the API.
Task<Result<>> add_workers(Context* context, const Cluster* cluster, std::vector<NewWorker> workers,
                           TextList settings, Drain mode);
/// Records the addresses that these workers have now, and waits until they are ready.
Task<Result<>> register_workers(Context* context, const Cluster* cluster,
                                std::vector<NewWorker> workers);

/// For a change of the API's address: locks the boards, and fails unless all answer. If the cluster
/// has no workers, it does nothing and returns no boards.
Task<Result<Cluster>> lock_for_workers(Context* context, Session session, bool dry_run);
/// Gives the workers of `cluster` the address that the API has now. Returns a line about that.
Task<Result<std::string>> redirect_workers(Context* context, Cluster cluster);

/// Surveys again until the workers are ready, for half a minute at most. It also finds those
/// that only the context's home knows.
Task<Cluster> wait_for_workers(Context* context, Cluster cluster);

}  // namespace tripod::operations
