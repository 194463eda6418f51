#pragma once
// Applies one change at a time, and rolls a trial back that nobody confirms. Loop thread only.

#include "firmware/management/changes/journal.h"
#include "firmware/management/diagnostics/log_store.h"
#include "platform/http/message.h"

namespace tripod::management {

class Changes {
 public:
  /// `scope` runs what goes on after the answer. `installed` is called when files have changed.
  Changes(os::World world, Layout layout, Host& host, LogStore& log, Scope& scope,
          std::function<void()> installed);

  /// What Journal::recover() returned.
  void resume(JournalEntry trial);

  /// {profile, base: SHA-256 of the settings that it was made from, data: keep|wipe|restore,
  /// trialSeconds, dryRun, perhaps id} -> {id, changed, reboot}. Returns once it is in the
  /// journal.
  Task<Result<json::Value>> begin(json::Value request, std::string user);
  /// `unavailable` while the server is worse off than before the change.
  Task<Result<>> confirm(std::string id, std::string user);
  /// Begins the rollback of the change that is on trial.
  Result<> end_trial(std::string why);
  Task<Result<>> receive_snapshot(http::Exchange* exchange);

  Result<> check_idle() const;
  protocol::ChangePhase phase() const {
    return busy_    ? protocol::ChangePhase::applying
           : trial_ ? protocol::ChangePhase::trial
                    : protocol::ChangePhase::none;
  }

 private:
  struct Plan;
  Result<Plan> prepare(const json::Value& request, JournalEntry entry);
  Result<> stage_data(const node::Config& config, bool restore);
  Task<void> apply(JournalEntry entry, Profile next, bool reboot);
  Task<void> roll_back(JournalEntry entry, std::string why);
  Task<void> replay(JournalEntry entry, std::string why);
  void restart(bool reboot);
  /// Empty if it is healthy.
  std::string unhealthy(const JournalEntry& entry) const;

  os::World world_;
  Layout layout_;
  Host& host_;
  LogStore& log_;
  Scope& scope_;
  std::function<void()> installed_;
  Journal journal_;
  bool busy_ = false;
  std::optional<JournalEntry> trial_;
  std::unique_ptr<os::Operation> deadline_;
};

}  // namespace tripod::management
