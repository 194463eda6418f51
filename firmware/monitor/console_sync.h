#pragma once
// Keeps the consoles of a cluster alike, after each survey of a supervisor's monitor. Every board
// takes over the shared facts, and the first one passes on the local CA and renews the shared
// certificate. Loop thread only.

#include "firmware/admin/boards/inventory.h"
#include "firmware/management/console/console_launcher.h"

namespace tripod::operations {

class ConsoleSync {
 public:
  explicit ConsoleSync(management::ConsoleLauncher& console) : console_(console) {}

  Task<void> on_survey(const Context* context, const Cluster* cluster, std::string own_name);

 private:
  Task<Result<>> sync_consoles(const Context* context, const Cluster* cluster,
                               std::string own_name);
  Task<Result<>> check_certificate(Context context, const Cluster* cluster, bool boards_agree);

  management::ConsoleLauncher& console_;
  std::string checked_;  // all that the last good check has depended on
};

}  // namespace tripod::operations
