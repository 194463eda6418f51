#pragma once
// The HTTP client of all operations, for the Kubernetes API and the management API alike. Loop
// thread only.

#include "firmware/admin/api/session.h"
#include "platform/http/network_transport.h"

namespace tripod::operations {

inline constexpr std::size_t response_bytes_max = 32 << 20;
/// For transfers, during which a small board may be slow to accept a connection.
inline constexpr std::chrono::seconds slow_connect_timeout{30};

/// Calls to one server. close() must be awaited before it dies.
class Connection final : public http::Transport {
 public:
  /// Returns the next piece of a request's body; an empty one at its end.
  using Source = std::function<Result<Bytes>()>;

  Connection(os::World world, http::NetworkOptions options, std::string bearer_token = {});
  explicit Connection(const Session& session,
                      std::chrono::seconds connect_timeout = std::chrono::seconds(5));

  Task<Result<std::unique_ptr<http::Call>>> open(http::RequestHead head,
                                                 std::optional<Bytes> body) override;
  /// A body without a content type is JSON.
  Task<Result<http::Response>> send(http::RequestHead head, Bytes body, Duration timeout);
  Task<Result<http::Response>> upload(http::RequestHead head, Source source, Duration timeout);
  bool is_connected() const { return transport_.connections() > 0; }
  /// Later calls get a new connection.
  void retire() { transport_.retire_connections(); }
  Task<void> close() { return transport_.drain(); }

 private:
  Task<Result<http::Response>> stream(http::RequestHead head, Source source);

  os::Clock& clock_;
  http::NetworkTransport transport_;
  std::string bearer_token_;
};

/// `request`: "GET /v1/logs?source=server".
http::RequestHead request_head(std::string_view request);
/// Reads what follows the head.
Task<Result<http::Response>> read_response(http::Call* call, http::ResponseHead head);
/// Fails unless the status is a success: with the server's words, and the code that
/// management::http_statuses gives.
Result<> check_status(const http::Response& response);
/// The JSON of a success.
Result<json::Value> document_of(const http::Response& response);

}  // namespace tripod::operations
