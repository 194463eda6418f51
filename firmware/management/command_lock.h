#pragma once
// Lets one disruptive command at a time work on this board. A command holds the lock for as long as
// its request stays open, so the lock ends with the command, however that ends. It is advisory: the
// commands of release 0.2.0 do not ask for it. Loop thread only.

#include <string>

#include "platform/http/message.h"

namespace tripod::management {

class CommandLock {
 public:
  /// `run_id` differs between the starts of the supervisor.
  explicit CommandLock(std::string run_id) : run_id_(std::move(run_id)) {}

  /// Fails with `conflict`, and the holder's description, while another id holds it.
  Result<> check_free(std::string_view id) const;
  /// After check_free(): answers the request, and returns when the client has gone.
  Task<void> hold(http::Exchange* exchange, std::string id, std::string description);
  bool is_held() const { return open_requests_ > 0; }
  /// The same value as before means that no command has finished since.
  std::string generation() const { return run_id_ + "-" + std::to_string(releases_); }

 private:
  std::string run_id_;
  std::string holder_id_;
  std::string holder_description_;
  int open_requests_ = 0;  // of the holder, which asks again before each step
  std::uint64_t releases_ = 0;
};

}  // namespace tripod::management
