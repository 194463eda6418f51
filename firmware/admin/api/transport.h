#pragma once
// The transport below the Kubernetes client of the operations. It keeps its connection between
// calls, and repeats a call that has got no verdict. Loop thread only.

#include "firmware/admin/api/connection.h"

namespace tripod::operations {

/// close() must be awaited before it dies.
class ApiTransport final : public http::Transport {
 public:
  ApiTransport(Session session, Retry retry);

  /// Returns when the answer has come, apart from the end of a long one. `body` must have a value.
  Task<Result<std::unique_ptr<http::Call>>> open(http::RequestHead head,
                                                 std::optional<Bytes> body) override;
  Task<void> close();

 private:
  class Answer;

  Task<Result<std::unique_ptr<Answer>>> attempt(http::RequestHead head, Bytes body);

  Session session_;
  Retry retry_;
  std::shared_ptr<Connection> connection_;  // an answer may outlast close()
};

}  // namespace tripod::operations
