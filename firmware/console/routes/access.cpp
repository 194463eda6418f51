// The routes of sessions, passwords and keys. Handler::route() has checked the caller.

#include "firmware/admin/changes/authorities.h"
#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/console/access/request_origin.h"
#include "firmware/console/cluster_login.h"
#include "firmware/console/handler.h"
#include "firmware/console/pages.h"
#include "firmware/console/routes/query.h"
#include "firmware/management/console/local_ca.h"
#include "firmware/management/console/local_name.h"
#include "firmware/management/identity.h"
#include "firmware/operations/operations.h"
#include "platform/boards/system/host.h"

namespace tripod::console {
namespace {

constexpr Duration local_name_cache_time = std::chrono::seconds(5);
constexpr Duration own_status_timeout = std::chrono::seconds(2);

/// Logs `context` in, and asks only this board's supervisor, so that no dead board delays it.
Task<Result<operations::Board>> inspect_own_board(Context* context, const LocalBoard* board) {
  const management::Profile profile = own_profile(*board);
  const auto authorities = CO_TRY(operations::Authorities::of(board->world, profile));
  CO_TRY(operations::log_in_as(*context, authorities, "https://unused", "console"));
  std::string host = CO_TRY(profile.config()).address();
  const auto addresses = CO_TRY(boards::own_addresses());
  const auto current = management::choose_own_address(addresses, {&host, 1}, "");
  if (current && !host.starts_with("127.")) host = current->address.ip.to_string();
  operations::Board own = co_await operations::inspect(context, host);
  if (own.status.run != board->run || !own.status.console)
    co_return fail(ErrorCode::unavailable, "This board is too busy. Try again in a minute.");
  co_return own;
}

json::Value describe_for_import(std::string_view kind, const std::string& pem, bool signs_console) {
  return json::Object{{"kind", kind},
                      {"certificate", pem},
                      {"fingerprint", pki::certificate_fingerprint(pem)},
                      {"signsConsole", signs_console}};
}

}  // namespace

/// The id of the request's session; empty without one.
Task<std::string> Handler::authenticate(const http::RequestHead* head) {
  const auto id = authenticator_.session_of(*head);
  if (!id || has_asked_for_logouts_ || authenticator_.is_own_session(*id) ||
      head->path == "/api/logout")
    co_return id.value_or("");
  // This board may be new, or have been off, and its supervisor may not have caught up yet.
  const auto view = co_await cluster_view();
  if ((co_await async::current_scope()).cancelled()) co_return "";
  if (view) {
    const std::vector<operations::Board>& boards = (*view)->data->cluster().boards;
    for (const operations::Board& board : boards) {
      if (board.status.console) authenticator_.add_ended(board.status.console->ended_sessions);
    }
    has_asked_for_logouts_ = std::ranges::all_of(boards, [](const operations::Board& board) {
      return board.answers() || board.is_worker();
    });
  }
  co_return authenticator_.session_of(*head).value_or("");
}

Task<std::string> Handler::local_name() {
  os::Clock& clock = board_.world.clock;
  if (board_.state().mode != ConsoleMode::cluster) co_return "";
  if (clock.now() < local_name_expires_) co_return local_name_;
  local_name_expires_ = clock.now() + local_name_cache_time;
  Context context = board_.process;
  const auto own =
      co_await async::with_timeout(clock, own_status_timeout, inspect_own_board(&context, &board_));
  if (own) local_name_ = own->status.console->local_name;
  co_return local_name_;
}

Handler::Answer Handler::get_info(Request* request) {
  const std::string name = co_await local_name();
  const auto identity = management::Identity::from_json(
      management::read_record(board_.world.storage, board_.layout.state("identity.json")));
  const management::Profile profile = own_profile(board_);
  const std::string host = host_of_authority(request->exchange->request().authority);
  const std::string local = management::local_ca_in(profile).certificate_pem;
  const bool has_local = pki::is_local_authority(local);
  const bool shows_local = has_local && operations::console_authority(profile, host) == local;
  json::Array authorities;
  if (has_local) authorities.push_back(describe_for_import("local", local, shows_local));
  if (!shows_local && identity.claimed())
    authorities.push_back(describe_for_import("cluster", identity.authority_pem, true));
  co_return json::Object{{"mode", json::write_fields(board_.state().mode)},
                         {"localName", name},
                         {"authority", shows_local ? local : identity.authority_pem},
                         {"authorities", std::move(authorities)},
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
  audit(*request, json::get_bool(request->body, "onlyHere") ? "passed on a logout" : "logged out");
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

Handler::Answer Handler::set_password(Request* request, operations::Overrides overrides) {
  const auto view = CO_TRY(co_await cluster_view());
  const boards::Descriptor file =
      CO_TRY(boards::make_memory_file(text_at(request->body, "password")));
  using protocol::EnableConsole;
  auto enable = protocol::AnyRequest::make<EnableConsole>();
  enable.as<EnableConsole>() = {.password_file = boards::path_of_open_file(file),
                                .overrides = overrides};
  json::Value answer = CO_TRY(co_await run_in_request(
      &view->context, &board_, operations::find_operation(EnableConsole::command),
      std::move(enable)));
  if (board_.state().credentials.id() == view->password_id)
    co_return fail(ErrorCode::unavailable,
                   "This board has not taken the new password. Try again in a minute.");
  const json::Value* missed = json::find(answer, "json", "missed");
  CHECK(missed != nullptr);
  json::set(answer, {"missed"}, json::Value(*missed));
  json::set(answer, {"token"}, json::Value(authenticator_.begin_session(request->client)));
  co_return answer;
}

Handler::Answer Handler::post_password(Request* request) {
  CO_TRY(operations::check_password(text_at(request->body, "password")));
  const auto known =
      co_await authenticator_.log_in(text_at(request->body, "current"), request->client);
  if (!known) co_return operations::explain({.field = "current"}, known.error());
  audit(*request, "asked for a new password");
  co_return co_await set_password(request, {json::get_bool(request->body, "force")});
}

Handler::Answer Handler::post_reset(Request* request) {
  if (board_.state().mode != ConsoleMode::cluster)
    co_return fail(ErrorCode::conflict, "This board has no cluster yet, and so no recovery kit.");
  CO_TRY(operations::check_password(text_at(request->body, "password")));
  CO_TRY(authenticator_.check_kit(text_at(request->body, "key"),
                                  text_at(request->body, "clusterID"), request->client));
  audit(*request, "asked for a new password with the recovery kit");
  co_return co_await set_password(request, {.force = true});
}

Handler::Answer Handler::post_kit_saved(Request* request) {
  const auto view = CO_TRY(co_await cluster_view());
  Context context = board_.process;
  const operations::Board own = CO_TRY(co_await inspect_own_board(&context, &board_));
  const management::ConsoleUpdate update{.saved_kit_id = own.status.console->kit_id};
  CO_TRY(co_await operations::update_consoles(&context, {own}, update));
  audit(*request, "confirmed that the recovery kit is saved");
  // A board that misses this learns it from the status of the others.
  std::ignore = co_await operations::update_consoles(
      &context, operations::updatable_consoles(view->data->cluster()), update);
  co_return json::Object();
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
