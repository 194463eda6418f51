#pragma once
// Idle connections to boards, for a caller that polls them. A TLS handshake costs a small board far
// more than the answer does. Loop thread only.

#include "firmware/admin/boards/board.h"

namespace tripod::operations {

/// close() must be awaited before it dies.
class ConnectionPool {
 public:
  /// Sends a GET, and treats `board` as connect_to_board() does. If the board has closed the
  /// connection meanwhile, the request is repeated on a new one.
  Task<Result<http::Response>> get(Context* context, Board* board, std::uint16_t port,
                                   http::RequestHead head, Duration timeout);
  Task<void> close();

 private:
  struct Entry {
    std::shared_ptr<const tls::Context> credentials;
    std::uint16_t port = 0;
    bool has_learned_peer = false;  // from its certificate; else the caller had named it
    std::unique_ptr<Board> peer;
    std::unique_ptr<Connection> connection;
  };

  /// Its connection is null if there is none.
  Entry take_idle(const Context& context, const Board& board, std::uint16_t port);
  Task<void> close_if(std::function<bool(const Entry&)> matches);

  std::vector<Entry> idle_;
};

}  // namespace tripod::operations
