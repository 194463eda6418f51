#pragma once
// What all operations work with: the common options, the user's credentials, and the console.

#include <set>

#include "firmware/kube/client/config/kubeconfig.h"
#include "firmware/operations/checkpoint.h"
#include "firmware/operations/client/session.h"
#include "firmware/operations/console.h"
#include "firmware/operations/explanation.h"
#include "firmware/protocol/requests/options.h"
#include "platform/linux/machine.h"

namespace tripod::operations {

using protocol::Drain;
using protocol::Overrides;
using protocol::TextList;

class ConnectionPool;
struct ClusterLock;

struct Context {
  linux_os::Machine& machine;
  os::World world;
  Console& console;
  std::string name;  // of the operation, as other users see it while it holds the lock
  protocol::CommonOptions options = {};
  std::chrono::seconds timeout{300};  // of each wait for a board
  kube::Kubeconfig admin = {};        // empty until log_in()
  std::shared_ptr<const tls::Context> tls = {};
  /// Boards with another id belong to a copy of the cluster (client/identity.h). Empty: not known.
  std::set<std::string> expected_ids = {};
  /// Where boards are looked for. Empty: at the kubeconfig's server and the folder's addresses.
  std::vector<std::string> board_addresses = {};
  std::string confirmed_id = {};  // for the folder, once the operation has succeeded
  std::shared_ptr<ClusterLock> lock = {};
  Checkpoint checkpoint = {};
  std::chrono::seconds connect_timeout{5};  // to a management API, with the TLS handshake
  ConnectionPool* pool = nullptr;  // for GETs of management APIs; else each has its own connection

  Result<> use_credentials(kube::Kubeconfig config);
  /// With the kubeconfig that read_admin() finds. Fails if --dir is the folder of another cluster.
  Result<> log_in_to_api();
  /// The same for the management API, which needs a certificate.
  Result<> log_in();
  /// The folder of `tripod init` or `adopt`: --dir, else that of the kubeconfig.
  std::string home() const;
  /// The Kubernetes API of one board.
  Result<Session> session(const std::string& host, std::uint16_t port) const;
  /// The Kubernetes API at the kubeconfig's server.
  Result<Session> server() const;
  void progress(std::string_view line) const { console.progress(line); }
  void begin_step(std::string_view title) const { console.begin_step(title); }
  /// Chooses the text for this reader. Errors have an Explanation instead.
  std::string words(std::string for_command, std::string for_page) const {
    return console.is_page() ? std::move(for_page) : std::move(for_command);
  }
  void warn(std::string_view text) const { console.warn(text); }
  void warn(std::string_view for_command, std::string_view for_page) const {
    warn(console.is_page() ? for_page : for_command);
  }
  /// A warning on the page, and a plain line on the command line.
  void note(std::string_view for_command, std::string_view for_page) const {
    console.is_page() ? warn(for_page) : progress(for_command);
  }
  /// Asks, unless --yes was given.
  Task<Result<>> confirm(std::string what) const;
  Task<Result<>> pause() const;
};

struct Output {
  std::string text;
  json::Value json = nullptr;  // null: {"message": text}
  int exit_code = 0;
};
using Command = Task<Result<Output>>;

inline Result<Output> as_output(Result<std::string> text) {
  return std::move(text).transform([](std::string whole) { return Output{std::move(whole)}; });
}

/// Without the control characters by which a text could command a terminal.
std::string printable(std::string_view text);

using Table = std::vector<std::vector<std::string>>;
std::string format_table(const Table& rows);

template <typename... Keys>
std::string text_at(const json::Value& root, const Keys&... keys) {
  return std::string(json::get_string(root, keys...));
}

}  // namespace tripod::operations
