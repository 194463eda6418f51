// The routes of sessions, passwords and keys. Handler::route() has checked the caller.

#include "firmware/console/cluster_login.h"
#include "firmware/console/handler.h"
#include "firmware/console/pages.h"
#include "firmware/console/routes/query.h"
#include "firmware/management/identity.h"
#include "firmware/operations/cluster/console_access.h"
#include "firmware/operations/operations.h"
#include "platform/boards/system/host.h"

namespace tripod::console {

Handler::Answer Handler::get_info(Request*) {
  const auto identity = management::Identity::from_json(
      management::read_record(board_.world.storage, board_.layout.state("identity.json")));
  co_return json::Object{{"mode", json::write_fields(board_.state().mode)},
                         {"authority", identity.authority_pem},
                         {"fingerprint", management::fingerprint_of(identity.certificate_pem)}};
}

Handler::Answer Handler::post_claim(Request* request) {
  const std::string token = CO_TRY(co_await authenticator_.claim(text_at(request->body, "password"),
                                                                 text_at(request->body, "time")));
  audit(*request, "chose the password for the set-up");
  co_return json::Object{{"token", token}};
}

Handler::Answer Handler::post_login(Request* request) {
  const std::string token =
      CO_TRY(co_await authenticator_.log_in(text_at(request->body, "password"), request->client));
  audit(*request, "logged in");
  co_return json::Object{{"token", token}};
}

Handler::Answer Handler::post_logout(Request* request) {
  CO_TRY(authenticator_.end_session(request->session));
  json::Array missed;
  if (json::get_bool(request->body, "onlyHere") || board_.state().mode != ConsoleMode::cluster)
    co_return json::Object{{"missed", missed}};
  const auto view = CO_TRY(co_await cluster_view());
  operations::Cluster cluster =
      co_await operations::survey(&view->context, operations::Browse::never);
  for (operations::Board& board : cluster.boards) {
    if (board.is_worker() || board.status.run == board_.run) continue;
    bool has_ended = false;
    if (board.answers()) {
      const auto connection =
          operations::connect_to_board(&view->context, &board, management::console_port);
      const auto reply = co_await connection->send(
          head_for(*request, board), R"({"onlyHere":true})", operations::status_timeout);
      co_await connection->close();
      has_ended = reply && (reply->head.status == 200 || reply->head.status == 401);
    }
    if (!has_ended) missed.emplace_back(board.label());
  }
  co_return json::Object{{"missed", missed}};
}

Handler::Answer Handler::post_password(Request* request) {
  const std::string password = text_at(request->body, "password");
  CO_TRY(operations::check_password(password));
  CO_TRY(co_await authenticator_.log_in(text_at(request->body, "current"), request->client));
  const auto view = CO_TRY(co_await cluster_view());
  const boards::Descriptor file = CO_TRY(boards::make_memory_file(password));
  using protocol::EnableConsole;
  auto enable = protocol::AnyRequest::make<EnableConsole>();
  enable.as<EnableConsole>() = {.password_file = boards::path_of_open_file(file),
                                .overrides = {json::get_bool(request->body, "force")}};
  audit(*request, "asked for a new password");
  co_return co_await run_in_request(&view->context, &board_,
                                    operations::find_operation(EnableConsole::command),
                                    std::move(enable));
}

Handler::Answer Handler::post_kubeconfig(Request* request) {
  view_.reset();  // the cluster's address may have changed
  const auto view = CO_TRY(co_await cluster_view());
  std::string text = CO_TRY(admin_kubeconfig(view->context, board_, "kubernetes-admin"));
  audit(*request, "downloaded an administrator's kubeconfig");
  co_return co_await send(request->exchange, make_response(200, binary_type, std::move(text)));
}

Handler::Answer Handler::post_kit(Request* request) {
  view_.reset();
  const auto view = CO_TRY(co_await cluster_view());
  const operations::Cluster cluster = view->data->cluster();
  const archive::Files files =
      CO_TRY(co_await owner_files(&view->context, &board_, &cluster, OwnerFiles::recovery_kit));
  archive::Files in_folder;
  for (const auto& [name, content] : files) in_folder["home/" + name] = content;
  const Bytes tar = CO_TRY(archive::write_tar(in_folder, board_.world.clock.wall_now()));
  audit(*request, "downloaded the recovery kit");
  co_return co_await send(request->exchange, make_response(200, binary_type, archive::gzip(tar)));
}

}  // namespace tripod::console
