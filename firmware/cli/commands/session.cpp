#include "firmware/cli/commands/session.h"

#include <format>

namespace tripod::cli {

Result<Session> open_session(os::World world, const Flags& flags) {
  const kube::Kubeconfig config = TRY(read_admin(world, flags));
  auto context = node::calling_context(world, config.certificate_authority_data,
                                       config.client_certificate_data, config.client_key_data);
  if (!context) return wrap(config.server_file, context.error());
  return Session{.caller = {.world = world,
                            .context = std::move(*context),
                            .token = config.token,
                            .server_name = config.tls_server_name},
                 .server = {.tls = true, .host = config.host, .port = config.port},
                 .url = config.server,
                 .authority_pem = config.certificate_authority_data,
                 .file = config.server_file};
}

Result<> need_authority(const Session& session) {
  if (!session.authority_pem.empty()) return {};
  return fail(ErrorCode::invalid,
              std::format("{}: this command tells nodes the cluster's certificate authority; "
                          "expected certificate-authority in place of insecure-skip-tls-verify",
                          session.file));
}

Task<Result<json::Value>> ask(Session session, std::string method, std::string path,
                              json::Value body) {
  auto answer = CO_TRY(co_await node::call_api(session.caller, session.server, std::move(method),
                                               std::move(path), std::move(body)));
  if (answer.ok()) co_return std::move(answer.document);
  const ErrorCode code = answer.status == 404   ? ErrorCode::not_found
                         : answer.status == 409 ? ErrorCode::conflict
                                                : ErrorCode::denied;
  co_return fail(code, std::string(json::get_string(answer.document, "message")));
}

}  // namespace tripod::cli
