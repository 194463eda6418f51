#pragma once
// Acts on a board's crash history: keeps its Quarantine current, reports offenders in the log, in
// metrics and as events, shares them with the other boards, and delays the roles in a crash loop.
// Sends no request and sets no timer on a board that has not crashed. Loop thread only.

#include "firmware/kube/client/client.h"
#include "firmware/kube/client/quarantine.h"
#include "firmware/node/containment/crash_history.h"
#include "platform/async/sync.h"
#include "platform/os/board.h"

namespace tripod::node {

class Containment {
 public:
  struct Options {
    std::string board;
    bool shares = true;  // it may use the ConfigMap kube-system/tripod-quarantine
    bool delays = true;  // a crash loop delays the roles
  };

  /// Learns from `record` how the last process ended. All arguments outlive this.
  Containment(Options options, os::CrashRecord& record, os::World world,
              metrics::Registry& metrics);

  const kube::Quarantine& quarantine() const { return quarantine_; }
  /// Before run(), and before any component leads.
  void use_api(http::Transport& transport);
  /// Until its scope is cancelled.
  Task<void> run();
  /// Runs `role`; in a crash loop, after a delay.
  Task<void> run_role(Task<void> role);
  /// The board stops cleanly.
  void on_stop();

 private:
  Task<void> adopt_shared();
  Task<void> watch_offenders();
  Task<void> check(Offender offender);
  Task<void> share();
  Task<void> report_delay();
  /// False if it is worth another attempt.
  Task<bool> send_warning(json::Object involved, std::string reason, std::string message);
  /// Makes the crash record, the quarantine and the metrics agree with the history.
  void apply();

  Options options_;
  os::Clock& clock_;
  Logger log_;
  CrashHistory history_;
  kube::Quarantine quarantine_;
  std::optional<kube::Client> client_;
  std::chrono::seconds delay_{};
  /// What the ConfigMap has of this board; none if that is not known.
  std::optional<std::string> shared_;
  async::Signal adopted_;
  metrics::Gauge& quarantined_gauge_;
  metrics::Gauge& crashes_gauge_;
};

}  // namespace tripod::node
