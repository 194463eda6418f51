// The routes that show the cluster. Handler::route() has checked the caller.

#include "firmware/admin/changes/authorities.h"
#include "firmware/admin/consoles/console_access.h"
#include "firmware/console/blank_boards.h"
#include "firmware/console/cluster_login.h"
#include "firmware/console/handler.h"
#include "firmware/console/jobs/command_request.h"
#include "firmware/console/routes/query.h"

namespace tripod::console {

Handler::Answer Handler::get_dashboard(Request* request) {
  const auto view = CO_TRY(co_await cluster_view());
  const std::string& path = request->exchange->request().path;
  json::Value data = CO_TRY(co_await view->data->load(path));
  // A board that cannot even reach itself is overloaded, and knows nothing about the quorum.
  const auto is_own = [&](const operations::Board& board) {
    return board.status.run == board_.run;
  };
  if (path == "/api/status" && std::ranges::none_of(view->data->cluster().boards, is_own))
    co_return fail(ErrorCode::unavailable,
                   "this board does not reach its own management API; it may be overloaded");
  co_return data;
}

Handler::Answer Handler::get_blank(Request*) {
  if (board_.state().mode == ConsoleMode::cluster) {
    const auto view = CO_TRY(co_await cluster_view());
    co_return co_await describe_blank_boards(&view->context, &board_);
  }
  // A set-up that has failed may have claimed some of them.
  Context context = board_.process;
  if (const auto keys =
          operations::Authorities::read(board_.world, board_.paths.setup_home() + "/pki/")) {
    CO_TRY(operations::log_in_as(context, *keys, "https://unused", "console"));
    context.admin.host.clear();
  }
  co_return co_await describe_blank_boards(&context, &board_);
}

Handler::Answer Handler::post_query(Request* request) {
  CommandRequest command = CO_TRY(parse_command_request(request->body));
  if (command.entry->console_use != ConsoleUse::query)
    co_return refuse("{} is a job, and no query", command.line.command);
  const auto view = CO_TRY(co_await cluster_view());
  co_return co_await run_in_request(&view->context, &board_, command.entry,
                                    std::move(command.typed));
}

/// The dry run of a job, for its form.
Handler::Answer Handler::post_plan(Request* request) {
  CommandRequest command = CO_TRY(parse_command_request(request->body));
  // The others may need the files of a job, or take longer than a request may.
  if (!command.typed.is<protocol::Reboot>() && !command.typed.is<protocol::RemoveBoard>())
    co_return refuse("{} has no preview", command.line.command);
  const protocol::RequestField* dry_run = protocol::find_flag(command.typed.fields(), "dry-run");
  CHECK(dry_run != nullptr);
  CO_TRY(dry_run->parse("true"));
  const auto view = CO_TRY(co_await cluster_view());
  co_return co_await run_in_request(&view->context, &board_, command.entry,
                                    std::move(command.typed));
}

}  // namespace tripod::console
