#include "firmware/operations/client/session.h"

#include <format>

#include "firmware/operations/client/connection.h"

namespace tripod::operations {

Result<> need_authority(const Session& session) {
  if (!session.authority_pem.empty()) return {};
  return fail(ErrorCode::invalid,
              std::format("{}: this command tells nodes the cluster's certificate authority; "
                          "expected certificate-authority in place of insecure-skip-tls-verify",
                          session.file));
}

Task<Result<http::Response>> call_api(Session session, std::string method, std::string path,
                                      json::Value body) {
  Connection connection(session);
  auto response = co_await connection.send(request_head(std::format("{} {}", method, path)),
                                           body.is_null() ? Bytes() : json::serialize(body),
                                           std::chrono::seconds(20));
  co_await connection.close();
  if (response || response.error() == ErrorCode::cancelled) co_return response;
  co_return fail(ErrorCode::unavailable,
                 std::format("{}: {}", node::url_of(session.server), response.error().message));
}

Task<Result<json::Value>> ask(Session session, std::string method, std::string path,
                              json::Value body) {
  const http::Response response = CO_TRY(
      co_await call_api(std::move(session), std::move(method), std::move(path), std::move(body)));
  co_return document_of(response);
}

}  // namespace tripod::operations
