#include "firmware/console/jobs/resume.h"

#include "firmware/admin/changes/changes.h"
#include "firmware/console/cluster_login.h"
#include "firmware/operations/operations.h"

namespace tripod::console {

Task<Result<>> resume_job(Context* context, const LocalBoard* board,
                          const protocol::AnyRequest* request) {
  os::Storage& storage = board->world.storage;
  for (const std::string& name : CO_TRY(storage.list("."))) {
    if (name.ends_with(".download")) CO_TRY(storage.remove_file(name));
  }
  // A cluster that has been started must get its volumes, also if nobody is there to answer.
  const bool finishes_setup =
      storage.exists(board->paths.setup()) && board->state().mode == ConsoleMode::cluster;
  if (finishes_setup || context->checkpoint.was_restart_planned()) {
    context->progress("this board has restarted, and goes on");
  } else {
    // Much may have changed while the board was off.
    context->announce(
        {.action = "This operation was interrupted, perhaps by a power cut. Go on with it?"});
    if (!co_await context->console.ask())
      co_return refuse("it was interrupted; its log shows how far it got");
  }
  if (board->state().mode != ConsoleMode::cluster) {
    if (operations::boards_of_own_change(*context).empty()) co_return Result<>{};
    co_return refuse("this board has restarted before it got its settings; start the set-up again");
  }
  if (!board->world.storage.exists(context->home() + "/admin.conf")) co_return Result<>{};
  CO_TRY(context->log_in());
  const node::Config config = CO_TRY(own_profile(*board).config());
  const operations::Board own{.host = config.address(), .name = config.name};
  const auto changed = operations::boards_of_own_change(*context);
  Result<> finished;
  // A move that has not reached this board has nothing to finish here, and begins anew.
  if (!request->is<protocol::MoveCluster>() ||
      (!changed.empty() && changed.back().host == own.host)) {
    finished = co_await operations::finish_own_change(context, own.host);
  } else {
    // A card needs a moment for its address. A machine may no longer have it.
    const auto timeout = std::exchange(context->timeout, std::chrono::seconds(30));
    std::ignore =
        co_await operations::wait_until(context, own, "answers", &operations::Board::answers);
    context->timeout = timeout;
  }
  // A power cut rolls back the change on trial, which a rotation then makes again.
  if (!finished && !request->is<protocol::RotateCertificates>()) co_return finished;
  // The operation decides what to do about a board that does not become ready.
  if (!request->is<protocol::Recover>() && !request->is<protocol::MoveCluster>())
    std::ignore = co_await operations::wait_ready(context, own);
  // The home is about to get a new kubeconfig, with which the operation must log in.
  if (!finishes_setup) context->admin = {};
  co_return context->checkpoint.note_no_restart();
}

}  // namespace tripod::console
