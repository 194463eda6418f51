#include "firmware/admin/boards/connection_pool.h"

#include <algorithm>

namespace tripod::operations {

ConnectionPool::Entry ConnectionPool::take_idle(const Context& context, const Board& board,
                                                std::uint16_t port) {
  const auto found = std::ranges::find_if(idle_, [&](const Entry& entry) {
    return entry.credentials == context.tls && entry.port == port &&
           entry.peer->host == board.host && entry.connection->is_connected() &&
           (board.owner == Board::Owner::unknown ? entry.has_learned_peer
                                                 : is_expected_peer(board, *entry.peer));
  });
  if (found == idle_.end()) return {};
  Entry entry = std::move(*found);
  idle_.erase(found);
  return entry;
}

Task<Result<http::Response>> ConnectionPool::get(Context* context, Board* board, std::uint16_t port,
                                                 http::RequestHead head, Duration timeout) {
  CHECK(head.method == "GET");
  co_await close_if([](const Entry& each) { return !each.connection->is_connected(); });
  while (true) {
    Entry entry = take_idle(*context, *board, port);
    const bool is_reused = entry.connection != nullptr;
    if (!is_reused) {
      entry = {.credentials = context->tls,
               .port = port,
               .has_learned_peer = board->owner == Board::Owner::unknown,
               .peer = std::make_unique<Board>(*board)};
      entry.connection = connect_to_board(context, entry.peer.get(), port);
    }
    auto response = co_await entry.connection->send(head, {}, timeout);
    if (board->owner == Board::Owner::unknown && (response || !is_reused)) *board = *entry.peer;
    // A blank board changes its certificate when it is claimed.
    if (response && response->head.status == 200 && board->owner == Board::Owner::this_cluster) {
      idle_.push_back(std::move(entry));
      co_return response;
    }
    co_await entry.connection->close();
    // Or each of the others would wait for a dead board, too.
    if (!response && response.error() == ErrorCode::timeout)
      co_await close_if([board](const Entry& each) { return each.peer->host == board->host; });
    if (response || !is_reused || response.error() == ErrorCode::timeout ||
        response.error() == ErrorCode::cancelled)
      co_return response;
  }
}

Task<void> ConnectionPool::close_if(std::function<bool(const Entry&)> matches) {
  std::vector<Entry> closing;
  for (Entry& entry : std::exchange(idle_, {})) {
    auto& target = matches(entry) ? closing : idle_;
    target.push_back(std::move(entry));
  }
  for (const Entry& entry : closing) co_await entry.connection->close();
}

Task<void> ConnectionPool::close() {
  return close_if([](const Entry&) { return true; });
}

}  // namespace tripod::operations
