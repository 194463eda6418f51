#pragma once
// /healthz, /livez and /readyz with their checks, ?verbose, ?exclude= and one path per check, as
// upstream prints them.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/apiserver/answer/reply.h"
#include "firmware/apiserver/request/request_info.h"
#include "firmware/etcd/client.h"
#include "platform/os/clock.h"

namespace tripod::apiserver {

struct HealthCheck {
  std::string name;
  bool live = true;  // part of /livez and /healthz too
  std::function<Task<Result<>>()> run;
};

/// A check that asks nobody.
Task<Result<>> check_condition(bool holds);

/// What a server's start has reached. Each stays true once it was.
struct StartProgress {
  std::function<bool()> started;  // its caches and background tasks run
  std::function<bool()> definitions_loaded;
  std::function<bool()> caches_filled;
  std::function<bool()> bootstrapped;
};

/// The same under the names of kube-apiserver's post-start hooks, which clients ask for or exclude.
std::vector<HealthCheck> post_start_checks(const StartProgress& progress);

class Health {
 public:
  explicit Health(std::vector<HealthCheck> checks) : checks_(std::move(checks)) {}

  static bool is_health_path(std::string_view path);
  /// 404 for a check that is not there.
  Task<kube::Outcome<Reply>> serve(const RequestInfo* info) const;

 private:
  std::vector<HealthCheck> checks_;
};

/// Whether etcd answers a linearizable read. Such a read wakes every board, and balancers ask ten
/// times a second. So while the member hears its leader, the check reads every two seconds and does
/// not wait for that: a slow disk may delay a read for seconds, and the server is still healthy.
class EtcdCheck {
 public:
  /// The reads run in `scope`, which must have ended before this dies.
  EtcdCheck(etcd::Client& etcd, os::Clock& clock, Scope& scope)
      : etcd_(etcd), clock_(clock), scope_(scope) {}
  Task<Result<>> run();

 private:
  Task<Result<>> read(Duration timeout);
  Task<void> refresh();

  etcd::Client& etcd_;
  os::Clock& clock_;
  Scope& scope_;
  std::optional<MonotonicTime> read_at_;  // when the last successful read began
  bool refreshes_ = false;
};

}  // namespace tripod::apiserver
