#pragma once
// Passwords and sessions of one board. Loop thread only.

#include <set>

#include "firmware/console/access/login_throttle.h"
#include "firmware/console/local_board.h"

namespace tripod::console {

class Authenticator {
 public:
  explicit Authenticator(const LocalBoard& board) : board_(board) {}

  /// Gives an unclaimed board its password, and the browser's time. Returns a token.
  Task<Result<std::string>> claim(std::string password, std::string time);
  /// Returns a token. Fails with `denied`, or with `exhausted` if the client has to wait.
  Task<Result<std::string>> log_in(std::string password, std::string client);
  /// Whether `key` is the CA's key, as a recovery kit has it. Fails as log_in() does.
  /// `cluster_id`: of that kit, if known; it only chooses the message.
  Result<> check_kit(const std::string& key, const std::string& cluster_id,
                     const std::string& client);
  /// A token for a client that has just set the password.
  std::string begin_session(const std::string& client);
  /// The id of the request's session, if it has one that counts.
  std::optional<std::string> session_of(const http::RequestHead& request) const;
  Result<> end_session(const std::string& id);
  /// Sessions that another board reports as ended. The supervisor stores them with its next round.
  void add_ended(const std::vector<std::string>& ids) {
    ended_elsewhere_.insert(ids.begin(), ids.end());
  }
  /// Whether it is the last session that this process has begun. It was there for any logout then.
  bool is_own_session(const std::string& id) const { return id == last_session_; }
  /// The process must not end while it has failed attempts to remember.
  bool is_idle();

 private:
  Result<Bytes> ended_sessions() const;
  std::string new_token(const management::ConsoleCredentials& credentials);

  const LocalBoard& board_;
  LoginThrottle throttle_;
  LoginThrottle kit_throttle_;  // apart, because wrong passwords usually come first
  std::set<std::string> ended_elsewhere_;
  std::string last_session_;
  bool is_claiming_ = false;
};

}  // namespace tripod::console
