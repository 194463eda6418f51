#pragma once
// What all operations work with: the common options, the user's credentials, and the console.

#include <set>

#include "firmware/admin/api/requests.h"
#include "firmware/admin/checkpoint.h"
#include "firmware/admin/console.h"
#include "firmware/admin/text.h"
#include "firmware/admin/wait.h"
#include "firmware/kube/client/config/kubeconfig.h"
#include "firmware/protocol/requests/options.h"
#include "platform/os/host_services.h"

namespace tripod::operations {

using protocol::Drain;
using protocol::Overrides;
using protocol::TextList;

class ConnectionPool;
struct ClusterLock;

/// What an operation has begun on the boards, and would leave behind if it ended now.
struct PendingWork {
  std::string description;  // a phrase: "board-2 stays cordoned"
  /// Ends or undoes it. It owns all that it uses, apart from the context. Empty if it cannot be
  /// ended; then the description says why.
  std::function<Task<Result<>>()> stop = {};
  std::vector<Remedy> remedies = {};
};

/// close() must be awaited before it dies; execute() does that.
struct Context {
  os::HostServices& services;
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
  /// The command only warns of some wrong input, because a release has accepted it.
  bool refuses_doubtful_input = false;
  std::shared_ptr<ApiTransports> api_transports = make_api_transports();
  std::vector<std::pair<std::string, PendingWork>> pending_work = {};

  Result<> use_credentials(kube::Kubeconfig config);
  /// With the kubeconfig that read_admin() finds. Fails if --dir is the folder of another cluster.
  Result<> log_in_to_api();
  /// The same for the management API, which needs a certificate.
  Result<> log_in();
  /// The folder of `tripod init` or `adopt`: --dir, else that of the kubeconfig.
  std::string home() const;
  /// Fails unless --dir names a folder that can be read, or that is not there yet.
  Result<> need_home() const;
  /// The Kubernetes API of one board.
  Result<Session> session(const std::string& host, std::uint16_t port) const;
  /// The Kubernetes API at the kubeconfig's server.
  Result<Session> server() const;
  void progress(std::string_view line) const { console.progress(line); }
  void begin_step(std::string_view title) const { console.begin_step(title); }
  void warn(std::string_view text, const ErrorDetails& details = {}) const {
    console.warn(text, details);
  }
  /// Fails if the context refuses doubtful input, and warns otherwise.
  Result<> doubt(std::unexpected<Error> refusal) const;

  /// Shows the plan, and asks unless --yes was given.
  Task<Result<>> confirm(Plan plan) const;
  /// Shows the plan of an operation that asks no question.
  void announce(const Plan& plan) const { console.show_plan(plan); }

  /// If the operation fails or is interrupted before end_work(), execute() stops this work, or
  /// warns that it goes on. It replaces the work that has the same key.
  void begin_work(const std::string& key, PendingWork work);
  void end_work(std::string_view key);
  Task<void> close() const { return close_api_transports(api_transports); }
};

struct Output {
  std::string text;
  json::Value json = nullptr;  // null: {"message": text}
  int exit_code = 0;
  std::vector<Remedy> remedies = {};  // what to do next
};
using Command = Task<Result<Output>>;

/// The result of --dry-run.
Output dry_run_output(const Plan& plan);

inline Result<Output> as_output(Result<std::string> text) {
  return std::move(text).transform([](std::string whole) { return Output{std::move(whole)}; });
}

}  // namespace tripod::operations
